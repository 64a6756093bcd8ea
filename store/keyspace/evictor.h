// SPDX-License-Identifier: Apache-2.0
//
// Chooses the keys that a full cache gives up. Only the leader chooses, and an entry of the log
// removes the keys on all replicas (EVICT, store/entry/evict.cc).
//
// The LRU policies have a hand that walks over the table, and takes the keys that are older than a
// cutoff (store/keyspace/age_cutoff.h).
//
// The LFU policies have a queue in front of the hand:
//
//   new keys ---> newcomers (store/keyspace/newcomers.h): a tenth of the memory, in their order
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
// Each node notes the uses of keys for itself (store/keyspace/uses.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/rng.h"
#include "store/keyspace/age_cutoff.h"
#include "store/keyspace/eviction_policy.h"
#include "store/keyspace/keyspace.h"
#include "store/keyspace/victim.h"

namespace kvorum::store {

class Evictor {
 public:
  // How many records are compared for one victim, and how many one call may pass.
  static constexpr size_t kMostLooks = 64;
  static constexpr size_t kMostPassed = 50'000;
  // The LRU policies pass about ten records for a victim.
  static constexpr size_t kMostPassedByAge = 12'000;

  explicit Evictor(uint64_t seed) : rng_(seed) {}

  // Chooses keys of about `bytes` together, `most` at most. False: the policy spares all keys that
  // there are.
  bool Choose(Keyspace& keyspace, EvictionPolicy policy, size_t bytes, size_t most,
              std::vector<Victim>& victims);
  // The last call has chosen nothing, but has come closer to the next victim.
  [[nodiscard]] bool is_searching() const { return is_searching_; }
  // The ages of the keys have been replaced.
  void ForgetCutoff() { cutoff_for_ = EvictionPolicy::kNoeviction; }
  // Another node has chosen so many keys. For an LFU policy, this node does the same work, but
  // evicts none.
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
  void DrawFirstSample(Search& search, size_t evictable);
  void EndRound(Uses& uses);
  void ChooseByAge(Search& search, size_t bytes, size_t most, std::vector<Victim>& victims);
  Candidate FromNewcomers(Search& search);
  Candidate FromLastPage(const Search& search);
  Candidate FromHand(Search& search);
  uint64_t WorthOf(const Record& record, const Search& search);
  // Moves the hand over a page, or along the deadlines until look(record) is false.
  template <class Look>
  void MoveHand(Search& search, Look look_at_evictable);
  // Moves the hand to a place that has keys. False: there is none.
  bool Settle(const Search& search);

  Rng rng_;
  uint8_t database_ = 0;
  Database::Position hand_;  // its end is that of both
  Database::DeadlinePosition volatile_hand_;
  uint64_t rounds_ = 0;           // that the hand has ended
  size_t in_vain_ = 0;            // records that were passed since the last victim
  std::vector<KeyPlace> unused_;  // in the page that the hand has passed last
  AgeCutoff cutoff_;
  EvictionPolicy cutoff_for_ = EvictionPolicy::kNoeviction;
  bool has_walked_ = false;  // the hand draws the first sample
  bool is_searching_ = false;
};

}  // namespace kvorum::store
