// SPDX-License-Identifier: Apache-2.0
#include "server/net/clocks.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include "replica/limits.h"

namespace kvorum::server {
namespace {

TEST(Clocks, AgreeWhereverTheThreadIsDescheduled) {
  for (int paused_at = 0; paused_at < 4; ++paused_at) {
    Micros time = 0;
    int reads = 0;
    const auto read = [&] { return time += reads++ == paused_at ? 80'000 : 1; };
    const Now now = ReadTogether(read, [&] { return read() / 1000; });
    EXPECT_LT(std::abs(now.boot_us - now.wall_ms * 1000), replica::kClockDisagreementUs / 2)
        << paused_at;
  }
}

TEST(Clocks, AreReadEvenIfEveryReadIsSlow) {
  Micros time = 0;
  const auto read = [&] { return time += 1'000; };
  const Now now = ReadTogether(read, [&] { return read() / 1000; });
  EXPECT_EQ(now.boot_us - now.wall_ms * 1000, 1'000);
}

}  // namespace
}  // namespace kvorum::server
