// SPDX-License-Identifier: Apache-2.0
//
// The only place that reads clocks.
#pragma once

#include "base/time.h"

namespace kvorum::server {

// CLOCK_BOOTTIME, which also counts while the machine is suspended. Any thread.
Micros BootMicros();
// The boot clock and the wall clock, at one instant.
Now ReadClocks();
// The processor time that the calling thread has used.
Micros ThreadMicros();

// Reads again if the thread was descheduled between the two clocks. That would look like a jump of
// one clock, which costs a leader its lease (replica/time_keeper.h).
template <class BootClock, class WallClock>
Now ReadTogether(BootClock boot_us, WallClock wall_ms) {
  constexpr Micros kMostApartUs = 500;
  constexpr int kMostTries = 4;
  Micros before = boot_us();
  for (int tries = 1;; ++tries) {
    const UnixMs wall = wall_ms();
    const Micros after = boot_us();
    if (after - before <= kMostApartUs || tries == kMostTries) return {after, wall};
    before = after;
  }
}

}  // namespace kvorum::server
