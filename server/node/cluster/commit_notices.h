// SPDX-License-Identifier: Apache-2.0
//
// A follower usually hears of a commit with the next entry, or some milliseconds later. That saves
// a message for each write. But some clients see the follower's own state: those after READONLY,
// with tracking, with subscriptions, or in XREAD BLOCK. While a follower has such clients, it asks
// the leader to tell it at once. The wish is repeated and lapses, so neither end has to notice a
// lost link.
#pragma once

#include <map>

#include "server/node/context/surroundings.h"
#include "server/node/session/sessions.h"

namespace kvorum::server {

// The node's thread.
class CommitNotices {
 public:
  CommitNotices(Surroundings& around, const Sessions& sessions)
      : around_(around), sessions_(sessions) {}

  // A client has sent READONLY.
  void NoteStaleReader() { has_stale_readers_ = true; }
  void OnWish(NodeId from);
  // Once a turn, when its entries are sent. `has_listeners`: clients of the other three kinds.
  void Tend(bool has_listeners);

 private:
  struct Wisher {
    Micros until = 0;
    Index told;
  };

  void Wish(bool has_listeners);
  void Notify();

  Surroundings& around_;
  const Sessions& sessions_;
  bool has_stale_readers_ = false;  // perhaps
  Term wished_in_;
  Micros wish_again_at_ = 0;
  std::map<NodeId, Wisher> wishers_;
};

}  // namespace kvorum::server
