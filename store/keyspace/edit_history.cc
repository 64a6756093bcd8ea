// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/edit_history.h"

#include <xxhash.h>
#include <algorithm>
#include <vector>

#include "resp/format.h"
#include "store/keyspace/limits.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kEditItemPrefix = "edit ";

std::string EditItemName(std::string_view key) { return std::string(kEditItemPrefix).append(key); }

std::string HashOfValue(const LineValue& value) {
  std::string bytes;
  if (value) PutU64(bytes, XXH3_64bits(value->data(), value->size()));
  return bytes;
}

// Oldest first. The words of an edit are the hash of its value and its node.
std::vector<StampedChange> EditsOf(const StampedItems& own, const SharedChanges& shared,
                                   std::string_view key) {
  std::vector<StampedChange> edits;
  for (const StampedItems* const items : {&own, &shared.of(SharedKind::kSettings)}) {
    if (const StampedItem* const item = items->Find(EditItemName(key)))
      edits.insert(edits.end(), item->changes.begin(), item->changes.end());
  }
  std::ranges::sort(edits);
  return edits;
}

void AppendEdit(StampedItems& items, const std::string& name, const StampedChange& edit) {
  items.Add(name, edit);
  const StampedItem* const item = items.Find(name);
  if (item != nullptr && item->changes.size() > kMaxEditsPerLine)
    items.Delete(name, item->changes[item->changes.size() - kMaxEditsPerLine - 1].stamp);
}

}  // namespace

std::string UserKey(std::string_view name) { return std::string(kUserKeyPrefix).append(name); }

std::optional<std::string> UserOfKey(std::string_view key) {
  if (!key.starts_with(kUserKeyPrefix)) return std::nullopt;
  return std::string(key.substr(kUserKeyPrefix.size()));
}

EditHistory::Applied EditHistory::Find(const SharedChanges& shared, std::string_view key,
                                       const LineValue& value) const {
  const std::string hash = HashOfValue(value);
  Applied latest;
  for (const StampedChange& edit : EditsOf(items_, shared, key)) {
    if (edit.words.front() != hash) continue;
    const int64_t node = resp::ParseInteger(edit.words.back()).value_or(0);
    latest = {edit.stamp.time, NodeId(static_cast<uint64_t>(node))};
  }
  return latest;
}

bool EditHistory::IsLatest(const SharedChanges& shared, std::string_view key,
                           const LineValue& value) const {
  const std::vector<StampedChange> edits = EditsOf(items_, shared, key);
  return !edits.empty() && edits.back().words.front() == HashOfValue(value);
}

std::set<std::string> EditHistory::Keys(const SharedChanges& shared) const {
  std::set<std::string> keys;
  for (const StampedItems* const items : {&items_, &shared.of(SharedKind::kSettings)}) {
    for (const auto& [name, item] : items->all()) {
      if (name.starts_with(kEditItemPrefix)) keys.insert(name.substr(kEditItemPrefix.size()));
    }
  }
  return keys;
}

uint64_t EditHistory::Fingerprint(const SharedChanges& shared) const {
  return items_.hash() + shared.of(SharedKind::kSettings).hash();
}

void EditHistory::Add(SharedChanges& shared, Stamp stamp, std::string_view key,
                      const LineValue& value, NodeId node) {
  StampedItems& settings = shared.of(SharedKind::kSettings);
  stamp.time = std::max({stamp.time, items_.latest() + 1, settings.latest() + 1});
  const StampedChange edit{
      stamp, false, {HashOfValue(value), std::to_string(static_cast<int64_t>(node.value()))}};
  AppendEdit(items_, EditItemName(key), edit);
  if (shared.exists()) AppendEdit(settings, EditItemName(key), edit);
}

void EditHistory::CopyTo(SharedChanges& shared) const {
  shared.of(SharedKind::kSettings).Merge(items_);
}

bool EditHistory::Load(std::string_view bytes) {
  if (exists()) return false;
  Reader in(bytes);
  items_ = StampedItems::Load(in);
  return in.Done() && exists();
}

}  // namespace kvorum::store
