// SPDX-License-Identifier: Apache-2.0
//
// The figures of one run, or of many.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/time.h"
#include "tests/sim/plan.h"

namespace kvorum::sim {

// Rare states. If a batch of seeds never reaches one of them, it has not tested what it claims to
// test, and fails.
enum class Mark : uint8_t {
  kElectionOnEvidence,  // won sooner than by any timeout
  kElectionOnTimeout,
  kSplitVote,          // a term without a leader
  kCheckQuorum,        // a leader stepped down by itself
  kTransferred,        // leadership was handed on
  kVoteWhilePromised,  // a member was asked for a vote while its promise bound it
  kLongLease,          // a read rested on a measured lease
  kLeaseLapsed,        // the leader reads by lease, and had to ask a majority
  kLeaseDropped,       // wall and boot clock disagreed
  kLogTruncated,       // conflicting entries were removed
  kOldTermCommitted,   // entries of an older term committed by a newer leader
  kOlderTermWon,       // an entry of an older term replaced a newer one at its index (figure 3.7)
  kSnapshotTaken,
  kSnapshotInstalled,
  kSnapshotAcrossLeaders,  // leader changed while a snapshot was on its way
  kWalRotated,
  kWalCompacted,
  kSentFromDisk,
  kAppliedFromDisk,
  kLogUnreadable,
  kUnsyncedLost,  // a crash took entries that were written but not synced
  kTornTail,      // a start removed a half-written tail, and said so
  kVoteBarred,    // a log shorter than its witness
  kCarriedByLog,  // the reply to a carried command came from the node's own log
  kCarriedAgain,  // a carried command was decided again
  kInDoubt,
  kParked,              // a client waited for a leader
  kRequeued,            // a proposal was certainly lost, and its commands were decided again
  kExpiredByPulse,      // a time pulse was proposed
  kHalted,              // a node with a damaged disk refused to start
  kDiskFullRefused,     // a write was refused before it was proposed
  kProcessEndedByDisk,  // a disk error ended the process
  kQuorumRead,
  kDurableByFollowers,  // committed before the leader's own disk had it
  kStateCompared,       // the consistency watch found a follower's state equal
  kPipelineSplit,       // a pipeline was cut by a redirect or a break
  kMembersChanged,      // a configuration that is not joint
  kMembersRolledBack,   // a configuration was cut off with the log
  kLeaderRemoved,       // a leader left, or became a learner
  kReleasesMixed,       // an older and a newer release have applied the same entry
  kFeatureRaised,       // the feature level was raised after a while
  kReleaseTakenBack,    // a node went back to an older release
  kJointTakenOver,      // a leader continued a joint configuration of another one
  kEvicted,             // a full cache removed keys
  kMessageHeard,        // a subscriber checked a message against its copies
  kCopyInvalidated,     // a client with CLIENT TRACKING dropped a copy
  kExpiryHeard,         // a subscriber heard that a key had expired
  // Only where groups divide.
  kSlotsGiven,
  kSlotsKept,
  kDecidedByAnother,  // another leader than that of the cut
  kFounderDown,       // while GIVE was committed
  kChildDivided,
  kFoundLost,  // a crash took FOUND, and the node was a founder again
  kSentBack,   // the leader refused a carried command for its slot
  kRelayed,
  // Only where slots migrate.
  kSlotsAdopted,
  kHandoverKept,
  kHandoverKeptByAnother,
  kGivenWithoutLeader,  // at the target
  kShardDrained,
  kShardRetired,
  kCount,
};
constexpr size_t kMarks = static_cast<size_t>(Mark::kCount);
const char* NameOf(Mark mark);

// Plain numbers, so that processes can send them through a pipe and add them up.
struct Figures {
  uint64_t seeds = 0;
  uint64_t events = 0;
  uint64_t operations = 0;  // with a known outcome
  uint64_t unknown = 0;
  uint64_t witnessed = 0;  // checked by their place in the log
  uint64_t searched = 0;   // checked by search
  uint64_t too_hard = 0;   // the search took too long
  uint64_t redirects = 0;
  uint64_t indoubt = 0;
  uint64_t carried = 0;
  uint64_t elections = 0;
  uint64_t entries = 0;   // committed
  uint64_t messages = 0;  // between nodes
  uint64_t digests = 0;   // states that were compared at an equal index
  Micros simulated_us = 0;
  std::array<uint64_t, kFaultKinds> faults{};
  std::array<uint64_t, kMarks> marks{};

  void Add(const Figures& other);
};

struct Report {
  bool ok = true;
  std::string failure;  // the first fault that was found
  uint64_t trace_hash = 0;
  Figures figures;
};

// For people. `seconds` of real time, in `jobs` processes.
std::string Describe(const Figures& figures, double seconds, int jobs);
// The marks that so many seeds should have reached and did not, in one line. Empty: none.
std::string MissingMarks(const Figures& figures, Mark first, Mark end);

}  // namespace kvorum::sim
