// SPDX-License-Identifier: Apache-2.0
//
// Reads. A leader with a lease answers at once. Other reads wait here for a read point
// (replica/member.h). A follower answers at once if its client accepts old data.
#pragma once

#include <deque>
#include <optional>
#include <utility>

#include "server/node/context/turn_budget.h"
#include "server/node/execute/inner_counts.h"
#include "server/node/execute/replies.h"
#include "server/node/execute/script_hints.h"

namespace kvorum::server {

// The node's thread.
class Reads final : public ReadPoints {
 public:
  Reads(Surroundings& around, Statistics& stats, Sessions& sessions, Notifications& notifications,
        Access& access, BlockedClients& blocked, Replies& replies, InnerCounts& inner,
        TurnBudget& budget)
      : around_(around),
        stats_(stats),
        sessions_(sessions),
        notifications_(notifications),
        access_(access),
        blocked_(blocked),
        replies_(replies),
        inner_(inner),
        budget_(budget) {}

  // Executes the read on the present state.
  Verdict RunHere(Session& session, const Request& request, const store::CommandRow& row);
  // Executes it when the member says that `ticket` is ready.
  void RunLater(Session& session, const Request& request, const store::CommandRow& row,
                replica::ReadTicket ticket);
  // Returns how long it took. Nothing: the read met an overdue key, or is a script that needs the
  // log. It has left no trace.
  [[nodiscard]] std::optional<Micros> Execute(Session& session, const Request& request,
                                              const store::CommandRow& row);
  // Executes a read between two writes of the entry that is being applied. It cannot be retried,
  // and need not be: the entry was stamped after the read arrived, so the entry's time is exact.
  void ExecuteInEntry(Session& session, const Request& request, const store::CommandRow& row,
                      Position position);
  // Whether this write is a script that will probably only read. Monitors would see the calls of a
  // failed try twice.
  bool TryAsRead(const store::CommandRow& row, store::Argv argv) {
    return store::IsScript(row) && notifications_.monitors().empty() && scripts_.TryAsRead(argv[1]);
  }
  Answer AskReadPoint(Session& session) override;

  // Serve executes these reads, at the end of this turn and the next ones.
  void Ready(replica::ReadTicket up_to) { ready_ = up_to; }
  void Serve();
  // The waiting reads get no read point here, and are decided again.
  void Lost();
  void StateReplaced() { PutBack(ready_); }
  void EntryApplied() {
    if (std::exchange(overdue_stalled_, false)) replies_.Resume(Stall::kOverdue);
  }

  [[nodiscard]] bool HasReady() const { return !reads_.empty() && reads_.front().ticket <= ready_; }
  [[nodiscard]] bool empty() const { return reads_.empty(); }

 private:
  struct WaitingRead {
    replica::ReadTicket ticket;
    Session* session;
    const store::CommandRow* row;  // nullptr: no read, but a question (AskReadPoint)
    OwnedRequest request;
    Micros at;
  };

  // The state that a read sees, and the time by which keys have expired.
  struct Moment {
    Position position;
    UnixMs time;
    bool exact;  // the reply stands even if the read meets an overdue key
  };

  [[nodiscard]] std::optional<Micros> ExecuteAt(const Moment& moment, Session& session,
                                                const Request& request,
                                                const store::CommandRow& row);
  void PutBack(replica::ReadTicket up_to);
  void AtReadPoint(Session& session);
  bool RefuseIfDenied(Session& session, const Request& request, const store::CommandRow& row);
  void FetchForWaiting() const;
  [[nodiscard]] bool LostItsSlot(const WaitingRead& read) const;

  Surroundings& around_;
  Statistics& stats_;
  Sessions& sessions_;
  Notifications& notifications_;
  Access& access_;
  BlockedClients& blocked_;
  Replies& replies_;
  InnerCounts& inner_;
  TurnBudget& budget_;
  ScriptHints scripts_;
  std::deque<WaitingRead> reads_;
  replica::ReadTicket ready_ = 0;  // reads up to this ticket may be served
  bool overdue_stalled_ = false;   // sessions wait for a time pulse
};

}  // namespace kvorum::server
