// SPDX-License-Identifier: Apache-2.0
//
// The bytes that have arrived on a peer's link. Whole frames are used where they were read. An
// incomplete frame gets room of its own size as soon as the size is known. The rest is read
// straight into it, and a payload that is most of the frame stays there (raft::Whole).
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "raft/codec.h"
#include "server/net/read_buffer.h"

namespace kvorum::server {

// One thread at a time.
class PeerInbox {
 public:
  // Returns how many of the bytes were whole frames and are finished with. `whole` is as in
  // DecodeFrame.
  using Consume = std::function<size_t(std::span<char> bytes, const raft::Whole& whole)>;

  // From now on there are frames, each with its size in front. Before that, there is a hello.
  void BeginFrames() { framed_ = true; }
  // Reads once, without waiting. Returns the same as ReadBuffer::Read.
  ssize_t Read(int socket, ReadBuffer& buffer);
  // Whether that read got all that it asked for, so that more may wait. Ask before Deliver.
  [[nodiscard]] bool WasFilled() const { return bytes_.size() == MostBytes(); }
  // Hands over what Read got, before the buffer is used again. Keeps the bytes that are not
  // consumed.
  void Deliver(const Consume& consume);
  // Something has arrived in part.
  [[nodiscard]] bool Begun() const { return frame_ != nullptr || !beginning_.empty(); }

 private:
  [[nodiscard]] size_t MostBytes() const;
  void Keep(std::span<char> rest);

  bool framed_ = false;

  std::span<char> bytes_;          // of the last Read, behind the frame
  std::string beginning_;          // of a frame whose size is not known yet
  std::shared_ptr<char[]> frame_;  // of a frame whose size is known
  size_t frame_bytes_ = 0;
  size_t arrived_ = 0;  // bytes of that frame
};

}  // namespace kvorum::server
