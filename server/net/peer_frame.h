// SPDX-License-Identifier: Apache-2.0
//
// The messages on a peer link as bytes (grammar: docs/formats/peer.md): frames with one message
// each. A frame's length is checked against the limit before anything is allocated or awaited.
// A frame is its length and its body. Decoding is safe on any bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/codec.h"
#include "server/net/peer_greeting.h"
#include "server/node/context/peer_message.h"

namespace kvorum::server {

[[nodiscard]] LinkKind LinkFor(const PeerMessage& message);
// For a reply that may return on the connection of its request: the kind of that link.
[[nodiscard]] std::optional<LinkKind> ReturnLinkFor(const PeerMessage& message);

// Appends to `out`. `left_out` is as in raft/codec.h. Returns the frame's size.
size_t EncodePlainFrame(const PeerMessage& message, std::string& out,
                        std::vector<raft::LeftOut>& left_out);
[[nodiscard]] std::string PlainFrame(std::string_view body);
// Sets `size` as soon as the header is complete. `why` says what is wrong with a broken stream.
FrameState ReadPlainFrame(std::string_view stream, std::string_view* body, size_t* size,
                          std::string* why);

}  // namespace kvorum::server
