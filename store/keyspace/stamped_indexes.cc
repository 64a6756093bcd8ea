// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/stamped_indexes.h"

#include <map>
#include <string>
#include <vector>

#include "store/keyspace/keyspace.h"

namespace kvorum::store {
namespace {

constexpr std::string_view kIndexItemPrefix = "index ";
constexpr std::string_view kIndexesSinceItem = "indexes-since";
// The first word of an item. The definition follows, or the name of the alias's index.
constexpr std::string_view kIndexWord = "index";
constexpr std::string_view kAliasWord = "alias";

using IndexItems = std::map<std::string, std::vector<std::string>, std::less<>>;

StampedItems& SettingItemsOf(Keyspace& keyspace) {
  return keyspace.shared_changes().of(SharedKind::kSettings);
}

IndexItems IndexItemsOf(const IndexDefinitions& definitions) {
  IndexItems items;
  for (const auto& [name, words] : definitions.all()) {
    std::vector<std::string>& item = items[name] = {std::string(kIndexWord)};
    item.insert(item.end(), words->begin(), words->end());
  }
  for (const auto& [alias, index] : definitions.aliases())
    items[alias] = {std::string(kAliasWord), index};
  return items;
}

IndexItems IndexItemsOf(const StampedItems& settings) {
  const StampedItem* const since = settings.Find(kIndexesSinceItem);
  IndexItems items;
  for (const auto& [name, item] : settings.all()) {
    if (name.starts_with(kIndexItemPrefix) && !item.changes.empty() &&
        (since == nullptr || item.last() >= since->last()))
      items[name.substr(kIndexItemPrefix.size())] = item.changes.back().words;
  }
  return items;
}

// Also deletes the aliases that have lost their index by a concurrent change.
void StampIndexesAt(Keyspace& keyspace, Stamp stamp) {
  StampedItems& settings = SettingItemsOf(keyspace);
  const IndexItems stamped = IndexItemsOf(settings);
  const IndexItems present = IndexItemsOf(keyspace.indexes());
  for (const auto& [name, words] : stamped) {
    if (!present.contains(name)) settings.Delete(std::string(kIndexItemPrefix) + name, stamp);
  }
  for (const auto& [name, words] : present) {
    const auto old = stamped.find(name);
    if (old == stamped.end() || old->second != words)
      settings.Add(std::string(kIndexItemPrefix) + name, {stamp, true, words});
  }
}

}  // namespace

void StampIndexes(Keyspace& keyspace) {
  const std::optional<Stamp> stamp = keyspace.NextStamp(SharedKind::kSettings);
  if (stamp && keyspace.feature_level() >= kModulesLevel) StampIndexesAt(keyspace, *stamp);
}

void StampIndexesAnew(Keyspace& keyspace) {
  const std::optional<Stamp> stamp = keyspace.NextStamp(SharedKind::kSettings);
  if (!stamp || keyspace.feature_level() < kModulesLevel) return;
  SettingItemsOf(keyspace).Add(std::string(kIndexesSinceItem), {*stamp, true, {""}});
  StampIndexesAt(keyspace, *stamp);
}

void StampIndexesAsOldest(Keyspace& keyspace) { StampIndexesAt(keyspace, {.time = 1}); }

void InstallStampedIndexes(Keyspace& keyspace) {
  if (!keyspace.shared_changes().exists() || keyspace.feature_level() < kModulesLevel) return;
  const IndexItems stamped = IndexItemsOf(SettingItemsOf(keyspace));
  IndexDefinitions& definitions = keyspace.EditIndexes();
  // An unchanged definition stays the same object, so that its index is not built again.
  for (const auto& [name, words] : IndexItemsOf(definitions)) {
    const auto wanted = stamped.find(name);
    if (wanted != stamped.end() && wanted->second == words) continue;
    words.front() == kAliasWord ? definitions.RemoveAlias(name) : definitions.Remove(name);
  }
  for (const auto& [name, words] : stamped) {
    if (words.front() == kIndexWord && !definitions.all().contains(name))
      definitions.Put(name, {words.begin() + 1, words.end()});
  }
  for (const auto& [name, words] : stamped) {
    if (words.front() == kAliasWord && definitions.all().contains(words.back()))
      definitions.PutAlias(name, words.back());
  }
}

}  // namespace kvorum::store
