// SPDX-License-Identifier: Apache-2.0
//
// The messages on a peer link as bytes (grammar: docs/formats/peer.md): frames with one message
// each. A frame's length is checked against the limit before anything is allocated or awaited.
// Inside TLS, a frame is its length and its body. In version 4, the length has a checksum of its
// own, and a tag proves the whole frame. Decoding is safe on any bytes.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/codec.h"
#include "server/net/peer_greeting.h"
#include "server/node/context/peer_message.h"

namespace kvorum::server {

class FrameSeal;

[[nodiscard]] LinkKind LinkFor(const PeerMessage& message);
// For a reply that may return on the connection of its request: the kind of that link.
[[nodiscard]] std::optional<LinkKind> ReturnLinkFor(const PeerMessage& message);

// ---- Inside TLS.
// Appends to `out`. `left_out` is as in raft/codec.h. Returns the frame's size.
size_t EncodePlainFrame(const PeerMessage& message, std::string& out,
                        std::vector<raft::LeftOut>& left_out);
[[nodiscard]] std::string PlainFrame(std::string_view body);
// Sets `size` as soon as the header is complete. `why` says what is wrong with a broken stream.
FrameState ReadPlainFrame(std::string_view stream, std::string_view* body, size_t* size,
                          std::string* why);

// ---- The same three for version 4. `seal` moves on to the next frame when this one is complete.
void EncodeFrame(const PeerMessage& message, FrameSeal& seal, std::string& out);
[[nodiscard]] std::string SealedFrame(std::string_view body, FrameSeal& seal);
// The frame is decrypted where it lies.
FrameState OpenFrame(std::span<char> stream, FrameSeal& seal, std::string_view* body, size_t* size,
                     std::string* why);

}  // namespace kvorum::server
