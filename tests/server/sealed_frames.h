// SPDX-License-Identifier: Apache-2.0
//
// Reads a message from a frame of peer protocol version 4.
#pragma once

#include "server/net/peer_codec.h"
#include "server/net/peer_frame.h"
#include "server/net/peer_seal.h"

namespace kvorum::server {

inline FrameState DecodeFrame(std::span<char> stream, const raft::Whole& whole, FrameSeal& seal,
                              PeerMessage* message, size_t* size, std::string* why) {
  std::string_view body;
  const FrameState state = OpenFrame(stream, seal, &body, size, why);
  if (state != FrameState::kReady) return state;
  if (!DecodeMessage(body, whole, message)) {
    *why = "a malformed message of kind " + std::to_string(static_cast<uint8_t>(body.front()));
    return FrameState::kBroken;
  }
  return FrameState::kReady;
}

}  // namespace kvorum::server
