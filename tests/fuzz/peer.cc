// SPDX-License-Identifier: Apache-2.0
//
// Bytes from a peer. The first byte chooses:
//   0  any bytes as the beginning of a stream: a hello, a frame, or neither;
//   1  any bytes as the body of a frame whose length, checksum and tag are right;
//   2  the life of a core among peers that send anything (peer_core.h).
// Decoded messages are encoded again and must mean the same. For a part of a frame, the decoder
// must ask for more.
#include <string>

#include "base/check.h"
#include "server/net/peer_handshake.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/peer_core.h"
#include "tests/model/choices.h"
#include "tests/server/sealed_frames.h"

namespace kvorum::fuzz {
namespace {

using server::FrameState;

constexpr server::LinkKey kKey{{7}, true};

void CheckFrame(std::string stream) {
  server::PeerMessage message;
  size_t size = 0;
  std::string why;
  server::FrameSeal first(kKey);
  const FrameState state = DecodeFrame(stream, {}, first, &message, &size, &why);
  KV_CHECK((state == FrameState::kBroken) == !why.empty());
  if (state != FrameState::kReady) return;
  KV_CHECK(size > 0 && size <= stream.size());
  std::string bytes;
  server::FrameSeal out(kKey);
  EncodeFrame(message, out, bytes);
  server::PeerMessage again;
  size_t again_size = 0;
  server::FrameSeal in(kKey);
  std::string opened = bytes;
  KV_CHECK(DecodeFrame(opened, {}, in, &again, &again_size, &why) == FrameState::kReady);
  KV_CHECK(again_size == bytes.size() && again.index() == message.index());
  KV_CHECK(LinkFor(again) == LinkFor(message));
  std::string twice;
  server::FrameSeal second(kKey);
  EncodeFrame(again, second, twice);
  KV_CHECK(twice == bytes);
  for (const size_t cut : {size_t{0}, size_t{7}, size_t{8}, size / 2, size - 1}) {
    if (cut >= size) continue;
    KV_CHECK(DecodeFrame(std::span(stream).first(cut), {}, in, &again, &again_size, &why) ==
             FrameState::kNeedMore);
  }
}

void CheckHello(std::string_view stream) {
  server::ListenerHandshake listener;
  server::Hello hello;
  size_t size = 0;
  std::string why;
  const std::string secret = "not that of the corpus";
  const FrameState state = listener.Read(stream, {&secret, 1}, &hello, &size, &why);
  KV_CHECK((state == FrameState::kBroken) == !why.empty());
  KV_CHECK(!listener.proved());  // an HMAC cannot be guessed
  if (state == FrameState::kReady) KV_CHECK(size > 0 && size <= stream.size());
}

std::string Sealed(std::string_view body) {
  server::FrameSeal seal(kKey);
  return SealedFrame(body, seal);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  model::ByteChoices in(View(data, size));
  switch (in.Below(4)) {
    case 0:
      CheckFrame(std::string(in.rest()));
      CheckHello(in.rest());
      break;
    case 1:
      CheckFrame(Sealed(in.rest()));
      break;
    default:
      LiveAmongLiars(in);
  }
  return 0;
}

}  // namespace kvorum::fuzz
