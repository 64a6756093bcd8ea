// SPDX-License-Identifier: Apache-2.0
//
// The bytes that have arrived on a peer link, and are not used yet. Small frames share a buffer. A
// larger frame gets room of its own size as soon as the size is known. The rest is decrypted
// straight into it, and a payload that is most of the frame stays there (raft::Whole).
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <span>

#include "raft/codec.h"

namespace kvorum::server {

// One thread at a time.
class PeerInbox {
 public:
  static constexpr size_t kBufferBytes = 4096;

  [[nodiscard]] std::span<char> bytes() { return Storage().subspan(begin_, end_ - begin_); }
  [[nodiscard]] bool empty() const { return begin_ == end_; }
  // The allocation of bytes(), if a large frame has one.
  [[nodiscard]] raft::Whole whole() const { return {frame_, frame_bytes_}; }

  // Returns the room for more bytes. `wanted` is the size of the incomplete frame at the front, or
  // 0 if it is not known. This invalidates all views.
  std::span<char> Room(size_t wanted);
  void Filled(size_t count) { end_ += count; }
  // The bytes stay valid until the next call of Room.
  void Consume(size_t count) { begin_ += count; }

 private:
  std::span<char> Storage() {
    return frame_ != nullptr ? std::span(frame_.get(), frame_bytes_) : std::span<char>(buffer_);
  }

  std::shared_ptr<char[]> frame_;
  size_t frame_bytes_ = 0;
  size_t begin_ = 0;
  size_t end_ = 0;
  std::array<char, kBufferBytes> buffer_{};
};

}  // namespace kvorum::server
