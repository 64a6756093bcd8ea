// SPDX-License-Identifier: Apache-2.0
//
// Clients that wait until a list, a sorted set or a stream has something (BLPOP, XREAD BLOCK ...).
// This class says what each of them waits for, who may end the wait, and what happens to the
// requests behind it.
//
// A client waits at its own node. When one of its keys gets something, the node sends an ordinary
// pop, as if the client had sent it just now. If that finds nothing, the client goes on waiting. So
// no entry of the log ever waits, and on a proxy port a waiting client does not notice a change of
// leader.
//
//   kWaiting -- a key got something, first come first served --> kTrying --> a reply: the end
//    |  ^                                                          |
//    |  '------------------------ nothing left -------------------'
//    '-- its time is over --> kAsking -- at a read point, nothing has come --> null: the end
//
// The leader says when a client that takes elements is next (server/node/execute/waiter_link.h).
// While that link is down, the client tries when this node has applied a change of its keys. XREAD
// takes nothing, so it reads right after the command that has changed its stream. Its first try
// has a read point, and pins `$` and `+` to ids.
//
// A key that gets another type wakes nobody. But this node may be behind when the wait begins, and
// a write that was acknowledged earlier must cause WRONGTYPE. So the types are checked once more,
// at a read point. That request belongs to the command, not to its session: a try or the end of the
// wait cancels it, so neither waits for the leader's answer.
//
// A client has at most one pop under way. If one of its keys gets something meanwhile, or a
// snapshot replaces the state, it tries once more.
//
// XREADGROUP with CLAIM may also find something when a pending entry has been idle long enough. The
// node looks for that in its own state from time to time, and only then tries.
//
// What ends a wait without an element:
//
// - Its time. This node may be behind: the element may be pushed and not applied here yet. So the
//   client gets its null only when this node has applied all that was acknowledged before. If no
//   leader can confirm that within kBlockingGraceUs, the reply is CLUSTERDOWN. A pop that is under
//   way is waited for: its element would be lost otherwise.
// - CLIENT UNBLOCK.
// - Its client has gone. Nothing is taken for it any more, and the requests that it sent behind the
//   wait are dropped, as in Redis: it may have expected the reply before they run.
// - This node was removed from the cluster or is cut off, and does not hear of elements.
//
// Nothing behind a waiting command runs before its reply. EXEC with watched keys uses the same way
// to look at its reply first: see BlockedCommand::exec.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/node/context/surroundings.h"
#include "server/node/execute/waiter_link.h"
#include "server/node/push/key_watchers.h"
#include "server/node/session/blocked_command.h"
#include "server/node/session/pause.h"
#include "server/node/session/session.h"
#include "server/node/session/sessions.h"
#include "store/keyspace/change_feed.h"

namespace kvorum::server {

class Replies;

// The node's thread.
class BlockedClients {
 public:
  BlockedClients(Surroundings& around, Sessions& sessions, KeyWatchers& watchers, Replies& replies,
                 WaiterLink& link, const Pause& pause)
      : around_(around),
        sessions_(sessions),
        watchers_(watchers),
        replies_(replies),
        link_(link),
        pause_(pause) {}

  // ---- a command begins ------------------------------------------------------------------------
  // The session must be owed nothing. `patience_ms` 0: it waits for ever. A client that must be
  // `redirected` is told at once, whatever the keys hold.
  void Begin(Session& session, const Request& request, const store::CommandRow& row,
             int64_t patience_ms, bool redirected);
  // The next command of the session is this EXEC.
  void BeginExec(Session& session, OwnedRequest request);

  // ---- what happens to it ----------------------------------------------------------------------
  // The router calls these two around each try. True: the client has left, so nothing is tried.
  bool DropIfLeft(Session& session);
  void Routed(Session& session, Verdict verdict);
  // The leader says that this client is next.
  void Call(uint64_t client);
  // Call it once a turn, before the sessions run.
  void FollowLink();
  void Redirect();
  // The command under way has a reply. True: it found nothing, and the client goes on waiting.
  // Otherwise the client gets `reply`, which may have changed.
  bool GoesOnWaiting(Session& session, std::string& reply);
  // A read whose row has `pin` has run here, and its reply is not sent yet.
  void Pin(Session& session, const Request& request, const store::CommandRow& row,
           resp::Reply& reply);
  // After a command of an entry. `read` runs a client's XREAD at once, or returns false.
  void ServeReaders(const store::Change& change, Position position,
                    absl::FunctionRef<bool(Session&)> read);
  // After the entry.
  void OnChange(const store::Change& change);
  // A snapshot has replaced the state, so any key may have something.
  void TryAll();
  // This node has applied the read points up to this ticket, or will get none of those it asked
  // for.
  void ReadsReady(replica::ReadTicket up_to);
  void ReadsLost();
  // Call it once a turn, before the member's turn ends.
  void EndExpired();

