// SPDX-License-Identifier: Apache-2.0
#include "server/net/busy_beat.h"

#include <sys/socket.h>
#include <unistd.h>

#include <string>
#include <utility>

namespace kvorum::server {

BusyBeat::~BusyBeat() {
  for (const auto& [peer, link] : links_) ::close(link.socket);
}

void BusyBeat::LinkUp(NodeId peer, int socket, std::unique_ptr<PeerChannel> channel) {
  LinkDown(peer);
  const int own = ::dup(socket);
  if (own < 0) return;  // no descriptors: then there is no beat
  const std::lock_guard lock(mutex_);
  links_.try_emplace(peer, Link{own, std::move(channel)});
}

void BusyBeat::LinkDown(NodeId peer) {
  const std::lock_guard lock(mutex_);
  const auto it = links_.find(peer);
  if (it == links_.end()) return;
  ::close(it->second.socket);
  links_.erase(it);
}

void BusyBeat::Send() {
  const std::lock_guard lock(mutex_);
  for (auto& [peer, link] : links_) {
    link.channel->Send(busy_);
    const std::string frame = link.channel->TakeOutput();
    const ssize_t sent =
        ::send(link.socket, frame.data(), frame.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    // A frame that was sent in part will never be completed.
    if (!link.channel->is_open() || sent != static_cast<ssize_t>(frame.size()))
      ::shutdown(link.socket, SHUT_RDWR);
  }
}

}  // namespace kvorum::server
