// SPDX-License-Identifier: Apache-2.0
//
// A node's own note on the uses of one key, in 27 bits of its record. It is no part of the
// state. store/keyspace/uses.h keeps it.
//
//   recency     | 0 | the tick of the last use 26 |
//   frequency   | 1 | that tick / 64: 14 | counter 8 | unused 1 | newcomer 1 | hits 2 |
//
// The LFU policies write the second form, and all others the first. Each form can be read as the
// other, because the policy may change.
#pragma once

#include <cstdint>

namespace kvorum::store {

class Use {
 public:
  static constexpr unsigned kBits = 27;
  static constexpr unsigned kTickBits = 26;
  static constexpr uint64_t kTicksPerPeriod = 64;
  static constexpr uint8_t kMostHits = 3;

  struct Frequency {
    uint8_t hits = 0;       // for S3-FIFO (store/keyspace/evictor.h)
    bool newcomer = false;  // the key is in its queue
    uint8_t counter = 0;    // for OBJECT FREQ
  };

  explicit Use(uint32_t bits) : bits_(bits) {}
  static Use At(uint64_t tick) { return Use(tick & kTicks); }
  static Use Counted(uint64_t tick, Frequency frequency) {
    const auto period = static_cast<uint32_t>(tick / kTicksPerPeriod & kPeriods);
    return Use(kIsFrequency | period << kPeriodShift |
               uint32_t{frequency.counter} << kCounterShift | (frequency.newcomer ? kNewcomer : 0) |
               frequency.hits);
  }

  [[nodiscard]] uint32_t bits() const { return bits_; }
  // The ticks since the last use. The second form knows only the period, and wraps earlier.
  [[nodiscard]] uint64_t AgeAt(uint64_t tick) const {
    if ((bits_ & kIsFrequency) == 0) return (tick - bits_) & kTicks;
    const uint64_t periods = (tick / kTicksPerPeriod - (bits_ >> kPeriodShift)) & kPeriods;
    return periods * kTicksPerPeriod + tick % kTicksPerPeriod;
  }
  [[nodiscard]] Frequency frequency() const {
    if ((bits_ & kIsFrequency) == 0) return {};
    return {static_cast<uint8_t>(bits_ & kMostHits), (bits_ & kNewcomer) != 0,
            static_cast<uint8_t>(bits_ >> kCounterShift)};
  }

 private:
  static constexpr uint32_t kIsFrequency = 1U << kTickBits;
  static constexpr uint32_t kTicks = kIsFrequency - 1;
  static constexpr unsigned kPeriodShift = 12;
  static constexpr uint32_t kPeriods = kTicks >> kPeriodShift;
  static constexpr unsigned kCounterShift = 4;
  static constexpr uint32_t kNewcomer = 4;

  uint32_t bits_;
};

}  // namespace kvorum::store