  // ---- who ends it -----------------------------------------------------------------------------
  // For CLIENT UNBLOCK. A pop under way may still find something. False: the session does not wait.
  bool Unblock(Session& session, std::string_view reply);
  // The client has closed its end of the connection.
  void ClientLeft(Session& session);
  // The session is closed.
  void Forget(Session& session) { End(session); }
  // The key has moved to another group. The command begins anew, and keeps its deadline.
  void DecideAnew(Session& session);
  // The client gets CLUSTERDOWN, unless a pop that is under way finds something.
  void GiveUp(Session& session);
  // This node serves nobody any more.
  void SendAway(std::string_view error);

  [[nodiscard]] Micros NextDeadline() const;  // the greatest Micros: none
  // EndExpired has something to do now.
  [[nodiscard]] bool WantsTurn() const { return asks_soon_; }
  [[nodiscard]] size_t size() const { return by_ticket_.size(); }
  [[nodiscard]] size_t keys() const { return by_key_.size(); }
  // Clients in XREAD.
  [[nodiscard]] bool has_readers() const { return readers_ > 0; }
  [[nodiscard]] bool empty() const { return by_ticket_.empty(); }

 private:
  // A change of a key means the same to all its clients of one kind, so idle ones cost no time.
  using Kind = std::tuple<store::Type, std::optional<std::string>, bool>;
  struct Awaited {
    std::map<Kind, std::map<uint64_t, Session*>> by_kind;  // and then by ticket
    Index offered_in;            // the last entry that has changed the key
    Position read_at;            // of the last ServeReaders
    store::StreamId read_up_to;  // no waiting XREAD wants an entry up to this one
  };

  static Kind KindOf(const BlockedCommand& command) {
    return {command.row->waits_for, command.group, command.claims};
  }
  [[nodiscard]] bool HasElements(const BlockedCommand& command) const;
  [[nodiscard]] bool LacksGroup(const BlockedCommand& command) const;
  void TakePinned(BlockedCommand& command, std::string& reply) const;
  void JoinQueue(Session& session);
  void LeaveQueue(Session& session);
  void SentBack(Session& session);
  void WaitAndCheckTypes(Session& session);
  [[nodiscard]] bool FindsSomething(const BlockedCommand& command) const;
  void Try(Session& session);
  void RestartLatency(Session& session) const;
  void Wait(Session& session);
  // Nothing: time alone brings this command nothing.
  [[nodiscard]] std::optional<int64_t> MsUntilReady(const BlockedCommand& command) const;
  void LookAgainLater(BlockedCommand& command);
  void LookAgain();
  void Drop(Session& session);
  void Wake(Session& session);
  // Wakes clients that wait for this key, at most as many as it has elements.
  void Offer(const store::WatchedKey& key);
  void Ask(Session& session);
  void AskReadPoint(Session& session);
  void CancelReadPoint(const BlockedCommand& command);
  void AtReadPoint(Session& session);
  void Finish(Session& session, std::string reply, Position position = {});
  void End(Session& session, std::string_view reply = {});
  void Remove(Session& session);
  void SetDeadline(BlockedCommand& command, Micros deadline);
  [[nodiscard]] bool HasOtherType(const BlockedCommand& command) const;
  [[nodiscard]] bool ExecRunsAgain(Session& session, std::string& reply);

  Surroundings& around_;
  Sessions& sessions_;
  KeyWatchers& watchers_;
  Replies& replies_;
  WaiterLink& link_;
  const Pause& pause_;
  size_t readers_ = 0;
  uint64_t last_ticket_ = 0;
  std::map<uint64_t, Session*> by_ticket_;
  std::map<store::WatchedKey, Awaited> by_key_;
  std::set<std::pair<Micros, uint64_t>> deadlines_;
  std::set<std::pair<Micros, uint64_t>> looks_;  // when to call MsUntilReady, and the ticket
  // The pending read points, each with its command's ticket.
  std::set<std::pair<replica::ReadTicket, uint64_t>> asked_;
  std::set<uint64_t> unasked_;  // they need a read point, but nobody was asked yet
  bool asks_soon_ = false;      // somebody may be there to ask
};

}  // namespace kvorum::server
