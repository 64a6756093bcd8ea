// SPDX-License-Identifier: Apache-2.0
#include "server/net/local_networks.h"

#include <gtest/gtest.h>

#include <sstream>

namespace kvorum::server {
namespace {

TEST(LocalNetworks, OnlyANeighbourHasCertainlyUsedNoPortMapping) {
  std::istringstream routes(
      "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
      "eth0\t00000000\t010011AC\t0003\t0\t0\t0\t00000000\t0\t0\t0\n"
      "eth0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0\n");
  const LocalNetworks networks(routes, /*is_container=*/true);
  EXPECT_TRUE(networks.IsDirect("172.17.5.3", "172.17.0.2"));
  EXPECT_TRUE(networks.IsDirect("fd00::3", "fd00::2"));
  for (const char* const remote : {"172.17.0.1", "172.17.0.2", "192.168.65.1"})
    EXPECT_FALSE(networks.IsDirect(remote, "172.17.0.2")) << remote;
  std::istringstream again(routes.str());
  EXPECT_TRUE(LocalNetworks(again, /*is_container=*/false).IsDirect("10.0.0.1", "172.17.0.2"));
}

}  // namespace
}  // namespace kvorum::server
