// SPDX-License-Identifier: Apache-2.0
//
// Which node leads when disks are full (replica/hand_over.h).
#include <gtest/gtest.h>

#include <string>

#include "base/rng.h"
#include "server/node/capacity/room.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class FullDisk : public ThreeNodes {
 protected:
  void SetFull(uint64_t id, bool is_full = true) {
    SetFree(id, group.at(id).config().min_free_disk_bytes / 2 * (is_full ? 1 : 100));
  }
  void SetFree(uint64_t id, uint64_t bytes) {
    TestNode& node = group.at(id);
    node.files().SetCapacity(node.files().UsedBytes() + bytes);
    node.node().room().LookAtMachine();
    group.Advance(100'000);
  }
  void SetPriority(uint64_t id, int priority) {
    EXPECT_EQ(At(id)("CONFIG SET leader-priority " + std::to_string(priority)), "+OK\r\n");
  }
  uint64_t LeaderAfter(Micros seconds) {
    group.Advance(seconds * 1'000'000);
    return group.ElectLeader();
  }
  uint64_t TermNow() { return group.at(leader).node().member().core().term().value(); }

  const uint64_t third = follower % 3 + 1;
  const uint64_t first_term = TermNow();
};

TEST_F(FullDisk, ThePreferredLeaderStaysAwayUntilItHasRoom) {
  SetPriority(leader, 255);
  SetPriority(third, 101);
  SetFull(leader);
  EXPECT_EQ(LeaderAfter(1), third);
  EXPECT_EQ(At(leader).Patiently("SET k v"), "+OK\r\n");
  EXPECT_EQ(group.at(leader).node().member().stats().handed_over_full.Get(), 1U);
  EXPECT_EQ(LeaderAfter(62), third);
  EXPECT_EQ(TermNow(), first_term + 1);
  SetFull(leader, false);
  EXPECT_EQ(LeaderAfter(1), leader);
}

TEST_F(FullDisk, TheLeaderStaysIfAllDisksFillUp) {
  for (const uint64_t id : {leader, follower, third}) SetFull(id);
  SetPriority(follower, 255);
  EXPECT_EQ(LeaderAfter(5), leader);
  EXPECT_EQ(TermNow(), first_term);
  EXPECT_TRUE(At(follower).Patiently("SET k v").starts_with("-MISCONF"));
}

TEST_F(FullDisk, AVoterWithPriorityZeroTakesOver) {
  SetPriority(follower, 0);
  SetPriority(third, 0);
  SetFull(leader);
  EXPECT_NE(LeaderAfter(1), leader);
  EXPECT_EQ(TermNow(), first_term + 1);
}

TEST_F(FullDisk, TheLeaderStaysIfAMajorityNeedsAFullVoterAnyway) {
  SetFull(follower);
  SetFull(leader);
  EXPECT_EQ(LeaderAfter(5), leader);
  EXPECT_TRUE(At(third).Patiently("SET k v").starts_with("-MISCONF"));
  EXPECT_EQ(At(third).Patiently("DEL k"), ":0\r\n");
}

TEST_F(FullDisk, ALeaderWithoutAFreeByteStepsAsideSoThatDeletionsWork) {
  EXPECT_EQ(At(leader).Patiently("SET k v"), "+OK\r\n");
  SetFull(follower);
  SetFree(leader, 0);
  EXPECT_EQ(LeaderAfter(1), third);
  EXPECT_TRUE(At(third).Patiently("SET k w").starts_with("-MISCONF"));
  EXPECT_EQ(At(third).Patiently("DEL k"), ":1\r\n");
}

TEST_F(FullDisk, ALeaderWithSpaceNamesTheFullVoters) {
  SetFull(follower);
  EXPECT_EQ(At(leader).Patiently("SET k v"), "+OK\r\n");
  SetFull(third);
  EXPECT_TRUE(At(leader).Patiently("SET k w").starts_with("-MISCONF"));
  const Room& room = group.at(leader).node().room();
  EXPECT_TRUE(room.RefusesData());
  EXPECT_EQ(room.ArrivalRefusal(1), "has too little free disk space");
  const std::string info = At(leader)("RAFT INFO");
  EXPECT_NE(info.find("shard_full"), std::string::npos) << info;
  EXPECT_EQ(info.find("disk_full"), std::string::npos) << info;
  EXPECT_EQ(group.at(leader).node().member().space().FullVoters(),
            (std::vector{NodeId(std::min(follower, third)), NodeId(std::max(follower, third))}));
}

