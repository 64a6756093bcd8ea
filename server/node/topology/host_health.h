// SPDX-License-Identifier: Apache-2.0
//
// Whether this node is a good relay host: it has applied a read index that it asked for within the
// last second. So it hears its leader, the leader hears it, and it does not lag.
#pragma once

#include <optional>
#include <variant>

#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class HostHealth {
 public:
  explicit HostHealth(Surroundings& around) : around_(around) {}

  // Call it once a turn, while there are other shards.
  void Probe() {
    const Micros now = around_.now().boot_us;
    if (!around_.machine().meets_minimum()) return;
    if (ticket_ != 0 || (fresh_at_ && now - *fresh_at_ < kProbeEveryUs)) return;
    asked_at_ = now;
    const replica::ReadStart start = around_.member().StartRead();
    if (const auto* later = std::get_if<replica::ReadLater>(&start)) ticket_ = later->ticket;
    if (std::holds_alternative<replica::ReadNow>(start)) fresh_at_ = now;
  }
  void ReadsReady(replica::ReadTicket up_to) {
    if (ticket_ == 0 || ticket_ > up_to) return;
    ticket_ = 0;
    fresh_at_ = asked_at_;
  }
  void ReadsLost() { ticket_ = 0; }

  [[nodiscard]] bool has_caught_up() const { return fresh_at_.has_value(); }
  // Whether this node has had the newest state at some moment after that time.
  [[nodiscard]] bool WasFreshAfter(Micros time) const { return fresh_at_ > time; }
  [[nodiscard]] bool IsHealthy() const {
    return fresh_at_ && around_.now().boot_us - *fresh_at_ < kHealthyForUs;
  }

 private:
  static constexpr Micros kProbeEveryUs = 200'000;
  static constexpr Micros kHealthyForUs = 1'000'000;

  Surroundings& around_;
  replica::ReadTicket ticket_ = 0;  // 0: no probe is under way
  Micros asked_at_ = 0;
  std::optional<Micros> fresh_at_;
};

}  // namespace kvorum::server
