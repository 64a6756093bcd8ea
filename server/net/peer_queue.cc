// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_queue.h"

#include "server/net/peer_frame.h"

namespace kvorum::server {

namespace {
constexpr size_t kMostKeptBytes = size_t{4} << 20;
}  // namespace

void PeerQueue::Push(const PeerMessage& message) {
  const size_t before = own_.size();
  const size_t size = EncodePlainFrame(message, own_, shared_);
  shared_bytes_ += size - (own_.size() - before);
}

std::string_view PeerQueue::Front() const {
  if (IsAtPayload()) return shared_[next_].payload.view().substr(payload_at_);
  const size_t end = next_ < shared_.size() ? shared_[next_].at : own_.size();
  return std::string_view(own_).substr(own_at_, end - own_at_);
}

void PeerQueue::Pop(size_t count) {
  if (IsAtPayload()) {
    shared_bytes_ -= count;
    payload_at_ += count;
    if (payload_at_ < shared_[next_].payload.size()) return;
    shared_[next_++].payload = {};
    payload_at_ = 0;
  } else {
    own_at_ += count;
  }
  if (own_at_ >= own_.size() - own_at_) Compact();
}

std::string_view PeerQueue::Gather(std::span<char> room) {
  size_t size = 0;
  while (size < room.size() && bytes() > 0) {
    const size_t copied = Front().copy(room.data() + size, room.size() - size);
    Pop(copied);
    size += copied;
  }
  return {room.data(), size};
}

void PeerQueue::Compact() {
  own_.erase(0, own_at_);
  if (own_.empty() && own_.capacity() > kMostKeptBytes) own_.shrink_to_fit();
  shared_.erase(shared_.begin(), shared_.begin() + static_cast<ptrdiff_t>(next_));
  for (raft::LeftOut& part : shared_) part.at -= own_at_;
  own_at_ = next_ = 0;
}

}  // namespace kvorum::server
