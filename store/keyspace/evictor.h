// SPDX-License-Identifier: Apache-2.0
//
// Chooses the keys that a full cache gives up. Only the leader chooses, and an entry of the log
// removes the keys on all replicas (EVICT, store/entry/evict.cc).
//
//   new keys ---> newcomers (store/keyspace/newcomers.h): a tenth of the memory, first in, first
//   out
//                     | those that were used meanwhile
//                     v
//                 all other keys: a hand walks over their table
//
// The hand follows the clock algorithm (Corbato, 1968) with a counter in place of its reference
// bit. If a key was used since the hand last came by, the hand spares it and lowers its counter;
// otherwise the key goes. Both parts together are S3-FIFO with a table in place of its second
// queue. A hit costs two bits in a record, and a scan of keys that are read once pushes out little
// else.
//
// For a volatile policy, the hand walks over the index of deadlines, so keys without a TTL cost
// nothing. volatile-ttl needs no hand: it takes the earliest deadlines of all databases.
//
// Each node counts the uses of keys for itself. The counters are no part of the state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/rng.h"
#include "store/keyspace/keyspace.h"
#include "store/keyspace/victim.h"

namespace kvorum::store {

// In the order of the setting's choices.
enum class EvictionPolicy : uint8_t {
  kNoeviction,
  kAllkeysLru,
  kAllkeysLfu,
  kAllkeysRandom,
  kVolatileLru,
  kVolatileLfu,
  kVolatileRandom,
  kVolatileTtl,
};

// Whether the policy evicts only keys with a TTL.
inline bool NeedsDeadline(EvictionPolicy policy) { return policy >= EvictionPolicy::kVolatileLru; }

class Evictor {
 public:
  // How many records are compared for one victim, and how many one call may pass.
  static constexpr size_t kMostLooks = 64;
  static constexpr size_t kMostPassed = 50'000;

  explicit Evictor(uint64_t seed) : rng_(seed) {}

  // Chooses keys of about `bytes` together, `most` at most. False: the policy spares all keys that
  // there are.
  bool Choose(Keyspace& keyspace, EvictionPolicy policy, size_t bytes, size_t most,
              std::vector<Victim>& victims);
  // Another node has chosen so many keys. This node does the same work, but evicts none.
  void Practise(Keyspace& keyspace, EvictionPolicy policy, size_t keys);

 private:
  struct Candidate {
    uint8_t database = 0;
    const Record* record = nullptr;
    uint64_t worth = UINT64_MAX;  // the candidate with the least worth goes
  };
  // One call of Choose.
  struct Search {
    Keyspace& keyspace;
    EvictionPolicy policy;
    size_t budget;  // records that may still be passed
  };
  Candidate FromNewcomers(Search& search);
  Candidate FromHand(Search& search);
  uint64_t WorthOf(const Record& record, EvictionPolicy policy);
  // Moves the hand to a place that has keys. False: there is none.
  bool Settle(const Search& search);

  Rng rng_;
  uint8_t database_ = 0;
  Database::Position hand_;  // its end is that of both
  Database::DeadlinePosition volatile_hand_;
  size_t in_vain_ = 0;  // records that were passed since the last victim
};

}  // namespace kvorum::store
