// SPDX-License-Identifier: Apache-2.0
//
// The answers to probes. Tests with real processes check that beats are sent (tests/e2e).
#include "server/net/reactor_watch.h"

#include <gtest/gtest.h>

#include "server/config/limits.h"
#include "server/net/clocks.h"

namespace kvorum::server {
namespace {

TEST(ReactorWatch, TellsALongCommandFromAThreadThatStandsStill) {
  ReactorWatch watch;
  watch.TurnBegins(BootMicros());
  EXPECT_EQ(watch.Look(), ReactorWatch::Finding::kTurns);
  // The thread has not finished a turn since.
  watch.TurnBegins(BootMicros() - kTurnsAtLeastUs);
  EXPECT_EQ(watch.Look(), ReactorWatch::Finding::kHangs) << "not long enough to be killed for it";
  watch.TurnBegins(BootMicros() - kStandsStillUs);
  EXPECT_EQ(watch.Look(), ReactorWatch::Finding::kStandsStill);
  // Start() counts as a sign of work.
  ASSERT_TRUE(watch.Start({}, [] {}).ok());
  EXPECT_EQ(watch.Look(), ReactorWatch::Finding::kIsBusy)
      << "it serves again when the command is done";
  watch.TurnBegins(BootMicros() - ReactorWatch::Options().busy_most);
  EXPECT_EQ(watch.Look(), ReactorWatch::Finding::kHangs) << "an endless command is a failure";
}

TEST(ReactorWatch, AThreadBeforeItsFirstTurnIsAliveButNotReady) {
  EXPECT_EQ(ReactorWatch().Look(), ReactorWatch::Finding::kHangs);
}

}  // namespace
}  // namespace kvorum::server
