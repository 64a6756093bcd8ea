// SPDX-License-Identifier: Apache-2.0
//
// Peer links in memory: the start of TLS, certificates, and attacks on the handshake.
#include "server/net/peer_channel.h"

#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <string>
#include <vector>

#include "base/coding.h"
#include "server/config/limits.h"
#include "server/net/peer_frame.h"
#include "tests/server/channel_pair.h"

namespace kvorum::server {
namespace {

using Bodies = std::vector<std::string>;

constexpr PeerTls kAllModes[] = {PeerTls::kRequire, PeerTls::kVerify};

PeerChannel::Options InMode(PeerTls mode, Bodies secrets = {kPairSecret}) {
  PeerChannel::Options options = PairOptions(mode);
  options.secrets = std::move(secrets);
  return options;
}

void ExpectFault(const ChannelEnd& end, std::string_view part) {
  EXPECT_FALSE(end.channel.is_open());
  EXPECT_NE(end.channel.fault().find(part), std::string::npos) << end.channel.fault();
}

void ExpectFramesPass(ChannelPair& link, size_t piece = SIZE_MAX) {
  link.dialler.channel.SendBody("request");
  link.listener.channel.SendBody("reply");
  link.Settle(piece);
  EXPECT_EQ(std::exchange(link.listener.bodies, {}), Bodies{"request"});
  EXPECT_EQ(std::exchange(link.dialler.bodies, {}), Bodies{"reply"});
}

TEST(PeerChannel, EachPairOfModesLinksByteByByte) {
  for (const auto dials : kAllModes) {
    for (const auto listens : kAllModes) {
      for (uint8_t kind = 1; kind <= 5; ++kind) {
        ChannelPair link(InMode(dials), InMode(listens), LinkKind{kind});
        ASSERT_TRUE(link.Connect(1));
        EXPECT_EQ(link.listener.channel.hello().kind, LinkKind{kind});
        ExpectFramesPass(link, 1);
      }
    }
  }
}

TEST(PeerChannel, ALinkNeedsACommonSecret) {
  const std::tuple<Bodies, Bodies, std::optional<std::string>> cases[] = {
      {{""}, {""}, ""},
      {{"new", "old"}, {"old"}, "old"},
      {{"old"}, {"new", "old"}, "old"},
      {{"old", "new", ""}, {"new", "old", ""}, "new"},
      {{"new"}, {"old"}, std::nullopt},
      {{""}, {"old"}, std::nullopt},
      {{"old"}, {""}, std::nullopt}};
  for (const auto dials : kAllModes) {
    for (const auto listens : kAllModes) {
      for (const auto& [offered, known, proved] : cases) {
        ChannelPair link(InMode(dials, offered), InMode(listens, known));
        EXPECT_EQ(link.Connect(), proved.has_value());
        EXPECT_EQ(link.listener.channel.protection().secret, proved.value_or(""));
        EXPECT_EQ(link.dialler.channel.verdict(),
                  proved ? LinkVerdict::kWelcome : LinkVerdict::kStranger);
      }
    }
  }
}

TEST(PeerChannel, TheDiallerLearnsWhyItIsRefused) {
  for (const LinkVerdict verdict : {LinkVerdict::kRefused, LinkVerdict::kYouWereRemoved}) {
    ChannelPair link(PairOptions(), PairOptions());
    link.listener.verdict = verdict;
    EXPECT_FALSE(link.Connect());
    EXPECT_EQ(link.dialler.channel.verdict(), verdict);
  }
}

TEST(PeerChannel, TheAnnouncementMayCrossASlowClientHello) {
  ChannelPair link(PairOptions(PeerTls::kRequire), PairOptions(PeerTls::kRequire));
  EXPECT_EQ(link.listener.channel.Output(), "");
  link.listener.channel.AnnounceTls();
  EXPECT_EQ(link.listener.channel.Output(), "KVRM\5" + std::string(33, '\0'));
  EXPECT_TRUE(link.Connect());
}

std::string ChallengeOfVersion4(char last) { return "KVRM\4" + std::string(32, '\0') + last; }

TEST(PeerChannel, TheDiallerSkipsAChallengeThatOffersTls) {
  ChannelPair link(PairOptions(), PairOptions());
  link.dialler.ReceiveInPieces(ChallengeOfVersion4('\x80'), 1);
  ASSERT_TRUE(link.Connect());
  ExpectFramesPass(link);
}

TEST(PeerChannel, AListenerWithoutTlsGetsNoProof) {
  const std::pair<std::string, std::string> cases[] = {
      {ChallengeOfVersion4('\x7f'), "upgrade it to 0.8.0 first"},
      {"KVRM\6" + std::string(33, '\0'), "protocol version 6, this node speaks 5"},
      {std::string(38, 'K'), "wrong magic number"}};
  for (const auto& [bytes, fault] : cases) {
    ChannelPair link(PairOptions(), PairOptions());
    link.dialler.channel.TakeOutput();
    link.dialler.Receive(bytes);
    ExpectFault(link.dialler, fault);
    EXPECT_EQ(link.dialler.channel.Output(), "");
  }
}

TEST(PeerChannel, OnlyVerifyRefusesACertificateAndAtBothEnds) {
  for (const PeerContexts::Shared& untrusted :
       {PeerContexts::SelfSigned(), ContextsFrom(CreateCa().value()).value()}) {
    const PeerChannel::Options other{{kPairSecret}, PeerTls::kRequire, untrusted};
    for (const bool dials : {false, true}) {
      for (const PeerTls mode : {PeerTls::kRequire, PeerTls::kVerify}) {
        ChannelPair link(dials ? PairOptions(mode) : other, dials ? other : PairOptions(mode));
        EXPECT_EQ(link.Connect(), mode == PeerTls::kRequire);
        const ChannelEnd& checker = dials ? link.dialler : link.listener;
        EXPECT_EQ(checker.channel.protection().ca, "");
        if (mode == PeerTls::kRequire) continue;
        ExpectFault(checker, "certificate verify failed");
        ExpectFault(dials ? link.listener : link.dialler, "CONFIG SET peer-tls require");
      }
    }
  }
}

TEST(PeerChannel, ValidCertificatesAreNotedWithoutVerify) {
  ChannelPair link(PairOptions(), PairOptions());
  ASSERT_TRUE(link.Connect());
  EXPECT_TRUE(PairOptions().contexts->cas.contains(link.dialler.channel.protection().ca));
  EXPECT_TRUE(PairOptions().contexts->cas.contains(link.listener.channel.protection().ca));
}

TEST(PeerChannel, VerifyNeedsAnOwnCertificateThatPeersWouldAccept) {
  EXPECT_TRUE(ContextsFrom(ClusterCa(), true).ok());
  EXPECT_FALSE(ContextsFrom(CreateCa().value(), true).ok());
  EXPECT_FALSE(ContextsFrom(ClusterCa(), true, {}).ok());
  EXPECT_TRUE(ContextsFrom(ClusterCa(), false, {}).ok());
}

TEST(PeerChannel, ARelayWithTwoTlsConnectionsFails) {
  Impostor front(PeerSession::Role::kListener);
  Impostor back(PeerSession::Role::kDialler);
  back.Say(front.Hear());
  const std::string answer = back.Hear();
  EXPECT_EQ(answer, "S" + std::string(32, '\0'));
  front.Say(answer);
  ExpectFault(front.victim, "refused");
  ExpectFault(back.victim, "refused");
}

TEST(PeerChannel, ProofsAreValidOnlyOnTheirConnectionAndInTheirDirection) {
  Impostor member(PeerSession::Role::kDialler);
  member.Say(member.Greeting());
  ASSERT_TRUE(member.victim.channel.is_open());
  const std::string welcome = member.Hear();

  Impostor replay(PeerSession::Role::kDialler);
  replay.Say(member.Greeting());
  ExpectFault(replay.victim, "refused");
  for (const bool reflects : {false, true}) {
    Impostor listener(PeerSession::Role::kListener);
    const std::string greeting = listener.Hear();
    listener.Say(reflects ? "W" + greeting.substr(greeting.size() - 32) : welcome);
    ExpectFault(listener.victim, "refused");
    EXPECT_EQ(listener.victim.channel.verdict(), LinkVerdict::kStranger);
  }
}

TEST(PeerChannel, AValidCertificateWithoutTheSecretDeliversNoFrame) {
  const std::string frame = PlainFrame(std::string(100, 'x'));
  for (const auto role : {PeerSession::Role::kDialler, PeerSession::Role::kListener}) {
    for (const bool greets : {false, true}) {
      Impostor impostor(role);
      impostor.Say((greets ? impostor.Greeting("a guess") : "") + frame);
      impostor.Say(frame);
      EXPECT_NE(impostor.victim.channel.fault(), "");
      EXPECT_EQ(impostor.victim.bodies, Bodies());
    }
  }
}

TEST(PeerChannel, TheLengthOfAFrameIsCheckedAtOnce) {
  for (const size_t length : {size_t{0}, kMaxFrameBytes + 1}) {
    Impostor member(PeerSession::Role::kDialler);
    std::string bytes = member.Greeting();
    PutU32(bytes, static_cast<uint32_t>(length));
    member.Say(bytes);
    ExpectFault(member.victim, "a frame of " + std::to_string(length));
  }
}

TEST(PeerChannel, OtherTlsClientsAreRefused) {
  const std::tuple<std::string, std::string, std::string> cases[] = {
      {"TLSv1.2", "\15kvorum-peer/5", "unsupported protocol"},
      {"TLSv1.3", "\2h2", "no application protocol"},
      {"TLSv1.3", "", "wrong ALPN"}};
  for (const auto& [version, alpn, fault] : cases) {
    TlsSession client(
        TlsContext::ForServer({.auth_clients = ClientAuth::kNo, .protocols = version}, {}).value());
    SSL_set_connect_state(client.ssl());
    SSL_set_alpn_protos(client.ssl(), reinterpret_cast<const unsigned char*>(alpn.data()),
                        static_cast<unsigned>(alpn.size()));
    ChannelEnd listener{PeerChannel(PairOptions(PeerTls::kRequire))};
    for (int flight = 0; flight < 2; ++flight) {
      const std::string received = listener.channel.TakeOutput();
      std::string_view in = received;
      std::string out;
      client.Handshake(in, out);
      listener.Receive(out);
    }
    ExpectFault(listener, fault);
  }
}

TEST(PeerChannel, OtherProtocolsGetTheMagicNumberAndNothingElse) {
  for (const auto mode : kAllModes) {
    ChannelEnd listener{PeerChannel(InMode(mode))};
    listener.Receive("GET / HTTP/1.1\r\n\r\n");
    ExpectFault(listener, "does not speak TLS");
    EXPECT_TRUE(listener.channel.Output().starts_with("KVRM"));
    EXPECT_EQ(listener.channel.Output().size(), 38U);
  }
}

TEST(PeerChannel, AStrangerCannotSendMoreThan64KiB) {
  using namespace std::string_literals;
  ChannelEnd listener{PeerChannel(PairOptions())};
  // The beginning of a ClientHello of 128 KiB, and then records of 16 KiB.
  listener.Receive("\x16\3\1\0\4\1\2\0\0"s);
  for (int records = 0; records < 4; ++records) {
    EXPECT_EQ(listener.channel.fault(), "");
    listener.Receive("\x16\3\1\x40\0"s + std::string(16 << 10, 'x'));
  }
  ExpectFault(listener, "too many bytes");
}

TEST(PeerChannel, ARenewalProvesTheNewSecretAndLosesNoFrame) {
  for (const int askers : {1, 2, 3}) {
    ChannelPair link(PairOptions(), PairOptions());
    ASSERT_TRUE(link.Connect());
    const std::array ends = {&link.dialler, &link.listener};
    Bodies sent;
    for (int step = 0; step < 8; ++step) {
      sent.emplace_back(30'000, 'a' + step);
      for (int i = 0; i < 2; ++i) {
        ends[i]->options.secrets = {"new"};
        ends[i]->channel.SendBody(sent.back());
        const bool asks = step == 1 && (askers >> i & 1) != 0;
        EXPECT_TRUE(!asks || ends[i]->channel.RequestRenewal());
      }
      ends[step % 2]->ReceiveInPieces(ends[1 - step % 2]->channel.TakeOutput(), 1000);
    }
    link.Settle();
    for (const ChannelEnd* const end : ends) {
      EXPECT_TRUE(end->bodies == sent) << end->channel.fault();
      EXPECT_EQ(end->channel.protection().secret, "new");
    }
  }
}

TEST(PeerChannel, ARenewalEncryptsABacklogOnlyAsTheSocketTakesIt) {
  for (const bool dials : {false, true}) {
    ChannelPair link(PairOptions(), PairOptions());
    ASSERT_TRUE(link.Connect());
    ChannelEnd& busy = dials ? link.dialler : link.listener;
    ChannelEnd& other = dials ? link.listener : link.dialler;
    const Bodies sent = {std::string(4 << 20, 'a'), "after"};
    busy.channel.SendBody(sent[0]);
    ASSERT_TRUE(other.channel.RequestRenewal());
    busy.Receive(other.channel.TakeOutput());
    busy.channel.SendBody(sent[1]);
    EXPECT_LT(busy.channel.Output().size(), 300U << 10);
    EXPECT_TRUE(link.Connect());
    EXPECT_TRUE(other.bodies == sent);
  }
}

TEST(PeerChannel, NothingMayFollowARenewalMarkBeforeItsAnswer) {
  ChannelPair link(PairOptions(), PairOptions());
  ASSERT_TRUE(link.Connect() && link.dialler.channel.RequestRenewal());
  link.listener.Receive(link.dialler.channel.TakeOutput() + "\x16");
  ExpectFault(link.listener, "too many bytes");
}

TEST(PeerChannel, ARenewalEndsALinkThatHasOnlyTheOldCredentials) {
  const PeerChannel::Options old{{kPairSecret}, PeerTls::kRequire, PeerContexts::SelfSigned()};
  for (const auto& now : {InMode(PeerTls::kRequire, {"new"}), InMode(PeerTls::kVerify)}) {
    for (const bool dials : {false, true}) {
      ChannelPair link(old, old);
      ASSERT_TRUE(link.Connect());
      ChannelEnd& changed = dials ? link.dialler : link.listener;
      changed.options = now;
      ASSERT_TRUE(changed.channel.RequestRenewal());
      changed.channel.SendBody("private");
      EXPECT_FALSE(link.Connect());
      EXPECT_EQ((dials ? link.listener : link.dialler).bodies, Bodies());
    }
  }
}

TEST(PeerChannel, AnotherMembersLinkCannotTakeOverARenewal) {
  ChannelPair link(PairOptions(), PairOptions());
  ASSERT_TRUE(link.Connect() && link.dialler.channel.RequestRenewal());
  link.listener.Receive(link.dialler.channel.TakeOutput());
  link.listener.channel.TakeOutput();
  ChannelEnd other{PeerChannel(PairOptions(PeerTls::kRequire), PairHello())};
  for (int flight = 0; flight < 2; ++flight) {
    other.Receive(link.listener.channel.TakeOutput());
    link.listener.Receive(other.channel.TakeOutput());
  }
  ExpectFault(link.listener, "refused");
}

// The heartbeat thread never reads, so its link must get nothing after the verdict.
TEST(PeerChannel, KeysAreUpdatedWithoutAnAnswer) {
  constexpr size_t kRecordBytes = 22 + 4 + 1;
  PeerChannel::Options options = PairOptions();
  options.records_per_key = 3;
  ChannelPair link(options, PairOptions());
  ASSERT_TRUE(link.Connect());
  int updates = 0;
  for (int i = 0; i < 300; ++i) {
    link.dialler.channel.SendBody("x");
    const std::string bytes = link.dialler.channel.TakeOutput();
    updates += bytes.size() > kRecordBytes ? 1 : 0;
    link.listener.Receive(bytes);
  }
  EXPECT_EQ(updates, 100);
  EXPECT_EQ(link.listener.bodies, Bodies(300, "x"));
  link.listener.channel.SendBody("y");
  EXPECT_EQ(link.listener.channel.TakeOutput().size(), kRecordBytes);
}

TEST(PeerChannel, SmallFramesShareARecordAndLargeOnesAreEncryptedInSteps) {
  ChannelPair link(PairOptions(), PairOptions());
  ASSERT_TRUE(link.Connect());
  PeerChannel& channel = link.dialler.channel;
  for (int i = 0; i < 100; ++i) channel.SendBody("x");
  EXPECT_EQ(channel.TakeOutput().size(), 22 + 100 * 5U);
  channel.SendBody(std::string(1 << 20, 'x'));
  EXPECT_EQ(channel.Output().size(), 16 * (TlsSession::kRecordBytes + 22));
  EXPECT_EQ(channel.queued(), 4 + (1U << 20) + 16 * 22);
}

TEST(PeerChannel, AFlippedBitEndsTheLinkOrLeavesItsRecordIncomplete) {
  for (size_t at = 0; at < 27; ++at) {
    ChannelPair link(PairOptions(), PairOptions());
    ASSERT_TRUE(link.Connect());
    const PeerChannel& listener = link.listener.channel;
    EXPECT_EQ(listener.partial_record(), 0U);
    link.dialler.channel.SendBody("x");
    std::string record = link.dialler.channel.TakeOutput();
    record.at(at) ^= 0x20;
    link.listener.Receive(record);
    const uint64_t partial = listener.partial_record();
    link.dialler.channel.SendBody("y");
    link.Settle();
    EXPECT_EQ(link.listener.bodies, Bodies());
    EXPECT_TRUE(!listener.is_open() || (partial != 0 && listener.partial_record() == partial))
        << at;
  }
}

}  // namespace
}  // namespace kvorum::server
