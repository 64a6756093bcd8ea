// SPDX-License-Identifier: Apache-2.0
//
// A peer message as the body of a frame (grammar: docs/formats/peer.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "raft/codec.h"
#include "server/node/context/peer_message.h"

namespace kvorum::server {

// Appends to `out`. `left_out` and `whole` are as in raft/codec.h.
void EncodeMessage(const PeerMessage& message, std::string& out,
                   std::vector<raft::LeftOut>* left_out = nullptr);
// Safe on any bytes. False: they are no message.
[[nodiscard]] bool DecodeMessage(std::string_view body, const raft::Whole& whole,
                                 PeerMessage* message);

}  // namespace kvorum::server
