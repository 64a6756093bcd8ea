// SPDX-License-Identifier: Apache-2.0
//
// Both ends of a peer link in any modes, and a network that cuts the stream anywhere and may
// change, drop or add bytes. A channel delivers only frames that the other end has sent, and none
// without a common secret. Without damage, all arrive. The first byte may instead choose a TLS
// client that sends the other bytes inside TLS, before or after its proof.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "tests/fuzz/fuzz.h"
#include "tests/model/choices.h"
#include "tests/server/channel_pair.h"

namespace kvorum::fuzz {
namespace {

using server::PeerChannel;
using server::PeerTls;

struct Direction {
  void Carry(size_t most) {
    const std::string_view output = from.channel.Output().substr(0, most);
    on_the_way += output;
    from.channel.Sent(output.size());
  }
  void Deliver(size_t most) {
    to.Receive(std::string_view(on_the_way).substr(0, most));
    on_the_way.erase(0, most);
  }

  server::ChannelEnd& from;
  server::ChannelEnd& to;
  std::string on_the_way{};
  std::vector<std::string> sent{};
};
using Directions = std::array<Direction, 2>;

PeerChannel::Options DrawOptions(model::ByteChoices& in) {
  PeerChannel::Options options = server::PairOptions(static_cast<PeerTls>(in.Below(2)));
  if (in.Below(8) == 7) options.secrets = {"another secret"};
  options.records_per_key = 1 + in.Below(8);
  return options;
}

void Settle(server::ChannelPair& link, Directions& both) {
  link.listener.channel.AnnounceTls();
  for (Direction& direction : both) direction.Deliver(SIZE_MAX);
  link.Settle();
}

void Damage(model::ByteChoices& in, std::string& bytes) {
  const size_t at = in.Below(bytes.size() + 1);
  if (at < bytes.size() && in.Below(2) == 0) {
    bytes[at] = static_cast<char>(bytes[at] ^ (1 << in.Below(8)));
    return;
  }
  const size_t dropped = in.Below(4);
  bytes.replace(at, dropped, in.Take(in.Below(64)));
}

void RunLink(model::ByteChoices& in, bool is_hostile) {
  const PeerChannel::Options dials = DrawOptions(in);
  const PeerChannel::Options listens = DrawOptions(in);
  server::ChannelPair link(dials, listens);
  Directions both{{{link.dialler, link.listener}, {link.listener, link.dialler}}};
  while (!in.empty()) {
    Direction& direction = both[in.Below(2)];
    const size_t size = (size_t{1} << in.Below(17)) + in.Below(8);
    const uint64_t step = in.Below(is_hostile ? 6 : 5);
    if (step == 0 && direction.from.channel.verdict() == server::LinkVerdict::kWelcome)
      direction.from.channel.SendBody(direction.sent.emplace_back(size, in.Byte()));
    if (step == 1) direction.Carry(size);
    if (step == 2) direction.Deliver(size);
    if (step == 3) Settle(link, both);
    if (step == 4 && size < 64) (void)direction.from.channel.RequestRenewal();
    if (step == 5) Damage(in, direction.on_the_way);
  }
  Settle(link, both);
  const bool may_open = dials.secrets == listens.secrets;
  for (const Direction& direction : both) {
    const auto& [channel, options, verdict, arrived] = direction.to;
    KV_CHECK(std::ranges::mismatch(arrived, direction.sent).in1 == arrived.end());
    if (channel.verdict() == server::LinkVerdict::kWelcome) KV_CHECK(may_open);
    if (!is_hostile) KV_CHECK(channel.is_open() == may_open && arrived == direction.sent);
  }
}

void RunImpostor(model::ByteChoices& in) {
  server::Impostor client(server::PeerSession::Role::kDialler);
  const bool has_secret = in.Below(2) == 0;
  std::string bytes = has_secret ? client.Greeting() : client.Greeting("a guess");
  if (!has_secret) Damage(in, bytes);
  bytes += in.rest();
  client.Say(std::string_view(bytes).substr(0, server::TlsSession::kRecordBytes));
  KV_CHECK(client.victim.channel.is_proved() == has_secret);
  KV_CHECK(has_secret || client.victim.bodies.empty());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  model::ByteChoices in(View(data, size));
  const uint64_t kind = in.Below(3);
  kind == 2 ? RunImpostor(in) : RunLink(in, /*is_hostile=*/kind == 1);
  return 0;
}

}  // namespace kvorum::fuzz
