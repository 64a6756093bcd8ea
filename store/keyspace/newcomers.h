// SPDX-License-Identifier: Apache-2.0
//
// A full cache's memory of recent keys: S3-FIFO (Yang et al., "FIFO queues are all you need
// for cache eviction", SOSP 2023), as store/keyspace/evictor.h uses it.
//
//   a new key ---> [ queue of newcomers ] --read meanwhile---> stays, as any other key
//       |                        '---------not read----------> goes; its fingerprint stays
//       '- its fingerprint is still there: it skips the queue
//
// So a key that is read once leaves soon, and takes no room from keys that are read again and
// again. This is no part of the state: each node has its own.
//
// Memory: 8 bytes for each key in the queue, which holds up to a seventh of all keys. 2 bytes for
// each fingerprint; there are about as many as keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <memory>
#include <optional>
#include <span>

#include "store/keyspace/limits.h"

namespace kvorum::store {

// The place of a key: enough to find its record again.
//
//   | 38 upper bits of its hash | 8 lower ones | slot 14 | database 4 |
class KeyPlace {
 public:
  KeyPlace(uint8_t database, uint32_t slot, uint64_t hash)
      : bits_((hash & kUpper) | (hash & kLower) << kLowerShift | uint64_t{slot} << kSlotShift |
              database) {}

  // The form that nodes send to each other. Their hashes have the same seed.
  explicit KeyPlace(uint64_t bits) : bits_(bits) {}
  [[nodiscard]] uint64_t bits() const { return bits_; }

  [[nodiscard]] uint8_t database() const { return bits_ % (1U << kSlotShift); }
  [[nodiscard]] uint32_t slot() const { return (bits_ >> kSlotShift) % kSlots; }
  // The known bits of the hash; the others are 0.
  [[nodiscard]] uint64_t hash() const { return (bits_ & kUpper) | (bits_ >> kLowerShift & kLower); }
  [[nodiscard]] bool Fits(uint64_t hash) const {
    return (hash & (kUpper | kLower)) == this->hash();
  }

 private:
  static constexpr unsigned kSlotShift = 4;
  static constexpr unsigned kLowerShift = 18;
  static constexpr uint64_t kLower = 0xFF;
  static constexpr uint64_t kUpper = ~uint64_t{0} << 26;

  uint64_t bits_;
};

class Newcomers {
 public:
  // Remembers new keys from now on, for a full cache with so many keys.
  void Follow(size_t keys);
  // Whether the key has left recently. Removes its fingerprint.
  bool TakeFingerprint(KeyPlace place);
  // False: the queue is full.
  bool Add(KeyPlace place, size_t bytes);
  // Removes and returns the oldest key in the queue. Then call Forget.
  std::optional<KeyPlace> TakeOldest();
  // The size of the key that TakeOldest has returned; 0: it has gone.
  void Forget(size_t bytes);
  // The key was not read, and was removed.
  void Left(KeyPlace place);
  // Two databases have changed places.
  void Swap(uint8_t a, uint8_t b);

  // About the bytes of the keys in the queue.
  [[nodiscard]] size_t bytes() const { return bytes_; }

  // For copying them to another node. Resizing forgets all of them.
  [[nodiscard]] std::span<uint16_t> fingerprints() { return {left_.get(), buckets_ * kBucket}; }
  void ResizeFingerprints(size_t count);

 private:
  static constexpr size_t kBucket = 8;
  struct Free {
    void operator()(uint16_t* table) const { std::free(table); }
  };

  // kBucket fingerprints, the newest first.
  [[nodiscard]] uint16_t* BucketOf(KeyPlace place);
  static uint16_t FingerprintOf(KeyPlace place);

  size_t room_ = 0;  // in keys; 0: not following
  std::deque<KeyPlace> queue_;
  size_t bytes_ = 0;
  std::unique_ptr<uint16_t, Free> left_;  // buckets, found by the upper bits of the hash
  size_t buckets_ = 0;
};

}  // namespace kvorum::store
