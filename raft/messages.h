// SPDX-License-Identifier: Apache-2.0
//
// Messages between members. Each message has a type of its own, without fields that are used
// only sometimes. Section numbers are those of Ongaro's thesis, "Consensus: Bridging Theory and
// Practice" (2014).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "raft/types.h"

namespace kvorum::raft {

// 9.6: would you vote for me in `term`, which I have not entered yet?
struct PreVote {
  Term term;
  Index last_index;
  Term last_term;
};
struct PreVoteReply {
  Term term;  // granted: the term asked for; refused: the term of the voter
  bool granted = false;
};

// 3.4. `transfer`: the leader itself asked for this election (3.10). It has given up its lease, so
// voters need not wait for that.
struct Vote {
  Term term;
  Index last_index;
  Term last_term;
  bool transfer = false;
};
struct VoteReply {
  Term term;
  bool granted = false;
};

// 3.5. The reply repeats `round`, which tells the leader what a majority has seen.
struct Append {
  Term term;
  Index prev_index;
  Term prev_term;
  Index commit;
  Round round;
  uint32_t prev_mark = 0;  // MarkOf(prev_index); 0: not known any more
  std::vector<Entry> entries;
};
// ok: everything up to `match` is durable here and equal to the leader's log. !ok: nothing matched
// at `prev_index`. The logs may agree up to (`hint_index`, `hint_term`), no further. `round` is
// that of the message that is answered.
struct AppendReply {
  Term term;
  Round round;
  bool ok = false;
  Index match;
  Index prev_index;
  Index hint_index;
  Term hint_term;
};

// Keeps the leader in office and renews leases; carries read rounds (6.4) and the commit index. The
// answer never waits for a disk.
struct Heartbeat {
  Term term;
  Index commit;  // not beyond the entries that the receiver has
  Round round;
  Micros timeout_us = 0;  // the election timeout that the leader has measured
  UnixMs log_ms = 0;      // the log's time (replica/log_clock.h); 0: not known yet
  // Asks for a lease that is longer than Options::lease_us. 0: it does not.
  Micros lease_us = 0;
  Micros sent_at = 0;  // on the leader's clock; only with lease_us
};
struct HeartbeatReply {
  Term term;
  Round round;
  uint8_t priority = kDefaultPriority;  // the sender's leader-priority
  UnixMs wall_ms = 0;                   // the sender's wall clock; 0: not told
  // The sender's promise covers a lease until this time on the leader's clock. 0: none was asked.
  Micros lease_until = 0;
  Fitness fitness = Fitness::kUnknown;  // only with priority 0, because any other means kFit
};

// 5.3. One piece of a snapshot file. The replica sends it; the core checks the term.
struct InstallSnapshot {
  Term term;
  SnapshotMeta meta;
  uint64_t offset = 0;
  uint64_t total = 0;
  std::string bytes;
};
// `received`: so many contiguous bytes have arrived. `installed`: the snapshot, or a newer one, is
// durable there.
//
// Without an `index` the message answers no piece. The sender says that it is busy: it has not yet
// loaded or applied what it has, and would hold up the group as a voter or leader. It repeats this
// with every heartbeat.
struct InstallSnapshotReply {
  Term term;
  Index index;
  uint64_t received = 0;
  bool installed = false;
};

// 6.4: a follower that serves reads asks for a read point, which is not older than any write that
// was acknowledged before. The replica answers, because it chooses how a leader proves that it
// still leads. `life` changes when the follower restarts and its ids begin anew. `overdue`: a read
// met a key whose deadline has passed and that no entry has removed yet. The leader then proposes a
// time pulse at once.
struct ReadIndex {
  Term term;
  uint64_t life = 0;
  ReadId id;
  bool overdue = false;
};
// Answers all requests of that life up to `id`, whichever leader they went to.
//
// Without an `id` it answers nothing, and says what the leader has applied (replica/lag.h).
struct ReadIndexReply {
  Term term;
  uint64_t life = 0;
  ReadId id;
  Index index;  // committed
};

// 3.10: campaign now.
struct TimeoutNow {
  Term term;
};

// The receiver once acknowledged everything up to `index` to this leader, and has lost some of it:
// its disk was put back to an old image, or lost its tail unnoticed. It must not vote before it has
// that much again. The leader repeats this with every heartbeat until then.
struct MatchLost {
  Term term;
  Index index;
};

// The leader asks a member about its disk space. The replicas at both ends handle these two
// messages.
struct SpaceQuery {
  Term term;
  bool is_needed = false;  // for a majority, so it may use its reserve
  // From kWantedSpaceLevel on: a write waits until entry_bytes is this large; 0: none does.
  std::optional<uint64_t> wanted_bytes{};
};
struct SpaceReport {
  Term term;
  Index last_index;
  uint64_t entry_bytes = 0;     // it can store so much log, with its reserve
  uint64_t snapshot_bytes = 0;  // or receive a snapshot of this size
  // It takes no entries any more, and would have space after a snapshot of this size. 0: it asks
  // for none.
  uint64_t wanted_snapshot_bytes = 0;
  bool may_rise = false;  // entry_bytes, by a cut of its log or by a measurement that is due
  // If the query had wanted_bytes: how much a cut could add to entry_bytes.
  std::optional<uint64_t> cuttable_bytes{};
};

using Message = std::variant<PreVote, PreVoteReply, Vote, VoteReply, Append, AppendReply, Heartbeat,
                             HeartbeatReply, InstallSnapshot, InstallSnapshotReply, TimeoutNow,
                             ReadIndex, ReadIndexReply, MatchLost, SpaceQuery, SpaceReport>;

struct Outgoing {
  NodeId to;
  Message message;
};

inline Term TermOf(const Message& message) {
  return std::visit([](const auto& m) { return m.term; }, message);
}

}  // namespace kvorum::raft
