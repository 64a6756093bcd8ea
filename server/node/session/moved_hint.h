// SPDX-License-Identifier: Apache-2.0
//
// Tells the operator about proxy-port when clients keep getting MOVED. A cluster client gets one
// burst of them after a failover. A standalone client gets them again and again.
#pragma once

#include <algorithm>
#include <bit>
#include <utility>

#include "server/node/context/surroundings.h"
#include "server/node/session/statistics.h"

namespace kvorum::server {

// The node's thread.
class MovedHint {
 public:
  MovedHint(Surroundings& around, const NodeCounters& count)
      : around_(around),
        moved_(count.errors[std::ranges::find(kErrorCodes, "MOVED") - kErrorCodes]) {}

  // Call it often.
  void Look() {
    constexpr Micros kCountMovedEveryUs = 1'000'000;
    constexpr Micros kRepeatAfterUs = 3'600'000'000;
    constexpr int kLooksWithMoved = 3;
    const Config& config = around_.config();
    const Micros now = around_.now().boot_us;
    if (config.proxy_port != 0 || config.tls_proxy_port != 0 || now < look_at_) return;
    look_at_ = now + kCountMovedEveryUs;
    looks_ = looks_ << 1 | (std::exchange(seen_, moved_.Get()) != moved_.Get() ? 1 : 0);
    if (std::popcount(looks_) < kLooksWithMoved) return;
    looks_ = 0;
    look_at_ = now + kRepeatAfterUs;
    around_.host().Log(
        Host::Level::kNotice,
        std::string("clients keep getting MOVED. If they are not cluster clients, set ") +
            (config.port == 0 ? "tls-proxy-port" : "proxy-port") +
            " on every node, and connect them to that port");
  }

 private:
  Surroundings& around_;
  const Counter& moved_;
  uint64_t seen_ = 0;
  uint64_t looks_ = 0;  // a bit for each of the last 64: whether it found a new MOVED
  Micros look_at_ = 0;
};

}  // namespace kvorum::server
