// SPDX-License-Identifier: Apache-2.0
//
// Finds the members of a list by name, during one command. A large table misses the processor's
// cache three times for each name: at the slot, in the list, and at the name's bytes. A general
// table waits for each miss. This one takes names in batches, and fetches the memory of a whole
// batch together.
#pragma once

#include <xxhash.h>
#include <bit>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <algorithm>
#include "base/prefetch.h"
#include "store/zsets/score.h"

namespace kvorum::store {

class MemberTable {
 public:
  static constexpr size_t kBatch = 32;
  struct Hashed : ScoredMember {
    uint64_t hash = 0;
  };

  // `members` are different. They must change only through Append.
  MemberTable(std::vector<ScoredMember>& members, size_t expected) : members_(members) {
    Rebuild(expected);
  }

  // Computes the hashes, and asks for the memory that Find will read.
  void Prepare(std::span<Hashed> batch) const {
    for (Hashed& one : batch) {
      one.hash = HashOf(one.member);
      PrefetchLine(&slots_[one.hash & mask_]);
    }
    if (members_.size() < kCachedMembers) return;
    for (const Hashed& one : batch) PrefetchLine(&Likely(one.hash));
    for (const Hashed& one : batch) PrefetchLine(Likely(one.hash).member.data());
  }
  // The member's number in the list.
  [[nodiscard]] std::optional<size_t> Find(const Hashed& one) const {
    for (size_t at = one.hash & mask_; slots_[at] != 0; at = (at + 1) & mask_) {
      const uint64_t number = NumberAt(at, one.hash);
      if (number < kNumberMask && members_[number].member == one.member) return number;
    }
    return std::nullopt;
  }
  // Adds a member that was not found.
  void Append(const Hashed& one) {
    Place(one.hash, members_.size());
    members_.push_back({one.member, one.score});
    if (2 * members_.size() > slots_.size()) Rebuild(members_.size());
  }

 private:
  // A slot has the upper 24 bits of the hash, and below them the number plus one. 0: it is free.
  static constexpr uint64_t kNumberMask = (uint64_t{1} << 40) - 1;
  static constexpr size_t kCachedMembers = 4096;

  // The seed is an address, so a client cannot choose names that collide. No result depends on it.
  [[nodiscard]] uint64_t HashOf(std::string_view name) const {
    return XXH3_64bits_withSeed(name.data(), name.size(), reinterpret_cast<uintptr_t>(this));
  }
  // kNumberMask or more: the slot is free, or has another hash.
  [[nodiscard]] uint64_t NumberAt(size_t at, uint64_t hash) const {
    return (slots_[at] ^ (hash & ~kNumberMask)) - 1;
  }
  [[nodiscard]] const ScoredMember& Likely(uint64_t hash) const {
    return members_[std::min({NumberAt(hash & mask_, hash), NumberAt((hash + 1) & mask_, hash),
                              uint64_t{members_.size() - 1}})];
  }
  void Place(uint64_t hash, size_t number) {
    size_t at = hash & mask_;
    while (slots_[at] != 0) at = (at + 1) & mask_;
    slots_[at] = (hash & ~kNumberMask) | (number + 1);
  }
  void Rebuild(size_t expected) {
    const size_t most = std::max(expected, members_.size());
    // While the table fits the cache, free slots are cheaper than collisions.
    slots_.assign(std::bit_ceil((most < kCachedMembers ? 4 : 2) * most + 2), 0);
    mask_ = slots_.size() - 1;
    uint64_t hashes[kBatch];
    for (size_t first = 0; first < members_.size(); first += kBatch) {
      const size_t count = std::min(kBatch, members_.size() - first);
      for (size_t i = 0; i < count; ++i) {
        hashes[i] = HashOf(members_[first + i].member);
        PrefetchLine(&slots_[hashes[i] & mask_]);
      }
      for (size_t i = 0; i < count; ++i) Place(hashes[i], first + i);
    }
  }

  std::vector<ScoredMember>& members_;
  std::vector<uint64_t> slots_;
  size_t mask_ = 0;
};

}  // namespace kvorum::store
