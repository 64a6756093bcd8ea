// SPDX-License-Identifier: Apache-2.0
//
// The bytes that wait to be sent to a peer, in order. An encrypted link has all of them in one
// string. On another link, large payloads stay where they are, shared with the log.
#pragma once

#include <boost/asio/buffer.hpp>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "raft/codec.h"
#include "server/net/peer_frame.h"

namespace kvorum::server {

// One thread at a time.
class PeerQueue {
 public:
  // For a new link: the queue is empty, and frames are sealed with the link's key.
  void Begin(const LinkKey& key);
  // Call Begin first.
  void Push(const PeerMessage& message);

  // The bytes that are not sent yet.
  [[nodiscard]] size_t bytes() const { return bytes_ - sent_; }
  // The first of these bytes, as many as one gathered write takes. Valid until the next call of any
  // other member.
  const std::vector<boost::asio::const_buffer>& Front();
  // So many of these bytes were sent.
  void Sent(size_t bytes);
  void Clear();

 private:
  void DropSent();

  std::optional<FrameSeal> seal_;
  std::string own_;
  std::vector<raft::LeftOut> shared_;  // each belongs before byte `at` of own_
  size_t bytes_ = 0;                   // in own_ and shared_ together
  size_t sent_ = 0;                    // the first so many of them are sent
  std::vector<boost::asio::const_buffer> front_;
};

}  // namespace kvorum::server
