// SPDX-License-Identifier: Apache-2.0
//
// Which nodes may join: proofs, two secrets at a time, and an attacker in between.
#include "server/net/peer_handshake.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/config/config.h"
#include "server/config/peer_trust.h"

namespace kvorum::server {
namespace {

using Secrets = std::vector<std::string>;

const std::string kOld = "the old secret of this cluster";
const std::string kNew = "the new secret of this cluster";

Hello HelloOf(LinkKind kind) {
  return {.kind = kind, .cluster_id = 7, .from = NodeId(1), .to = NodeId(2), .incarnation = 5};
}

struct Ends {
  Ends(const Secrets& of_dialler, const Secrets& of_listener,
       Encryption encryption = Encryption::kOffered)
      : dialler(of_dialler, encryption), secrets(of_listener) {}

  // The dialler's verdict on the answer.
  LinkVerdict Shake(LinkVerdict verdict = LinkVerdict::kWelcome) {
    std::string why;
    greeting = dialler.Greet(listener.challenge(), HelloOf(LinkKind::kBulk), &why);
    EXPECT_EQ(why, "");
    size_t size = 0;
    EXPECT_EQ(listener.Read(greeting, secrets, &hello, &size, &why), FrameState::kReady) << why;
    EXPECT_EQ(size, greeting.size());
    return dialler.Read(listener.Answer(listener.proved() ? verdict : LinkVerdict::kStranger));
  }