TEST_F(FullDisk, TransactionsAndScriptsThatOnlyReadNeedNoFreeByte) {
  const std::string read = "EVAL \"return redis.call('get', 'k')\" 0";
  EXPECT_EQ(At(leader).Patiently(read), "$-1\r\n");  // a new script needs an entry
  EXPECT_EQ(At(leader).Patiently("SET k v"), "+OK\r\n");
  for (const uint64_t id : {leader, follower, third}) SetFree(id, 0);
  EXPECT_EQ(LeaderAfter(2), leader);
  for (const uint64_t id : {leader, follower}) {
    auto client = At(id);
    EXPECT_EQ(client.Patiently("MULTI"), "+OK\r\n");
    EXPECT_EQ(client.Patiently("GET k"), "+QUEUED\r\n");
    EXPECT_EQ(client.Patiently("EXEC"), "*1\r\n$1\r\nv\r\n");
    EXPECT_EQ(client.Patiently(read), "$1\r\nv\r\n");
    EXPECT_TRUE(
        client.Patiently("EVAL \"return redis.call('del', 'k')\" 0").starts_with("-MISCONF"));
    EXPECT_EQ(client.Patiently("WATCH k\nUNWATCH"), "+OK\r\n+OK\r\n");
    EXPECT_EQ(client.Patiently("XREAD BLOCK 20 STREAMS s $"), "*-1\r\n");
    EXPECT_TRUE(client.Patiently("LPUSH list job").starts_with("-MISCONF"));
  }
}

// The next leader could not commit its first entry, and so would serve no read.
TEST_F(FullDisk, APreferredNodeTakesOverOnlyOnceAMajorityHasSpace) {
  for (const uint64_t id : {third, leader}) SetFree(id, 0);
  SetFree(follower, 0);
  SetPriority(follower, 200);
  SetFull(follower, false);
  group.Advance(70'000'000);
  EXPECT_EQ(TermNow(), first_term);
  for (const uint64_t id : {third, leader}) SetFull(id, false);
  EXPECT_EQ(LeaderAfter(70), follower);
}

TEST_F(FullDisk, AReadOfAnExpiredKeyNeedsNoFreeByte) {
  EXPECT_EQ(At(leader).Patiently("SET k v PX 900"), "+OK\r\n");
  for (const uint64_t id : {leader, follower, third}) SetFree(id, 0);
  EXPECT_EQ(LeaderAfter(2), leader);
  EXPECT_TRUE(At(leader).Patiently("DEL other").starts_with("-MISCONF"));
  EXPECT_EQ(At(follower).Patiently("GET k"), "$-1\r\n");
}

TEST_F(FullDisk, ANodeThatHasJustRecoveredIsBetterThanAFullOne) {
  SetPriority(follower, 101);
  SetFull(leader);
  EXPECT_EQ(LeaderAfter(1), follower);
  SetFull(leader, false);
  SetFull(follower);
  EXPECT_EQ(LeaderAfter(1), third);
  // Both others have stepped aside within the last minute.
  SetFull(follower, false);
  SetFull(third);
  EXPECT_NE(LeaderAfter(1), third);
}

TEST_F(FullDisk, AFullWinnerOfAnElectionPassesTheLeadershipOn) {
  SetFull(follower);
  At(leader)("RAFT TRANSFER " + std::to_string(follower));
  EXPECT_NE(LeaderAfter(1), follower);
  EXPECT_EQ(TermNow(), first_term + 2);
}

TEST_F(FullDisk, ATransferWithoutATargetAvoidsAFullNode) {
  SetFull(std::min(follower, third));
  EXPECT_EQ(At(leader).Patiently("RAFT TRANSFER"), "+OK\r\n");
  EXPECT_EQ(LeaderAfter(1), std::max(follower, third));
  EXPECT_EQ(TermNow(), first_term + 1);
}

