// SPDX-License-Identifier: Apache-2.0
//
// The messages on a peer link as bytes (grammar: docs/formats/peer.md): frames with one message
// each, behind the handshake (server/net/peer_handshake.h). The length of a frame has a checksum of
// its own and is checked against the limit before anything is allocated or awaited. A tag proves
// the whole frame. Decoding is safe on any bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <span>
#include "raft/codec.h"
#include "server/net/peer_handshake.h"
#include "server/net/peer_seal.h"
#include "server/node/context/peer_message.h"

namespace kvorum::server {

// Appends to `out`. `left_out` is as in raft/codec.h. An encrypted frame leaves nothing out.
void EncodeFrame(const PeerMessage& message, FrameSeal& seal, std::string& out,
                 std::vector<raft::LeftOut>* left_out = nullptr);
[[nodiscard]] LinkKind LinkFor(const PeerMessage& message);
// For a reply that may return on the connection of its request: the kind of that link.
[[nodiscard]] std::optional<LinkKind> ReturnLinkFor(const PeerMessage& message);

// Sets `size` to the bytes used if a frame is ready. `why` says what is wrong with a broken stream.
// `whole`: the allocation with the stream, or none. `seal` moves on to the next frame when this one
// is complete. The frame is decrypted where it lies.
FrameState DecodeFrame(std::span<char> stream, const raft::Whole& whole, FrameSeal& seal,
                       PeerMessage* message, size_t* size, std::string* why);

// The same two for a body of any bytes.
[[nodiscard]] std::string SealedFrame(std::string_view body, FrameSeal& seal);
FrameState OpenFrame(std::span<char> stream, FrameSeal& seal, std::string_view* body, size_t* size,
                     std::string* why);

// The size of the frame that begins here. 0: its header is incomplete, or DecodeFrame would refuse
// it.
[[nodiscard]] size_t FrameBytes(std::string_view stream);

}  // namespace kvorum::server
