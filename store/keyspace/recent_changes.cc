// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/recent_changes.h"

#include <absl/container/flat_hash_set.h>
#include <xxhash.h>

#include "base/coding.h"

namespace kvorum::store {

uint64_t RecentChanges::HashOf(uint8_t database, std::string_view key) {
  return XXH3_64bits_withSeed(key.data(), key.size(), database);
}

void RecentChanges::Note(uint64_t hash) {
  // A command often reports the same change twice.
  if (!changes_.empty()) {
    const Change& last = next_ == 0 ? changes_.back() : changes_[next_ - 1];
    if (last.index == index_ && last.hash == hash) return;
  }
  fingerprint_ = (fingerprint_ + hash + index_.value()) * 0x9E3779B97F4A7C15ULL;
  if (changes_.size() < kRemembered) {
    changes_.push_back({index_, hash});
    return;
  }
  forgotten_ = changes_[next_].index;
  changes_[next_] = {index_, hash};
  next_ = (next_ + 1) % kRemembered;
}

RecentChanges::Changed RecentChanges::ChangedSince(Index since, uint8_t database,
                                                   std::string_view key) const {
  const uint64_t of_key = HashOf(database, key);
  const uint64_t of_database = HashOf(database);
  for (size_t i = changes_.size(); i-- > 0;) {
    const Change& change = changes_[(next_ + i) % changes_.size()];
    if (change.index <= since) return Changed::kNo;
    if (change.hash == of_key || change.hash == of_database) return Changed::kYes;
  }
  return since < forgotten_ ? Changed::kForgotten : Changed::kNo;
}

std::vector<std::string_view> RecentChanges::UnchangedSince(
    Index since, uint8_t database, std::span<const std::string_view> keys) const {
  absl::flat_hash_set<uint64_t> unchanged(keys.size());
  for (const std::string_view key : keys) unchanged.insert(HashOf(database, key));
  size_t left = changes_.size();
  for (; left > 0; --left) {
    const Change& change = changes_[(next_ + left - 1) % changes_.size()];
    if (change.index <= since) break;
    if (change.hash == HashOf(database)) return {};
    unchanged.erase(change.hash);
  }
  if (left == 0 && since < forgotten_) return {};
  std::vector<std::string_view> found(keys.begin(), keys.end());
  std::erase_if(found,
                [&](std::string_view key) { return !unchanged.contains(HashOf(database, key)); });
  return found;
}

// Saves the changes from the oldest to the newest.
void RecentChanges::Save(std::string& out) const {
  PutU64(out, fingerprint_);
  PutVarint(out, forgotten_.value());
  PutVarint(out, changes_.size());
  for (size_t i = 0; i < changes_.size(); ++i) {
    const Change& change = changes_[(next_ + i) % changes_.size()];
    PutVarint(out, change.index.value());
    PutU64(out, change.hash);
  }
}

bool RecentChanges::Load(std::string_view bytes) {
  Reader reader(bytes);
  fingerprint_ = reader.U64();
  forgotten_ = Index(reader.Varint());
  const uint64_t count = reader.Varint();
  if (count > kRemembered) return false;
  changes_.clear();
  next_ = 0;
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    const Index index(reader.Varint());
    changes_.push_back({index, reader.U64()});
  }
  return reader.Done();
}

}  // namespace kvorum::store
