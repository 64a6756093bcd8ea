// SPDX-License-Identifier: Apache-2.0
//
// Carries commands of this node's clients to the leader. It learns the outcome of each exactly
// once, even when the leader dies.
//
//   Carry -> [pending] -- the leader's reply ---------------------> reply
//                |------- the leader refuses ---------------------> not executed: decided anew
//                |------- its id is applied in our own log -------> reply, computed here
//                |------- an entry of a newer term is applied ----> can never be: decided anew
//                |------- the same, but a snapshot may have it ---> INDOUBT
//                |------- a read, and the link or leader is gone -> no effect: decided anew
//                '------- nothing of all that in time ------------> INDOUBT
//
// "In time" is for commands that may be lost. A command that is found in a committed entry of our
// own log waits until that entry is applied, however long that takes. For the others, time in which
// nodes execute a long command hardly counts (replica/answer_clock.h).
//
// A newer term decides because terms only grow along a log, and the leader appends a command under
// its own term or refuses it (Forward::term).
//
// Outcomes arrive out of order, and go to the session's queue (server/node/execute/replies.h).
//
// The leader's reply to a write is set aside until this node has applied the write, in two cases.
// Earlier reads of the session must run just before the write. And a tracked client
// (server/node/push/tracking.h) must hear that its copy is wrong before it gets the reply. Then the
// client gets the reply that the machine here has computed. A node that lags invalidates the
// client's whole cache instead.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "server/node/context/peer_message.h"
#include "server/node/context/surroundings.h"
#include "server/node/execute/reads.h"
#include "server/node/execute/replies.h"
#include "server/node/scheduling/send_window.h"
#include "server/node/session/session.h"
#include "store/machine.h"

namespace kvorum::server {

class Carrier {
 public:
  // The node's id and `start` make the origin ids.
  Carrier(Surroundings& around, Statistics& stats, Sessions& sessions, Replies& replies,
          Reads& reads, InnerCounts& inner, uint64_t start);
  ~Carrier();

  // Adds the request to the session's queue, which must admit it, and carries it to the leader.
  void Carry(Session& session, const Request& request, const store::CommandRow& row,
             const Destination& to);
  // Call it once a turn. Sends what the links accept. After a lost link it first repeats all open
  // commands, because the leader may not have them. The leader recognizes them only until a newer
  // command arrives.
  void Send();

  void OnReply(NodeId from, ForwardReply reply);
  void OnLinkReset(NodeId peer);
  void OnLeadership(NodeId leader, Term term);
  // Watches an entry that is applied. nullptr: it has no command of this node's clients.
  store::ReplySink* Watch();
  void TermApplied(Term term);
  void StateReplaced();
  // This node has founded a group. Its log still has the pending writes up to the cut. Only their
  // leader can tell what becomes of the others.
  void LeftGroup();
  // Ends commands that have waited too long for their outcome. A WAIT whose own timeout has passed
  // is decided anew, and so answered by this node.
  void Expire(Micros timeout);
  // The boot time at which to call Expire again.
  [[nodiscard]] Micros NextExpiry(Micros timeout) const;
  // The client is gone. Its commands may still take effect.
  void Forget(const Session& session);
  // Asks the leader to drop those of the session's writes that it has not proposed.
  void Abandon(Session& session);
  // Tells the leader that the client has probably timed out.
  void Deprioritize(const Session& session);
  // Whether the leader of this term has refused: then wait for the next one.
  [[nodiscard]] bool Refused(Term term) const { return term == refused_term_; }
  // The leader has refused a slot or a token, and this node has not applied the reason yet.
  [[nodiscard]] bool LacksSlots() const {
    return slots_at_.term == around_.member().core().term() &&
           around_.machine().applied() < slots_at_.index;
  }
  [[nodiscard]] size_t pending() const { return pending_.size(); }
  [[nodiscard]] uint64_t start() const { return start_; }

 private:
  enum class Outcome : uint8_t { kNotExecuted, kUnknown };
  struct Pending {
    Session* session;
    QueuePlace place;
    std::vector<std::string> argv;
    std::string login;
    bool write = false;
    bool blocking = false;  // the reply may take long (WAIT), so only its own timeout counts
    NodeId leader;
    Term term;
    Micros at = 0;  // as replica/answer_clock.h shows it
    SendWindow::Share share;
    bool committed = false;  // its entry is in this node's log and waits to be applied
    bool covered = false;    // a snapshot may have it, so only its leader can tell the outcome
    bool answered = false;   // by the leader, with these bytes and this position
    std::string bytes;
    Position position;
  };
  // A write whose reply was faster than its entry.
  struct Answered {
    Index index;
    uint64_t sequence;
    uint64_t client;
    const store::CommandRow* row;
  };
  class LogWatcher;
  // The term of commands that went to the leader of a group that this node has left.
  static constexpr Term kOtherGroup = Term::Max();
  using Iterator = std::map<uint64_t, Pending>::iterator;

  [[nodiscard]] static bool MayExpire(const Pending& pending) {
    return !pending.blocking && !pending.committed;
  }
  [[nodiscard]] bool AwaitsApply(const Pending& answered) const;
  [[nodiscard]] Micros ExpiryOf(const Pending& pending, Micros timeout) const;
  void Charge(uint64_t client, Micros took) const;
  void ExtendTimeouts(Term since);
  void NoteInterruption();
  [[nodiscard]] bool LeaderHeedsClose(const Session& session) const;
  void ExpireWaits();
  void FindCommitted();
  void OnRefusal(Iterator it, Position position);
  // Gives unanswered writes this outcome. Reads have no effect, so they can always be decided anew.
  template <class Predicate>
  void Settle(Outcome outcome, Predicate predicate);
  // These three report an outcome, and erase the command.
  void PassOnReply(Iterator it);
  void GiveBack(Iterator it);
  void GiveUp(Iterator it);
  // Commands that wait for the link to a leader, in order.
  struct Outgoing {
    std::deque<uint64_t> sequences;
    uint64_t repeated_to = 0;  // commands up to this one may have been sent before
  };
  void SendTo(NodeId leader, Outgoing& outgoing);
  [[nodiscard]] Outgoing AllOpen(NodeId leader, Term term) const;
  ForwardedCommand Encode(uint64_t sequence, const Pending& pending) const;

  Surroundings& around_;
  Statistics& stats_;
  Sessions& sessions_;
  Replies& replies_;
  Reads& reads_;
  InnerCounts& inner_;
  uint64_t start_;
  uint64_t last_sequence_ = 0;
  Micros interrupted_at_ = -1;  // older commands or their replies may be lost; like Pending::at
  uint64_t link_ = 1;           // for Introduction
  bool lags_ = false;
  Term refused_term_;
  raft::Proposed slots_at_;
  Index looked_to_;                       // FindCommitted has looked at the entries up to here
  Index answered_to_;                     // the newest entry for which a leader has sent a reply
  Index left_at_;                         // the log is that of kOtherGroup up to here
  std::map<uint64_t, Pending> pending_;   // by sequence
  std::map<uint64_t, Micros> deadlines_;  // of forwarded WAITs, by sequence
  std::deque<Answered> answered_;         // in the order of the log
  std::map<NodeId, Outgoing> outgoing_;
  std::vector<uint64_t> gone_;    // clients; the leader hears of them after their commands
  std::set<NodeId> interrupted_;  // there, commands that may be lost must be repeated first
  std::unique_ptr<LogWatcher> watcher_;
};

}  // namespace kvorum::server
