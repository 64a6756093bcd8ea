// SPDX-License-Identifier: Apache-2.0
//
// Carries commands of this node's clients to the leader. It learns the outcome of each exactly
// once, even when the leader dies.
//
//   Carry -> [pending] -- the leader's reply ---------------------> reply
//                |------- the leader refuses ---------------------> not executed: decided anew
//                |------- its id is applied in our own log -------> reply, computed here
//                |------- an entry of a newer term is applied ----> can never be: decided anew
//                |------- a read, and the link or leader is gone -> no effect: decided anew
//                |------- our state was replaced by a snapshot ---> INDOUBT
//                '------- nothing of all that in time ------------> INDOUBT
//
// "In time" is for commands that may be lost. A command that is found in a committed entry of our
// own log waits until that entry is applied, however long that takes. For the others, time in which
// nodes execute a long command hardly counts (replica/answer_clock.h).
//
// A newer term decides because terms only grow along a log, and the leader appends a command under
// its own term or refuses it (Forward::term).
//
// Outcomes arrive out of order. After a new link, the leader may answer a repeated command before
// the log has shown the outcome of an earlier one. So an outcome is kept until those of all earlier
// commands of the session are known. A command that was not executed is decided anew only if no
// later one was executed.
//
// A tracked client (server/node/push/tracking.h) must hear that its copy is wrong before it gets
// the reply. So the leader's reply to its write waits until this node has applied the write. Then
// the client gets the reply that the machine here has computed.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/stats.h"
#include "base/time.h"
#include "server/node/context/peer_message.h"
#include "server/node/context/surroundings.h"
#include "server/node/session/session.h"
#include "store/machine.h"

namespace kvorum::server {

class Carrier {
 public:
  // Receives the outcomes of carried commands.
  class Clients {
   public:
    // The command has a reply. `position`: the state that the reply shows.
    virtual void CarriedReply(Session& session, std::string_view bytes, bool mute,
                              Position position) = 0;
    // Neither this command nor a later one of the session was executed.
    virtual void CarriedBack(Session& session, OwnedRequest request) = 0;
    virtual void CarriedUnknown(Session& session, resp::Protocol protocol, bool mute) = 0;
    // The command was not executed, but a later one of its client was, so it is too late to try
    // again.
    virtual void CarriedRefused(Session& session, resp::Protocol protocol, bool mute) = 0;
    // The next reply was read on another node, so this node cannot tell when it changes.
    virtual void ReadElsewhere(Session& session) = 0;
    // Called around a command whose reply is computed here, for Notifications.
    virtual void BeforeCarried(const Session& session, uint64_t sequence) = 0;
    virtual void AfterCarried(const Session& session) = 0;
    // The reply was found in this node's log.
    virtual void FoundInLog() = 0;

   protected:
    ~Clients() = default;
  };

  // The node's id and `start` make the origin ids.
  Carrier(Surroundings& around, Clients& clients, uint64_t start);
  ~Carrier();

  // Carries the request. Its outcome comes through Clients. All pending commands of a session must
  // be of the same kind and term. `blocking`: the reply may take long (WAIT), so only the command's
  // own timeout counts.
  void Carry(Session& session, const Request& request, bool write, bool blocking, NodeId leader,
             Term term, Micros now);
  // Call it once a turn. Sends what the links accept. After a lost link it first repeats all open
  // commands, because the leader may not have them. The leader recognizes them only until a newer
  // command arrives.
  void Send();

  void OnReply(NodeId from, ForwardReply reply);
  void OnLinkReset(NodeId peer);
  void OnLeadership(NodeId leader, Term term);
  // Watches an entry that is applied. nullptr: nothing is pending.
  store::ReplySink* Watch();
  void TermApplied(Term term);
  void StateReplaced();
  // This node has founded a group. Its log no longer tells what becomes of pending writes, but
  // their leader may still answer.
  void LeftGroup();
  // Ends commands that have waited too long for their outcome.
  void Expire(Micros timeout);
  // The boot time at which to call Expire again.
  [[nodiscard]] Micros NextExpiry(Micros timeout) const;
  // The client is gone. Its commands may still take effect.
  void Forget(const Session& session);
  // Whether the leader of this term has refused: then wait for the next one.
  [[nodiscard]] bool Refused(Term term) const { return term == refused_term_; }
  // The leader has refused a slot, and this node has not applied the reason yet.
  [[nodiscard]] bool LacksSlots() const {
    return slots_at_.term == around_.member().core().term() &&
           around_.machine().applied() < slots_at_.index;
  }
  [[nodiscard]] size_t pending() const { return pending_.size(); }
  [[nodiscard]] uint64_t start() const { return start_; }

 private:
  enum class Outcome : uint8_t {
    kNone,
    kReply,
    kNotExecuted,
    kUnknown,
  };
  struct Pending {
    Session* session;
    OwnedRequest request;
    std::string login;
    bool write = false;
    bool blocking = false;
    bool sent_back = false;  // refused for its slot
    NodeId leader;
    Term term;
    Micros at = 0;           // as replica/answer_clock.h shows it
    bool committed = false;  // its entry is in this node's log and waits to be applied
    Outcome outcome = Outcome::kNone;
    std::string bytes;  // kReply
    Position position;
    bool answered = false;  // the leader has answered with these bytes, but this node has not
                            // applied the command yet
  };
  class LogWatcher;
  // The term of commands that went to the leader of a group that this node has left.
  static constexpr Term kOtherGroup = Term::Max();
  using Iterator = std::map<uint64_t, Pending>::iterator;
  using Sessions = std::vector<Session*>;  // sessions for which an outcome has arrived

  // Finds a command without an outcome.
  Iterator FindOpen(uint64_t sequence);
  [[nodiscard]] static bool MayExpire(const Pending& pending) {
    return pending.outcome == Outcome::kNone && !pending.blocking && !pending.committed;
  }
  void FindCommitted();
  static void Reply(Pending& pending, std::string bytes, Position position);
  // Gives writes this outcome. Reads have no effect, so they can always be decided anew.
  template <class Predicate>
  void Settle(Outcome outcome, Predicate predicate);
  static void Note(Sessions& sessions, Session* session);
  void Deliver(const Sessions& sessions);
  void Deliver(Session& session);
  [[nodiscard]] Outcome OutcomeBehind(const Session& session, size_t at) const;
  size_t GiveBack(Session& session, size_t from);
  // Commands that wait for the link to a leader, in order.
  struct Outgoing {
    std::deque<uint64_t> sequences;
    uint64_t repeated_to = 0;  // commands up to this one may have been sent before
  };
  void SendTo(NodeId leader, Outgoing& outgoing);
  [[nodiscard]] Outgoing AllOpen(NodeId leader, Term term) const;
  ForwardedCommand Encode(uint64_t sequence, const Pending& pending) const;

  Surroundings& around_;
  Clients& clients_;
  uint64_t start_;
  uint64_t last_sequence_ = 0;
  Term refused_term_;
  raft::Proposed slots_at_;
  Index looked_to_;                      // FindCommitted has looked at the entries up to here
  std::map<uint64_t, Pending> pending_;  // by sequence
  std::map<NodeId, Outgoing> outgoing_;
  std::vector<uint64_t> gone_;    // clients; the leader hears of them after their commands
  std::set<NodeId> interrupted_;  // there, commands that may be lost must be repeated first
  std::unique_ptr<LogWatcher> watcher_;
};

}  // namespace kvorum::server
