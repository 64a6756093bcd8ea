// SPDX-License-Identifier: Apache-2.0
//
// Recent rates per second, for INFO's instantaneous_ fields. Samples are taken in turns. A time
// without samples was idle, and counts as such.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace kvorum::server {

class Rates {
 public:
  static constexpr Micros kSampleEveryUs = 100'000;
  struct Totals {
    uint64_t commands = 0;
    uint64_t bytes_in = 0;
    uint64_t bytes_out = 0;
  };
  struct PerSecond {
    double commands = 0;
    double bytes_in = 0;
    double bytes_out = 0;
  };

  explicit Rates(Micros start) { samples_.fill({start, {}}); }

  [[nodiscard]] bool Due(Micros now) const { return now - Newest().at >= kSampleEveryUs; }
  void Sample(Micros now, const Totals& totals) {
    newest_ = (newest_ + 1) % samples_.size();
    samples_[newest_] = {now, totals};
  }
  // The average since the oldest sample. On a busy node that is 1.6 seconds old.
  [[nodiscard]] PerSecond At(Micros now, const Totals& totals) const {
    const Taken& oldest = samples_[(newest_ + 1) % samples_.size()];
    const double seconds = static_cast<double>(std::max<Micros>(now - oldest.at, 1)) / 1e6;
    const auto rate = [seconds](uint64_t to, uint64_t from) {
      return static_cast<double>(to - from) / seconds;
    };
    return {rate(totals.commands, oldest.totals.commands),
            rate(totals.bytes_in, oldest.totals.bytes_in),
            rate(totals.bytes_out, oldest.totals.bytes_out)};
  }

 private:
  struct Taken {
    Micros at = 0;
    Totals totals;
  };
  [[nodiscard]] const Taken& Newest() const { return samples_[newest_]; }

  std::array<Taken, 17> samples_{};
  size_t newest_ = 0;
};

}  // namespace kvorum::server
