// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_inbox.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "server/net/peer_frame.h"

namespace kvorum::server {

namespace {
constexpr size_t kMostHelloBytes = 512;
// At most so much of a frame is copied, because it was read before the frame had room of its own.
constexpr size_t kMostFrameBytes = size_t{64} << 10;
}  // namespace

size_t PeerInbox::MostBytes() const { return framed_ ? kMostFrameBytes : kMostHelloBytes; }

ssize_t PeerInbox::Read(int socket, ReadBuffer& buffer) {
  const std::span<char> room{frame_.get() + arrived_, frame_bytes_ - arrived_};
  const ssize_t got = buffer.Read(socket, room, MostBytes(), bytes_);
  if (got > 0) arrived_ += static_cast<size_t>(got) - bytes_.size();
  return got;
}

void PeerInbox::Deliver(const Consume& consume) {
  if (frame_ != nullptr) {
    if (arrived_ < frame_bytes_) return;
    const std::span<char> frame(frame_.get(), frame_bytes_);
    const raft::Whole whole{std::exchange(frame_, nullptr), std::exchange(frame_bytes_, 0)};
    arrived_ = 0;
    if (consume(frame, whole) != whole.size) return;  // broken
  }
  if (beginning_.empty()) {
    Keep(bytes_.subspan(consume(bytes_, {})));
    return;
  }
  beginning_.append(bytes_.data(), bytes_.size());
  std::string all = std::exchange(beginning_, {});
  Keep(std::span(all).subspan(consume(all, {})));
}

void PeerInbox::Keep(std::span<char> rest) {
  frame_bytes_ = framed_ ? FrameBytes({rest.data(), rest.size()}) : 0;
  if (frame_bytes_ <= rest.size()) {  // the size is not known, or the link has broken
    frame_bytes_ = 0;
    beginning_.assign(rest.data(), rest.size());
    return;
  }
  frame_ = std::make_shared_for_overwrite<char[]>(frame_bytes_);
  std::memcpy(frame_.get(), rest.data(), rest.size());
  arrived_ = rest.size();
}

}  // namespace kvorum::server
