// SPDX-License-Identifier: Apache-2.0
//
// Bytes from a peer. The first byte chooses:
//   0  any bytes as the beginning of a stream: a hello, a frame, or neither;
//   1  any bytes as the body of a frame whose length is right;
//   2  the life of a core among peers that send anything (peer_core.h).
// Decoded messages are encoded again and must mean the same. For a part of a frame, the decoder
// must ask for more.
#include <string>

#include "base/check.h"
#include "server/net/peer_codec.h"
#include "server/net/peer_frame.h"
#include "server/net/peer_proofs.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/peer_core.h"
#include "tests/model/choices.h"

namespace kvorum::fuzz {
namespace {

using server::FrameState;

void CheckFrame(std::string_view stream) {
  std::string_view body;
  size_t size = 0;
  std::string why;
  const FrameState state = server::ReadPlainFrame(stream, &body, &size, &why);
  KV_CHECK((state == FrameState::kBroken) == !why.empty());
  server::PeerMessage message;
  if (state != FrameState::kReady || !DecodeMessage(body, {}, &message)) return;
  KV_CHECK(size > 0 && size <= stream.size());
  std::string bytes;
  EncodeMessage(message, bytes);
  server::PeerMessage again;
  KV_CHECK(DecodeMessage(bytes, {}, &again));
  KV_CHECK(again.index() == message.index() && LinkFor(again) == LinkFor(message));
  std::string twice;
  EncodeMessage(again, twice);
  KV_CHECK(twice == bytes);
  for (const size_t cut : {size_t{0}, size_t{3}, size_t{4}, size / 2, size - 1}) {
    KV_CHECK(server::ReadPlainFrame(stream.substr(0, cut), &body, &size, &why) ==
             FrameState::kNeedMore);
  }
}

void CheckHello(std::string_view stream) {
  server::PeerGreeting greeting;
  std::string why;
  const FrameState state = ReadGreeting(stream, &greeting, &why);
  KV_CHECK((state == FrameState::kBroken) == !why.empty());
  if (state != FrameState::kReady) return;
  KV_CHECK(greeting.size() <= stream.size());
  const std::string secret = "not that of the corpus";
  std::string proved;
  // An HMAC cannot be guessed.
  KV_CHECK(!server::BoundProofs("binding").Check(greeting, {&secret, 1}, &proved));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  model::ByteChoices in(View(data, size));
  switch (in.Below(4)) {
    case 0:
      CheckFrame(in.rest());
      CheckHello(in.rest());
      break;
    case 1:
      CheckFrame(server::PlainFrame(in.rest()));
      break;
    default:
      LiveAmongLiars(in);
  }
  return 0;
}

}  // namespace kvorum::fuzz
