// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_inbox.h"

#include <cstring>

namespace kvorum::server {

std::span<char> PeerInbox::Room(size_t wanted) {
  if (empty()) {
    frame_ = nullptr;
    frame_bytes_ = begin_ = end_ = 0;
  } else if (frame_ == nullptr) {
    const std::span<char> begun = bytes();
    if (wanted > kBufferBytes) {
      frame_ = std::make_shared_for_overwrite<char[]>(wanted);
      frame_bytes_ = wanted;
    }
    std::memmove(Storage().data(), begun.data(), begun.size());
    begin_ = 0;
    end_ = begun.size();
  }
  return Storage().subspan(end_);
}

}  // namespace kvorum::server
