// SPDX-License-Identifier: Apache-2.0
//
// Reads, and writes that are tried as reads. A leader that needs no round (replica/read_points.h)
// answers at once if the session's queue is empty. So does a follower whose client accepts old
// data. Other reads wait in the queue (server/node/execute/replies.h), and run at the first of two
// moments:
//
//   Serve      The read is the head, and this node has applied its read index (replica/member.h)
//              and the session's earlier writes.
//   RunBefore  This node is about to apply a later write of the session. That write was appended
//              after the read arrived, so the state before it has all that was acknowledged by
//              then.
//
// A sliced read (store/command/sliced_read.h) stays the head until its last slice, and no write
// passes it. Each slice is admitted like a request of its own.
#pragma once

#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "server/node/context/turn_budget.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/execute/inner_counts.h"
#include "server/node/execute/replies.h"
#include "server/node/execute/script_hints.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

// The node's thread.
class Reads {
 public:
  enum class Answer : uint8_t {
    kNow,
    kLater,    // the session is held until the read point is applied or lost
    kUnknown,  // no node leads
  };

  Reads(Surroundings& around, const SlotOwnership& ownership, Statistics& stats, Sessions& sessions,
        const Notifications& notifications, Access& access, BlockedClients& blocked,
        Replies& replies, InnerCounts& inner, TurnBudget& budget)
      : around_(around),
        ownership_(ownership),
        stats_(stats),
        sessions_(sessions),
        notifications_(notifications),
        access_(access),
        blocked_(blocked),
        replies_(replies),
        inner_(inner),
        budget_(budget) {}

  // A forwarded command names its follower's term, like a request for a read index. The dispatcher
  // has checked that it is this leader's.
  replica::ReadStart Start(const Session& session) {
    return around_.member().StartRead(IsBoundToTerm(session.source) ? session.remote.node
                                                                    : NodeId());
  }
  // Executes the read on the present state. The session's queue must be empty.
  Verdict RunHere(Session& session, const Request& request, const store::CommandRow& row) {
    return *TryHere(session, request, row);
  }
  // The same for a read or a write. Nothing: it is a write that needs the log.
  std::optional<Verdict> TryHere(Session& session, const Request& request,
                                 const store::CommandRow& row);
  // Adds it to the session's queue. `ticket` 0: its read index is applied.
  void RunLater(Session& session, const Request& request, const store::CommandRow& row,
                replica::ReadTicket ticket);
  // Executes all reads before the write at `write`, which is command number `command` of the entry
  // that is being applied. They cannot be retried, and need not be: the entry was stamped after
  // they arrived, so its time is exact.
  void RunBefore(Session& session, QueuePlace write, uint32_t command);
  // Executes the blocked XREADs of the streams that a command has changed, because the next command
  // may remove the new entries. `commands`: so many of the entry have run.
  void RunBlocked(std::span<const store::Change> changes, uint32_t commands);
  // Whether this write will probably change nothing.
  [[nodiscard]] bool IsWorthTrying(const Request& request, const store::CommandRow& row);
  [[nodiscard]] bool IsWorthTrying(ScriptHints::Key script);
  [[nodiscard]] ScriptHints::Key HintKey(const Request& request,
                                         const store::CommandRow& row) const;
  // Call it before IsWorthTrying, for a script. It probes a new one. True: this is the EVAL of a
  // long script that only reads. It can run as a read once the script is in the cache.
  [[nodiscard]] bool NeedsCaching(const Session& session, const Request& request,
                                  const store::CommandRow& row, ScriptHints::Key script);
  // Asks for a read point: a moment when this node has applied everything that was acknowledged
  // before the question.
  Answer AskReadPoint(Session& session);

  // Serve executes these reads, at the end of this turn and the next ones. But one that resolves
  // `$` runs at once, or it would skip entries that were sent after it.
  void Ready(replica::ReadTicket up_to);
  void Serve();
  void ServeHeads(Session& session);
  // The waiting reads get no read point here, and are decided again.
  void Lost();
  // A session with Stall::kOverdue waits for the entry that removes an expired key.
  void AwaitExpiry() {
    around_.member().MetOverdue();
    overdue_stalled_ = true;
  }
  void EntryApplied() {
    if (std::exchange(overdue_stalled_, false)) replies_.Resume(Stall::kOverdue);
  }

  // A guess about the next read: its key need not be fetched when it is parsed.
  [[nodiscard]] bool last_read_waited() const { return last_read_waited_; }
  [[nodiscard]] bool WantsTurn() const { return out_of_time_; }
  [[nodiscard]] bool empty() const { return readers_.empty() && questions_.empty(); }

 private:
  // See AskReadPoint.
  struct Question {
    replica::ReadTicket ticket;
    Session* session;
  };

  // The state that a read sees, and the time by which keys have expired.
  struct Moment {
    Position position;
    UnixMs time;
    bool exact;             // the reply stands even if the read meets an overdue key
    bool may_wait = false;  // for time or memory
  };
  // Only the first leaves a trace.
  enum class Outcome : uint8_t {
    kDone,
    kWaits,
    kNeedsEntry,  // the read met an overdue key, or is a write that needs the log
    kContinues,   // the session's queue has the progress of a sliced read
  };

  [[nodiscard]] Moment Present(const Session& session) const;
  [[nodiscard]] Outcome Execute(const Moment& moment, Session& session, const Request& request,
                                const store::CommandRow& row, QueuePlace place);
  [[nodiscard]] bool Continues(const Session& session, store::SlicedRead& read, Micros took,
                               resp::Reply& reply);
  [[nodiscard]] bool Skip(Session& session, const Request& request, const store::CommandRow& row,
                          QueuePlace place);
  [[nodiscard]] const RequestQueue::Item* ReadyHead(const Session& session) const;
  static void AtReadPoint(Session& session);
  void FetchHeads(std::span<Session* const> sessions) const;
  [[nodiscard]] bool LostItsSlot(const Session& session, const store::CommandRow& row,
                                 store::Argv argv) const;

  Surroundings& around_;
  const SlotOwnership& ownership_;
  Statistics& stats_;
  Sessions& sessions_;
  const Notifications& notifications_;
  Access& access_;
  BlockedClients& blocked_;
  Replies& replies_;
  InnerCounts& inner_;
  TurnBudget& budget_;
  ScriptHints scripts_;
  resp::Reply discarded_ = resp::Reply::Discard();
  std::vector<Session*> readers_;  // sessions with reads in their queues
  std::deque<Question> questions_;
  std::deque<std::pair<replica::ReadTicket, uint64_t>> to_pin_;  // with the session's id
  replica::ReadTicket ready_ = 0;         // reads up to this ticket may be served
  replica::ReadTicket pulse_ticket_ = 0;  // of the last request for a time pulse
  size_t blocked_bytes_ = 0;              // the replies of RunBlocked in this turn
  bool overdue_stalled_ = false;          // sessions wait for a time pulse
  bool lags_ = false;                     // reads go to the leader
  bool out_of_time_ = false;              // Serve has left reads that are ready
  bool last_read_waited_ = false;
};

}  // namespace kvorum::server
