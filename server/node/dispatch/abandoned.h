// SPDX-License-Identifier: Apache-2.0
//
// Keeps a write from running late, after its client has timed out, closed the connection and
// perhaps sent newer writes on another one (docs/decisions/0024-clients-that-give-up.md).
//
// A request is delayed if it has waited through a change of leader, CLIENT PAUSE, a pause of this
// process, or a long wait for an earlier reply (Replies::NoteEnd). A delayed write of a client that
// has closed is abandoned, and so are all requests behind it. Without a delay, a client may send
// its writes and close at once, however long they then wait for each other.
#pragma once

#include "base/time.h"
#include "server/node/session/sessions.h"

namespace kvorum::server {

// The node's thread.
class AbandonedRequests {
 public:
  AbandonedRequests(Surroundings& around, Sessions& sessions)
      : around_(around), sessions_(sessions) {}

  // Call it before the node's time moves on to `time`. True: the process was paused in between.
  bool NoticePause(Now time);
  // Marks the requests that wait in this node now.
  void DelayAll();
  // Call it when the session has received or sent bytes.
  void Touch(Session& session) const {
    BusyPeriod& busy = session.account.busy;
    if (!session.HasWork() && !session.Owed()) {
      busy.since = 0;
    } else if (busy.since == 0) {
      busy = {around_.now().boot_us, session.bytes_in - session.Unparsed().size(),
              session.account.used, around_.member().stats().apply_us.SumUs()};
    }
  }
  // True: the client has timed out, so the writes that wait at other nodes should be dropped too.
  // `relayed`: the commands of all clients that are at other shards.
  [[nodiscard]] bool HungUp(Session& session, size_t relayed) const;
  // The same, when the connection is reset after HungUp.
  [[nodiscard]] static bool Broken(Session& session);
  [[nodiscard]] bool AwaitsDrain() const { return catching_up_until_ != 0; }
  void SocketsDrained() { catching_up_until_ = 0; }
  // Call it each time that a request is decided. True: it must not run.
  [[nodiscard]] bool Includes(Session& session, const store::CommandRow& row) const {
    if (session.hung_up) return IncludesOfClosed(session, row);
    session.delayed = false;
    return false;
  }

 private:
  [[nodiscard]] bool HasWaitedForOthers(Session& session, size_t relayed) const;
  [[nodiscard]] bool IncludesOfClosed(Session& session, const store::CommandRow& row) const;

  Surroundings& around_;
  Sessions& sessions_;
  Micros catching_up_until_ = 0;  // until then, input may have waited in a socket during a pause
};

}  // namespace kvorum::server
