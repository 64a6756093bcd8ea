// SPDX-License-Identifier: Apache-2.0
//
// The secrets that a peer at an address must prove.
#include "server/config/peer_trust.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/config/config.h"

namespace kvorum::server {
namespace {

using Secrets = std::vector<std::string>;

constexpr const char* kOld = "the old secret of this cluster";
constexpr const char* kNew = "the new secret of this cluster";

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
