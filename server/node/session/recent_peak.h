// SPDX-License-Identifier: Apache-2.0
//
// The largest size of the last five to ten seconds.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/time.h"

namespace kvorum::server {

class RecentPeak {
 public:
  void Note(size_t bytes) { newer_ = std::max(newer_, bytes); }
  // Call it regularly.
  void Age(Micros now) {
    if (now < ages_at_) return;
    ages_at_ = now + kPeriodUs;
    older_ = std::exchange(newer_, 0);
  }
  [[nodiscard]] size_t bytes() const { return std::max(older_, newer_); }

 private:
  static constexpr Micros kPeriodUs = 5'000'000;

  size_t newer_ = 0;
  size_t older_ = 0;
  Micros ages_at_ = 0;
};

}  // namespace kvorum::server
