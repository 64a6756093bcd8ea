// SPDX-License-Identifier: Apache-2.0
//
// The real size of the process limits the data (server/node/capacity/memory_guard.h).
#include <algorithm>
#include <string>

#include "server/commands/diagnosis.h"
#include "server/node/capacity/room.h"
#include "server/node/push/notifications.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kProcessLimit = 32'000'000;

class GuardedMemory : public ThreeNodes {
 protected:
  GuardedMemory() { SetProcess(kProcessLimit, 8'000'000); }
  void SetProcess(uint64_t limit, uint64_t overhead) {
    for (uint64_t id = 1; id <= 3; ++id) group.at(id).SetProcess(limit, overhead);
    group.Advance(1'100'000);
  }
  // Returns the first reply that is not OK, or "".
  std::string Write(int keys) {
    for (int i = 0; i < keys; ++i) {
      group.Advance(2'000);
      const std::string reply = client("SETRANGE " + std::to_string(++keys_) + " 29999 x");
      if (reply != ":30000\r\n") return reply;
      for (uint64_t id = 1; id <= 3; ++id) peak = std::max(peak, group.at(id).ResidentBytes());
    }
    return "";
  }
  [[nodiscard]] const Room& room() { return group.at(leader).node().room(); }

  Client client = At(follower);
  uint64_t peak = 0;

 private:
  int keys_ = 0;
};

TEST_F(GuardedMemory, WritesAreRefusedInTimeAndResumeWithMoreMemory) {
  EXPECT_EQ(Write(2000), "-OOM command would exceed 'maxmemory-hard'\r\n");
  EXPECT_LT(peak, kProcessLimit / 100 * 95);
  EXPECT_GT(peak, kProcessLimit / 100 * 85);
  EXPECT_EQ(client("DEL 1"), ":1\r\n");
  SetProcess(2 * kProcessLimit, 8'000'000);
  EXPECT_EQ(Write(100), "");
}

TEST_F(GuardedMemory, ACacheWhoseMaxmemoryDoesNotFitEvictsEarlier) {
  client("CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru");
  EXPECT_EQ(Write(1200), "");
  EXPECT_LT(peak, kProcessLimit / 100 * 95);
  EXPECT_GT(room().AllocatedBytes(), kProcessLimit / 2);
  EXPECT_EQ(room().Limit(), uint64_t{1} << 30);
}

TEST_F(GuardedMemory, ACacheKeepsHalfOfItsKeysWhateverFillsTheProcess) {
  client("CONFIG SET maxmemory 10000000 maxmemory-policy allkeys-lru");
  EXPECT_EQ(Write(400), "");
  EXPECT_EQ(room().LimitInForce(), 10'000'000U);
  SetProcess(kProcessLimit, kProcessLimit);
  EXPECT_NEAR(static_cast<double>(group.at(leader).node().machine().MemoryBytes()), 5e6, 2e5);
  EXPECT_TRUE(Write(1).starts_with("-OOM"));
}

TEST_F(GuardedMemory, AFollowerWithMoreOverheadLimitsTheShardAndIsNamed) {
  group.at(follower).SetProcess(kProcessLimit, 16'000'000);
  group.Advance(2'200'000);
  EXPECT_TRUE(Write(2000).starts_with("-OOM"));
  EXPECT_LT(peak, kProcessLimit / 100 * 95);
  EXPECT_EQ(room().ShortNode(), NodeId(follower));
  const Diagnosis diagnosis = Diagnose(group.at(leader).node());
  ASSERT_TRUE(diagnosis.Has(Problem::kOutOfMemory));
  const std::string text =
      std::ranges::find(diagnosis.findings, Problem::kOutOfMemory, &Diagnosis::Finding::problem)
          ->Text();
  EXPECT_TRUE(text.ends_with("(node " + std::to_string(follower) + " is short of memory)")) << text;
}

TEST_F(GuardedMemory, NoNodeIsNamedIfASettingRefusesTheWrites) {
  client("CONFIG SET maxmemory-hard 1000000");
  EXPECT_TRUE(Write(100).starts_with("-OOM"));
  EXPECT_EQ(room().ShortNode(), NodeId());
}

TEST_F(GuardedMemory, AFollowersShortPeakEvictsNothing) {
  client("CONFIG SET maxmemory 10000000 maxmemory-policy allkeys-lru");
  EXPECT_EQ(Write(300), "");
  group.at(follower).SetProcess(kProcessLimit, 22'000'000);
  group.Advance(900'000);
  EXPECT_EQ(room().LimitInForce(), 10'000'000U);
  group.Advance(1'500'000);
  EXPECT_LT(room().LimitInForce(), 6'000'000U);
}

TEST_F(GuardedMemory, AVoterThatHasDiedOfALoweredLimitStopsNoWrite) {
  EXPECT_EQ(Write(250), "");
  ASSERT_GT(room().AllocatedBytes(), 10'000'000U);
  const uint64_t small = follower % 3 + 1;
  group.at(small).SetProcess(10'000'000, 0);
  group.Advance(1'200'000);
  EXPECT_TRUE(Write(1).starts_with("-OOM"));
  EXPECT_TRUE(std::ranges::any_of(group.at(small).logged(), [](const std::string& line) {
    return line.ends_with("give it more memory");
  }));
  group.Cut({NodeId(small)});
  group.Advance(2'200'000);
  EXPECT_EQ(Write(20), "");
}

TEST_F(GuardedMemory, TrackedKeysAreGivenUpBeforeTheyFillTheNode) {
  client("HELLO 3");
  client("CLIENT TRACKING ON");
  const Tracking& tracking = group.at(follower).node().notifications().tracking();
  std::string replies;
  for (int i = 0; i < 300; ++i)
    replies += client("EXISTS " + std::string(30'000, 'k') + std::to_string(i));
  EXPECT_NEAR(static_cast<double>(tracking.bytes()), kProcessLimit * 0.9 / 4, 100'000);
  EXPECT_NE(replies.find("invalidate"), std::string::npos);
  client("CLIENT TRACKING OFF");
  EXPECT_EQ(tracking.bytes(), 0U);
}

TEST_F(GuardedMemory, AMaxmemoryHardAboveTheLimitTurnsItOff) {
  SetProcess(kProcessLimit, kProcessLimit);
  client("CONFIG SET maxmemory-hard 30000000");
  EXPECT_TRUE(Write(1).starts_with("-OOM"));
  client("CONFIG SET maxmemory-hard 33000000");
  EXPECT_EQ(Write(1), "");
}

}  // namespace
}  // namespace kvorum::server
