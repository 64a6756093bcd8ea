// SPDX-License-Identifier: Apache-2.0
//
// Tells the other nodes that this process lives and is at one long command, while the reactor
// cannot speak (server/net/reactor_watch.h). Each peer has a link for this alone. The reactor dials
// it like the others. After the handshake only the watch's thread writes to it. So no frame is ever
// cut by another one, without a lock between the two threads.
//
// A leader that executes a long write has just committed it, and has told nobody: a message for
// each commit would wake all followers once more for every SET. So the beat tells it.
#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "base/ids.h"
#include "server/net/peer_channel.h"
#include "server/node/context/peer_message.h"

namespace kvorum::server {

// Any thread.
class BusyBeat {
 public:
  BusyBeat() = default;
  ~BusyBeat();
  BusyBeat(const BusyBeat&) = delete;
  BusyBeat& operator=(const BusyBeat&) = delete;

  // The link to `peer` is ready, and replaces the previous one. `socket` must not block, and is
  // duplicated. So a long command can begin while the reactor dials again.
  void LinkUp(NodeId peer, int socket, std::unique_ptr<PeerChannel> channel);
  void LinkDown(NodeId peer);
  // What the next beats say.
  void Say(const Busy& busy) {
    const std::lock_guard lock(mutex_);
    busy_ = busy;
  }
  // Tells all peers. Never waits: a link that does not accept the bytes is shut down and dialled
  // again.
  void Send();

 private:
  struct Link {
    int socket;
    std::unique_ptr<PeerChannel> channel;
  };

  std::mutex mutex_;  // guards all below
  std::map<NodeId, Link> links_;
  Busy busy_;
};

}  // namespace kvorum::server
