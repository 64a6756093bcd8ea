// SPDX-License-Identifier: Apache-2.0
//
// The nouns of the protocol that reach disk and peers: values without behaviour.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/payload.h"
#include "raft/configuration.h"
#include "raft/terms.h"

namespace kvorum::raft {

// A leader hands over to a voter with a higher priority.
inline constexpr uint8_t kDefaultPriority = 100;

// How well a member could lead, the worst first. It outranks the priority. Peer messages have these
// numbers.
enum class Fitness : uint8_t {
  kFull = 0,     // its disk is full, so it would refuse writes
  kUnknown = 1,  // it has announced no priority above 0, and no reason
  kSlow = 2,     // it lacks processor time, or has lately stepped aside
  kFit = 3,
};

// Written to disk and to peers: append-only numbers.
enum class EntryType : uint8_t {
  kNoop = 1,    // a new leader's first entry (thesis 6.4): commits what came before it
  kBatch = 2,   // commands for the state machine; the core never looks inside
  kConfig = 3,  // a Configuration: in force from the moment it is appended (4.1)
};

struct Entry {
  Term term;
  Index index;
  EntryType type = EntryType::kNoop;
  Payload payload;

  friend bool operator==(const Entry&, const Entry&) = default;
};

// Term and vote must be durable before any message that depends on them is sent (thesis 3.8).
struct HardState {
  Term term;
  NodeId vote;  // 0 = none in this term

  friend bool operator==(const HardState&, const HardState&) = default;
};

// The last entry that a snapshot covers, and the members at that point.
struct SnapshotMeta {
  Index index;
  Term term;
  Configuration configuration;

  friend bool operator==(const SnapshotMeta&, const SnapshotMeta&) = default;
};

// The writes of one turn, in this order. The log restarts after `reset_to`. Then
// `entries` are appended; they replace all entries from the first one's index on. The hard state is
// durable no later than the entries.
struct Save {
  BatchNumber number;
  std::optional<HardState> hard_state;
  std::optional<SnapshotMeta> reset_to;  // a snapshot was installed: the log before it is dropped
  std::vector<Entry> entries;            // contiguous
  // Entries up to here are committed, and are on disk with this save at the latest. This index may
  // be written without a sync of its own (Restart::committed). 0: nothing new.
  Index commit;

  [[nodiscard]] bool empty() const {
    return !hard_state.has_value() && !reset_to.has_value() && entries.empty() && commit == Index();
  }
};

}  // namespace kvorum::raft
