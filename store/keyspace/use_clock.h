// SPDX-License-Identifier: Apache-2.0
//
// The clock by which a node notes when a key was used. It ticks once a second. A small cache may
// replace all its keys within a few seconds, and could then not tell old keys from new ones. So the
// clock may also be given extra ticks. It remembers when that happened, to turn ticks into seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/time.h"
#include "store/keyspace/use.h"
#include "store/keyspace/use_page.h"

namespace kvorum::store {

class UseClock {
 public:
  [[nodiscard]] uint64_t now() const { return now_.tick; }

  // `now` must not go back. Keys that were used before the first call are older than all others.
  void TellTime(Micros now);
  void AddTick();
  // From now on, earlier ticks are not IsSinceStart.
  void Restart() {
    AddTick();
    first_tick_ = now_.tick;
  }
  [[nodiscard]] bool has_started() const { return next_second_at_.has_value(); }
  [[nodiscard]] bool IsSinceStart(uint64_t tick) const {
    return has_started() && tick >= first_tick_;
  }

  // The moments of the extra ticks, the oldest first. A clock that adopts them turns ages into the
  // same seconds.
  [[nodiscard]] std::vector<UseAge> History() const;
  void AdoptHistory(std::span<const UseAge> history);

  // Both are exact for the last thousand seconds that had extra ticks, and for all time since then.
  [[nodiscard]] uint64_t SecondsSince(uint64_t tick) const {
    return now_.second - Convert(tick, &Moment::tick, &Moment::second);
  }
  [[nodiscard]] uint64_t TickBefore(uint64_t seconds) const;

 private:
  struct Moment {
    uint64_t tick;
    uint64_t second;
  };
  // So that no age reaches back before 0.
  static constexpr uint64_t kStart = uint64_t{1} << Use::kTickBits;

  [[nodiscard]] uint64_t Convert(uint64_t value, uint64_t Moment::* from,
                                 uint64_t Moment::* to) const;

  Moment now_{kStart, kStart};
  std::optional<Micros> next_second_at_;
  uint64_t first_tick_ = 0;
  // Between two of these, and from the last one to now_, ticks and seconds pass evenly.
  std::vector<Moment> bends_{{0, 0}};
};

}  // namespace kvorum::store
