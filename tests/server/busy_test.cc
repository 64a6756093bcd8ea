// SPDX-License-Identifier: Apache-2.0
//
// What a node tells the others while it is at a long command.
#include <gtest/gtest.h>

#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

constexpr Micros kAWhile = 1'000'000;

// The others then begin with the same command.
TEST(WhenBusy, ALeaderTellsWhatIsCommitted) {
  TestGroup group(3);
  const uint64_t leader = group.ElectLeader();
  group.Advance(kAWhile);
  const raft::Core& core = group.at(leader).node().member().core();
  const Busy busy = group.at(leader).node().WhenBusy();
  EXPECT_EQ(busy.term, core.term());
  EXPECT_EQ(busy.commit, core.commit());
  EXPECT_EQ(group.at(leader % 3 + 1).node().WhenBusy().term, Term());
}

}  // namespace
}  // namespace kvorum::server
