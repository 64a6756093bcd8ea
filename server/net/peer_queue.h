// SPDX-License-Identifier: Apache-2.0
//
// Bytes that wait on their way to a peer, in order. Large payloads are not copied, but shared with
// the Raft log and with the queues for other peers.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/codec.h"
#include "server/node/context/peer_message.h"

namespace kvorum::server {

// One thread at a time.
class PeerQueue {
 public:
  // Adds the message as a frame for TLS.
  void Push(const PeerMessage& message);
  // Only for appending.
  [[nodiscard]] std::string& tail() { return own_; }

  [[nodiscard]] size_t bytes() const { return own_.size() - own_at_ + shared_bytes_; }
  // The first bytes that are contiguous. Any change of the queue invalidates them.
  [[nodiscard]] std::string_view Front() const;
  // Removes some or all bytes of Front.
  void Pop(size_t count);
  // Moves as many of the first bytes as fit into `room`, and returns them.
  std::string_view Gather(std::span<char> room);

 private:
  [[nodiscard]] bool IsAtPayload() const {
    return next_ < shared_.size() && shared_[next_].at == own_at_;
  }
  void Compact();

  std::string own_;
  std::vector<raft::LeftOut> shared_;  // each belongs before byte `at` of own_
  size_t shared_bytes_ = 0;            // that are not popped yet
  // The front of the queue: in own_, in shared_, and in that payload.
  size_t own_at_ = 0;
  size_t next_ = 0;
  size_t payload_at_ = 0;
};

}  // namespace kvorum::server