// While the request waits, the node measures its disk as a real one does.
std::string AwaitReply(OneNode& one, TestClient& client, const std::string& request) {
  std::string reply = Exchange(one.group(), one.node(), client, request);
  for (int look = 0; look < 20 && reply.empty(); ++look) {
    one.node().node().room().LookAtMachine();
    one.group().Advance(100'000);
    reply = Exchange(one.group(), one.node(), client, "");
  }
  return reply;
}

TEST(SmallDisk, WritesWaitForASnapshotInsteadOfTakingItsRoom) {
  constexpr size_t kValueBytes = 100'000;
  constexpr int kKeys = 40;
  OneNode one([](Config& config) {
    config.wal_segment_bytes = 256 << 10;
    config.min_free_disk_bytes = 1 << 20;
  });
  one.group().Advance(100'000);
  one.node().files().SetCapacity(4 * kKeys * kValueBytes);
  TestClient& client = one.Connect();
  const auto send = [&](const std::string& request) { return AwaitReply(one, client, request); };
  std::string value(kValueBytes, 'v');
  Rng rng(1);
  for (int i = 0; i < 10 * kKeys; ++i) {
    // The first snapshot is tiny, and the later data does not compress.
    if (i == kKeys) {
      ASSERT_EQ(send("SAVE\r\n"), "+OK\r\n");
      for (char& byte : value) byte = static_cast<char>(rng.Next());
    }
    one.node().node().room().LookAtMachine();
    ASSERT_EQ(send(Multibulk({"SET", std::to_string(10 + i % kKeys), value})), "+OK\r\n") << i;
  }
  EXPECT_EQ(one.node().node().member().taker().stats().failed.Get(), 0U);
}

TEST(SmallDisk, TheUnusedEndsOfSegmentsCountBetweenMeasurements) {
  constexpr size_t kSegmentBytes = 256 << 10;
  OneNode one([](Config& config) {
    config.wal_segment_bytes = kSegmentBytes;
    config.min_free_disk_bytes = 4 * kSegmentBytes;
  });
  one.group().Advance(100'000);
  one.node().files().SetCapacity(50 * kSegmentBytes);
  one.node().node().room().LookAtMachine();
  one.group().Advance(100'000);
  TestClient& client = one.Connect();
  // Two of them do not fit into one segment.
  const std::string value(kSegmentBytes / 2, 'v');
  const std::string request = Multibulk({"SET", "k", value});
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(AwaitReply(one, client, request), "+OK\r\n") << i;
  }
}

TEST(SmallDisk, ASnapshotWaitsForTheRoomOfTheLogThatTheLastOneReplaced) {
  constexpr size_t kValueBytes = 100'000;
  OneNode one([](Config& config) {
    config.wal_segment_bytes = 256 << 10;
    config.min_free_disk_bytes = 1 << 20;
  });
  TestClient& client = one.Connect();
  std::string value(kValueBytes, 'v');
  Rng rng(1);
  for (int i = 0; i < 60; ++i) {
    for (char& byte : value) byte = static_cast<char>(rng.Next());
    ASSERT_EQ(one.Send(client, Multibulk({"SET", std::to_string(i % 20), value})), "+OK\r\n");
  }
  one.node().HoldCompaction(true);
  ASSERT_EQ(AwaitReply(one, client, "SAVE\r\n"), "+OK\r\n");
  ASSERT_EQ(one.Send(client, "SET k v\r\n"), "+OK\r\n");
  one.node().files().SetCapacity(one.node().files().UsedBytes() + 15 * kValueBytes);
  one.node().node().room().LookAtMachine();
  one.group().Advance(100'000);
  EXPECT_EQ(one.Send(client, "SAVE\r\n"), "");
  one.node().HoldCompaction(false);
  EXPECT_EQ(AwaitReply(one, client, ""), "+OK\r\n");
  EXPECT_EQ(one.node().node().member().taker().stats().failed.Get(), 0U);
}

}  // namespace
}  // namespace kvorum::server