  DiallerHandshake dialler;
  ListenerHandshake listener;
  Secrets secrets;
  std::string greeting;
  Hello hello;
};

TEST(PeerHandshake, WhoeverKnowsTheSecretIsWelcomeAndGetsTheSameKey) {
  Ends ends({kOld}, {kOld});
  EXPECT_EQ(ends.Shake(), LinkVerdict::kWelcome);
  EXPECT_EQ(ends.dialler.keys().forth, ends.listener.keys().forth);
  EXPECT_EQ(ends.hello.from, NodeId(1));
  Ends others({kOld}, {kOld});
  EXPECT_EQ(others.Shake(), LinkVerdict::kWelcome);
  EXPECT_NE(ends.dialler.keys().forth, others.dialler.keys().forth) << "each link has its own";
}

TEST(PeerHandshake, WhoeverDoesNotIsAStrangerToBoth) {
  for (const Secrets& secrets : {Secrets{kNew}, Secrets{""}, Secrets{kNew, ""}}) {
    Ends ends(secrets, {kOld});
    EXPECT_EQ(ends.Shake(), LinkVerdict::kStranger);
    EXPECT_FALSE(ends.listener.proved());
  }
}

TEST(PeerHandshake, ASecretIsChangedNodeByNode) {
  // First all nodes have the old secret. Then each in turn gets both, the new one first. Then each
  // gets the new one alone.
  const Secrets steps[] = {{kOld}, {kNew, kOld}, {kNew}};
  for (int step = 0; step < 2; ++step) {
    EXPECT_EQ(Ends(steps[step], steps[step + 1]).Shake(), LinkVerdict::kWelcome);
    EXPECT_EQ(Ends(steps[step + 1], steps[step]).Shake(), LinkVerdict::kWelcome);
  }
  EXPECT_EQ(Ends(steps[0], steps[2]).Shake(), LinkVerdict::kStranger);
}

TEST(PeerHandshake, EncryptionThatIsDemandedWorksWithEverySecret) {
  for (const std::string& known : {kNew, kOld, std::string()}) {
    Ends ends({kNew, kOld, ""}, {known}, Encryption::kDemanded);
    ASSERT_EQ(ends.Shake(), LinkVerdict::kWelcome);
    EXPECT_TRUE(ends.dialler.keys().forth.encrypts);
    EXPECT_EQ(ends.dialler.keys().forth, ends.listener.keys().forth);
    EXPECT_EQ(ends.dialler.keys().back, ends.listener.keys().back);
    EXPECT_NE(ends.dialler.keys().back, ends.dialler.keys().forth);
  }
}

TEST(PeerHandshake, AnOfferOfEncryptionHasRoomForTheFirstSecret) {
  for (const std::string& known : {kNew, kOld}) {
    Ends ends({kNew, kOld}, {known});
    ASSERT_EQ(ends.Shake(), LinkVerdict::kWelcome);
    EXPECT_EQ(ends.dialler.keys().forth, ends.listener.keys().forth);
    EXPECT_EQ(ends.dialler.keys().forth.encrypts, known == kNew);
  }
}

// "You were removed" makes a node leave the cluster, so only a member may say it.
TEST(PeerHandshake, AVerdictIsBelievedWithItsProofOnly) {
  Ends ends({kOld}, {kOld});
  EXPECT_EQ(ends.Shake(LinkVerdict::kYouWereRemoved), LinkVerdict::kYouWereRemoved);
  std::string forged = ends.listener.Answer(LinkVerdict::kWelcome);
  forged[0] = static_cast<char>(LinkVerdict::kYouWereRemoved);
  EXPECT_EQ(ends.dialler.Read(forged), LinkVerdict::kStranger);
  EXPECT_EQ(ends.dialler.Read("R" + std::string(32, '\0')), LinkVerdict::kStranger);
}

TEST(PeerHandshake, NothingThatWasSaidOnOneLinkIsGoodForAnother) {
  Ends ends({kOld}, {kOld});
  EXPECT_EQ(ends.Shake(), LinkVerdict::kWelcome);
  Hello hello;
  size_t size = 0;
  std::string why;
  ListenerHandshake later;
  EXPECT_EQ(later.Read(ends.greeting, ends.secrets, &hello, &size, &why), FrameState::kReady);
  EXPECT_FALSE(later.proved()) << "a greeting that was overheard";
  // An attacker in between turns a bulk link into a control link, or changes an id.
  for (size_t at = 8; at < ends.greeting.size(); ++at) {
    std::string changed = ends.greeting;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    ListenerHandshake listener;
    Ends again({kOld}, {kOld});
    if (listener.Read(changed, ends.secrets, &hello, &size, &why) == FrameState::kReady) {
      EXPECT_FALSE(listener.proved()) << at;
    }
  }
}

TEST(PeerHandshake, AHelloMayComeInPieces) {
  Ends ends({kOld}, {kOld});
  std::string why;
  const std::string greeting =
      ends.dialler.Greet(ends.listener.challenge(), HelloOf(LinkKind::kControl), &why);
  size_t size = 0;
  for (size_t cut = 0; cut < greeting.size(); ++cut) {
    EXPECT_EQ(ends.listener.Read(std::string_view(greeting).substr(0, cut), ends.secrets,
                                 &ends.hello, &size, &why),
              FrameState::kNeedMore);
  }
  EXPECT_EQ(ends.listener.Read(greeting, ends.secrets, &ends.hello, &size, &why),
            FrameState::kReady);
  EXPECT_TRUE(ends.listener.proved());
}

Secrets For(const Config& config, const char* address) {
  return SecretsFor(config, boost::asio::ip::make_address(address));
}

TEST(PeerTrust, WithoutASecretLoopbackAloneIsBelieved) {
  Config config;
  EXPECT_EQ(For(config, "127.0.0.1"), Secrets{""});
  EXPECT_EQ(For(config, "::1"), Secrets{""});
  EXPECT_EQ(For(config, "::ffff:127.0.0.1"), Secrets{""});
  EXPECT_EQ(For(config, "10.1.2.3"), Secrets{});
  config.cluster_trust = {"10.1.0.0/16", "fd00::/8", "10.9.9.9"};
  EXPECT_EQ(For(config, "10.1.2.3"), Secrets{""});
  EXPECT_EQ(For(config, "::ffff:10.1.2.3"), Secrets{""});
  EXPECT_EQ(For(config, "10.9.9.9"), Secrets{""});
  EXPECT_EQ(For(config, "10.9.9.8"), Secrets{});
  EXPECT_EQ(For(config, "fd00::5"), Secrets{""});
  EXPECT_EQ(For(config, "fe00::5"), Secrets{});
}

TEST(PeerTrust, WithASecretEverybodyHasToKnowIt) {
  Config config;
  config.cluster_secrets = {kNew, kOld};
  const Secrets both{kNew, kOld};
  EXPECT_EQ(For(config, "127.0.0.1"), both);
  EXPECT_EQ(For(config, "10.1.2.3"), both);
  config.cluster_trust = {"10.1.0.0/16"};
  EXPECT_EQ(For(config, "127.0.0.1"), both);
  EXPECT_EQ(For(config, "10.1.2.3"), (Secrets{kNew, kOld, ""}));
}

}  // namespace
}  // namespace kvorum::server
