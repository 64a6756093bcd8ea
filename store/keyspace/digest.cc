// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/digest.h"

#include <xxhash.h>

#include <algorithm>
#include <tuple>

#include "base/coding.h"
#include "base/out_of_memory.h"
#include "store/keyspace/keyspace.h"
#include "store/keyspace/sections.h"
#include "store/keyspace/snapshot_format.h"

namespace kvorum::store {
namespace {

// The digest hashes a longer value in place, without a copy.
constexpr size_t kCopiedValueBytes = size_t{64} << 10;

// The hash of `head` followed by `value`. May append to `head`.
uint64_t HashOfBoth(std::string& head, std::string_view value) {
  if (value.size() <= kCopiedValueBytes) {
    head.append(value);
    return XXH3_64bits(head.data(), head.size());
  }
  auto* const state = static_cast<XXH3_state_t*>(AllocateOrEnd([&] { return XXH3_createState(); }));
  XXH3_64bits_reset(state);
  XXH3_64bits_update(state, head.data(), head.size());
  XXH3_64bits_update(state, value.data(), value.size());
  const uint64_t hash = XXH3_64bits_digest(state);
  XXH3_freeState(state);
  return hash;
}

// Adds up the hashes of records, because the order within a page depends on the replica's history.
class RecordSum {
 public:
  RecordSum() = default;
  // A longer string counts with one window of `window_bytes`, which moves on with each `round`.
  RecordSum(size_t window_bytes, uint64_t round) : window_bytes_(window_bytes), round_(round) {}

  void Add(size_t database, const Record& record) {
    head_.clear();
    Digits digits;
    std::string_view value =
        AppendSnapshotRecordHead(head_, static_cast<uint8_t>(database), record, digits);
    if (const Collection* const content = record.collection())
      PutFixed(head_, content->Fingerprint());
    if (value.size() > window_bytes_) {
      const size_t windows = (value.size() - 1) / window_bytes_ + 1;
      value = value.substr(round_ % windows * window_bytes_, window_bytes_);
    }
    sum_ += HashOfBoth(head_, value);
  }

  [[nodiscard]] uint64_t sum() const { return sum_; }

 private:
  size_t window_bytes_ = SIZE_MAX;
  uint64_t round_ = 0;
  std::string head_;
  uint64_t sum_ = 0;
};

// About where the key with this number lies. The hashes within a slot are spread evenly.
Database::Position PositionOfRank(const Database& database, size_t rank) {
  if (rank >= database.size()) return {kSlots};
  const uint32_t slot = database.SlotAt(rank);
  return {slot, UINT64_MAX / database.CountInSlot(static_cast<uint16_t>(slot)) * rank};
}

}  // namespace

uint64_t Keyspace::DigestWithoutKeys() const {
  std::string bytes;
  PutFixed(bytes, log_time_);
  PutFixed(bytes, recent_.Fingerprint());
  PutFixed(bytes, scripts_.Fingerprint());
  PutFixed(bytes, functions_.Fingerprint());
  PutU8(bytes, short_of_memory_ ? 1 : 0);
  // Level 1 is left out, because releases that knew no levels did not hash any, and both are
  // compared.
  if (feature_level_ > kFirstFeatureLevel) PutFixed(bytes, feature_level_);
  AppendSnapshotSettings(bytes, settings_);
  // These two only read. They share their accessors with the load.
  auto& self = const_cast<Keyspace&>(*this);
  for (const Section& section : Sections()) {
    if (section.exists(self)) section.hash(self, bytes);
  }
  if (feature_level_ >= kBoundsLevel) PutFixed(bytes, data_bytes_);
  return XXH3_64bits(bytes.data(), bytes.size());
}

uint64_t Keyspace::Digest() const { return DigestOfSlots(0, kSlots); }

uint64_t Keyspace::DigestOfSlots(uint32_t first, uint32_t count) const {
  const uint32_t end = std::min<uint32_t>(first + count, kSlots);
  RecordSum records;
  for (size_t i = 0; i < databases_.size(); ++i) {
    if (databases_[i] == nullptr) continue;
    const auto add = [&](const Record* record) { records.Add(i, *record); };
    databases_[i]->ForEachInSlots(first, end, add);
    databases_[i]->ForEachInSlots(0, first + count - end, add);
  }
  return DigestWithoutKeys() + records.sum();
}

PartDigest Keyspace::DigestOfPart(uint64_t turn) const {
  size_t keys = 0;
  for (const auto& database : databases_) keys += database == nullptr ? 0 : database->size();
  if (feature_level_ >= kEvenDigestLevel) return DigestOfRanks(keys, turn);
  // Older releases choose this part. It is too large if the keys lie in few slots.
  constexpr size_t kMostSlots = 4096;
  const auto slots =
      static_cast<uint32_t>(std::clamp<size_t>(kDigestKeys * kSlots / (keys + 1), 1, kMostSlots));
  const auto first = static_cast<uint32_t>(turn * slots % kSlots);
  return {first, slots, DigestOfSlots(first, slots)};
}

// Numbers the keys in the order of (database, slot, hash), hidden databases included.
PartDigest Keyspace::DigestOfRanks(size_t keys, uint64_t turn) const {
  const size_t parts = keys / kDigestKeys + 1;
  const size_t part_keys = keys / parts + 1;
  size_t skipped = turn % parts * part_keys;
  size_t left = part_keys;
  RecordSum records(kDigestBytes / part_keys, turn / parts);
  uint32_t lowest = kSlots;
  uint32_t highest = 0;
  for (size_t i = 0; i < databases_.size() && left > 0; ++i) {
    if (databases_[i] == nullptr) continue;
    const Database& database = *databases_[i];
    const size_t first = std::min(skipped, database.size());
    const size_t count = std::min(left, database.size() - first);
    skipped -= first;
    left -= count;
    const Database::Position end = PositionOfRank(database, first + count);
    const auto is_before_end = [&end](uint32_t slot, uint64_t hash) {
      return std::tie(slot, hash) < std::tie(end.slot, end.hash);
    };
    for (auto at = PositionOfRank(database, first); is_before_end(at.slot, at.hash);) {
      database.VisitPage(at, [&](const Record* record) {
        if (!is_before_end(at.slot, at.slot == end.slot ? HashOf(record->key()) : 0)) return;
        records.Add(i, *record);
        lowest = std::min(lowest, at.slot);
        highest = std::max(highest, at.slot);
      });
    }
  }
  const uint64_t digest = DigestWithoutKeys() + records.sum();
  return lowest == kSlots ? PartDigest{.digest = digest}
                          : PartDigest{lowest, highest - lowest + 1, digest};
}

}  // namespace kvorum::store
