// SPDX-License-Identifier: Apache-2.0
//
// The promises of docs/reference/consistency.md, "Full disks", on drawn shards and faults.
// FULL_SHARD_FIRST and FULL_SHARD_SEEDS choose other seeds, and FULL_SHARD_TRACE=1 prints each
// action.
#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "base/rng.h"
#include "server/node/capacity/room.h"
#include "tests/base/environment.h"
#include "tests/server/filling_shard.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kMinFree = FillingShard::kMinFreeBytes;
constexpr Micros kSecond = FillingShard::kSecond;
constexpr uint64_t kAmpleDisk = 40 << 20;
constexpr size_t kValueBytes = 20'000;
constexpr std::string_view kNoSpace = "-MISCONF Errors writing to the AOF file: No space left";

std::string Noise(Rng& rng, size_t bytes) {
  std::string value(bytes, 0);
  for (char& byte : value) byte = static_cast<char>(rng.Next());
  return value;
}

class DrawnDisks : public testing::TestWithParam<uint64_t> {
 protected:
  template <class T>
  T OneOf(const std::vector<T>& values) {
    return values[rng_.Below(values.size())];
  }
  uint64_t AnyDisk() { return OneOf<uint64_t>({3 << 20, 4 << 20, 4 << 20, 6 << 20, kAmpleDisk}); }
  std::vector<uint64_t> DrawDisks() {
    std::vector<uint64_t> disks(OneOf<size_t>({3, 3, 5}));
    for (uint64_t& disk : disks) disk = AnyDisk() + rng_.Below(kMinFree);
    return disks;
  }
  std::string Ask(const std::vector<std::string>& words) {
    return shard_.Ask(OneOf(shard_.Running()), words);
  }
  void Note(const std::string& action) {
    history_ += action + "; ";
    if (NumberFromEnvironment("FULL_SHARD_TRACE", 0) != 0) std::cerr << action << State() << '\n';
  }

  // ---- the promises

  bool Set(const std::string& key, size_t bytes) {
    const std::string reply = Ask({"SET", key, Noise(rng_, bytes)});
    if (reply == "+OK\r\n") return true;
    EXPECT_TRUE(reply.starts_with(kNoSpace)) << "SET: " << reply;
    EXPECT_TRUE(shard_.WasShort()) << "a write is refused beside a majority that has room";
    return false;
  }
  bool Delete(const std::string& key) {
    const std::string reply = Ask({"DEL", key});
    EXPECT_TRUE(reply.starts_with(":") || reply.starts_with(kNoSpace)) << "DEL: " << reply;
    return reply.starts_with(":");
  }
  // A transfer, or the leader's own snapshot, may have to end first.
  bool DeleteSoon(const std::string& key) {
    return shard_.RunUntil([&] { return HasFailure() || Delete(key); }, 3 * kSecond);
  }
  void Probe() {
    EXPECT_EQ(Ask({"GET", "price"}), "$1\r\n7\r\n");
    Set("light", OneOf<size_t>({1, 2'000}));
    if (shard_.MajorityHasFree(kMinFree / 2)) {
      EXPECT_TRUE(DeleteSoon("light")) << "DEL is refused although a majority can store it";
    } else {
      Delete("light");
    }
  }
  bool KeepsItsLeader() {
    const raft::Core& core = shard_.MemberOf(shard_.Leader()).core();
    const Term term = core.term();
    shard_.Run(11 * kSecond);
    return core.term() == term;
  }
  void ExpectCalm() {
    shard_.Run(4 * kSecond);
    const NodeId leader = shard_.Leader();
    ASSERT_NE(leader, NodeId());
    const bool lacked_space = shard_.IsFull(leader) &&
                              shard_.MemberOf(leader).space().certain() != replica::Space::kForAll;
    // A member may take its next snapshot only after ten seconds, and so give the majority space.
    if (!KeepsItsLeader()) {
      const NodeId next = shard_.Leader();
      EXPECT_TRUE(lacked_space && next != NodeId() && !shard_.IsFull(next) && KeepsItsLeader())
          << "the leadership does not settle";
    }
    for (const NodeId id : shard_.Running())
      EXPECT_EQ(shard_.Ask(id, {"GET", "price"}), "$1\r\n7\r\n") << "at node " << id.value();
    Probe();
  }

  // ---- the actions

  void Grow() {
    Note("grow");
    int refusals = 0;
    for (auto left = OneOf<int>({30, 200, 200}); left > 0 && refusals < 4 && !HasFailure();
         --left) {
      if (Set(std::to_string(keys_), kValueBytes)) {
        ++keys_;
        continue;
      }
      ++refusals;
      shard_.Run(kSecond / 2);
    }
  }

  // The values may be larger than any disk but the ample ones, one by one or together.
  void WriteLargeValues() {
    const auto count = OneOf<size_t>({1, 1, 8});
    const size_t bytes = OneOf<size_t>({kMinFree / 2, 2 * kMinFree, 10 * kMinFree}) / count;
    Note(std::to_string(count) + " values of " + std::to_string(bytes));
    std::vector<std::vector<std::string>> writes;
    writes.reserve(count);
    for (size_t i = 0; i < count; ++i)
      writes.push_back({"SET", "large" + std::to_string(i), Noise(rng_, bytes)});
    const bool has_room =
        shard_.AllHaveFree(3 * count * bytes + 4 * kMinFree) && !shard_.WasShort();
    for (const std::string& reply : shard_.AskAtOnce(OneOf(shard_.Running()), writes))
      EXPECT_TRUE(reply == "+OK\r\n" || (reply.starts_with(kNoSpace) && !has_room)) << reply;
    ExpectCalm();
    for (const std::vector<std::string>& write : writes) {
      if (HasFailure() || !shard_.MajorityHasFree(kMinFree / 2)) continue;
      EXPECT_TRUE(DeleteSoon(write[1]));
    }
    has_large_values_ = true;
  }

  void FillWithOtherFiles() {
    const bool is_slow = rng_.OneIn(1, 2);
    std::map<NodeId, uint64_t> goals;
    for (const NodeId id : shard_.Running()) {
      if (rng_.OneIn(1, 2)) continue;
      goals[id] = kMinFree / 10 * OneOf<uint64_t>({9, 6, 2, 0});
      Note("fill " + std::to_string(id.value()) + " to " + std::to_string(goals[id]) +
           (is_slow ? " slowly" : ""));
    }
    // Slowly: an eighth of min-free-disk takes longer than a measurement and a heartbeat.
    for (uint64_t free = 2 * kMinFree; is_slow && free > 0 && !HasFailure();) {
      free -= kMinFree / 16;
      for (const auto& [id, goal] : goals) shard_.LeaveFree(id, std::max(free, goal));
      Probe();
      shard_.Run(kSecond * 4 / 10);
    }
    for (const auto& [id, goal] : goals) shard_.LeaveFree(id, goal);
    has_other_files_ |= !goals.empty();
  }

  // The leader stops only if the others can elect another one.
  void StopOne() {
    const NodeId id = OneOf(shard_.Running());
    if (2 * (shard_.Stopped().size() + 1) >= shard_.members().voters.size()) return;
    const bool leads = id == shard_.Leader();
    Note("stop " + std::to_string(id.value()));
    shard_.Stop(id);
    has_lacked_a_node_ = true;
    if (leads && !shard_.MajorityCanElect()) Recover();
  }

  void StartAll() {
    Note("start all");
    for (const NodeId id : shard_.Stopped()) shard_.Start(id);
  }

  void RestartLeader() {
    if (!shard_.MajorityCanElect()) return;
    Note("restart the leader");
    const NodeId leader = shard_.Leader();
    shard_.Stop(leader);
    shard_.Start(leader);
  }

  void AddLearner() {
    if (!shard_.MajorityHasFree(kMinFree / 2)) return;
    Note("add a learner");
    EXPECT_NE(shard_.AddMember(AnyDisk(), /*stays_learner=*/true), NodeId());
  }

  void ReplaceFullVoter() {
    std::vector<NodeId> full = shard_.Running();
    std::erase_if(full, [&](NodeId id) { return !shard_.IsFull(id) || !IsVoter(id); });
    if (full.empty() || !shard_.MajorityCanElect()) return;
    const NodeId old = OneOf(full);
    Note("replace " + std::to_string(old.value()));
    const NodeId id = shard_.AddMember(kAmpleDisk, /*stays_learner=*/false);
    ASSERT_NE(id, NodeId());
    ASSERT_TRUE(shard_.RunUntil([&] { return IsVoter(id); }, 10 * kSecond));
    ASSERT_TRUE(shard_.RunUntil([&] { return shard_.Leader() != NodeId(); }, kSecond));
    // A transfer may be under way.
    EXPECT_TRUE(shard_.RunUntil(
        [&] { return shard_.Leader() != NodeId() && shard_.RemoveMember(old); }, kSecond / 10));
  }

  void Recover() {
    Note("remove the other files");
    shard_.RemoveOtherFiles();
    StartAll();
  }

  // Deletes keys until the rest fits on the smallest disk.
  void Drain() {
    // A member that a majority has needed may have used the room for a snapshot.
    for (int i = 0; has_large_values_ && i < 8; ++i)
      ASSERT_TRUE(DeleteSoon("large" + std::to_string(i)));
    const bool keeps_data = !has_lacked_a_node_ && !has_other_files_ && rng_.OneIn(2, 3);
    const uint64_t fitting = (shard_.SmallestDisk() - 3 * kMinFree) * 10 / 22 / kValueBytes;
    const uint64_t kept = keeps_data ? std::min(fitting, keys_) : 0;
    Note("keep " + std::to_string(kept) + " of " + std::to_string(keys_));
    if (kept == 0 && rng_.OneIn(1, 2)) {
      ASSERT_TRUE(DeleteSoon("light"));
      ASSERT_EQ(Ask({"FLUSHALL"}), "+OK\r\n");
      return;
    }
    for (; keys_ > kept; --keys_) ASSERT_TRUE(DeleteSoon(std::to_string(keys_ - 1)));
  }

  bool IsVoter(NodeId id) { return !shard_.members().IsJoint() && shard_.members().IsVoter(id); }

  bool AllHaveReturned() {
    const NodeId leader = shard_.Leader();
    return leader != NodeId() && std::ranges::all_of(shard_.Running(), [&](NodeId id) {
             return !shard_.IsFull(id) &&
                    shard_.MemberOf(id).applied() == shard_.MemberOf(leader).applied();
           });
  }

  std::string State() {
    std::string state;
    for (const NodeId id : shard_.Running()) {
      const replica::Member& member = shard_.MemberOf(id);
      state += "\nnode " + std::to_string(id.value()) + (member.core().IsLeader() ? " leads" : "") +
               (shard_.IsFull(id) ? " full" : "") + ": free " +
               std::to_string(shard_.FreeBytes(id)) + ", used " +
               std::to_string(shard_.at(id).files().UsedBytes()) + ", last index " +
               std::to_string(member.core().log().last_index().value()) + ", snapshot " +
               std::to_string(member.core().snapshot().index.value());
    }
    return state;
  }
  void TearDown() override { EXPECT_FALSE(HasFailure()) << history_ << State(); }

  Rng rng_{GetParam()};
  FillingShard shard_{DrawDisks()};
  std::string history_;
  uint64_t keys_ = 0;
  bool has_other_files_ = false;
  bool has_large_values_ = false;
  bool has_lacked_a_node_ = false;
};

TEST_P(DrawnDisks, TheShardStaysReadableAndHeals) {
  ASSERT_EQ(Ask({"SET", "price", "7"}), "+OK\r\n");
  const bool has_faults = rng_.OneIn(3, 4);
  for (int action = 0; action < 6 && !HasFailure(); ++action) {
    switch (rng_.Below(has_faults ? 12 : 7)) {
      case 0:
        RestartLeader();
        break;
      case 1:
        AddLearner();
        break;
      case 2:
        ReplaceFullVoter();
        break;
      case 6:
        WriteLargeValues();
        break;
      case 7:
      case 11:
        FillWithOtherFiles();
        break;
      case 8:
      case 9:
        StopOne();
        break;
      case 10:
        StartAll();
        break;
      default:
        Grow();
    }
    if (!HasFailure()) ExpectCalm();
  }
  if (HasFailure()) return;
  Recover();
  ExpectCalm();
  if (!HasFailure()) Drain();
  if (HasFailure()) return;
  ASSERT_TRUE(shard_.RunUntil([&] { return AllHaveReturned(); }, 45 * kSecond));
  const uint64_t digest = shard_.at(shard_.Leader()).node().machine().Digest();
  for (const NodeId id : shard_.Running())
    EXPECT_EQ(shard_.at(id).node().machine().Digest(), digest) << "at node " << id.value();
  shard_.Run(kSecond);
  EXPECT_TRUE(Set("light", 1));
}

TEST(SmallFollower, SurvivesAnEntryThatIsLargerThanItsDisk) {
  FillingShard shard({kAmpleDisk, kAmpleDisk, kAmpleDisk});
  const NodeId leader = shard.Leader();
  const NodeId small(leader.value() % 3 + 1);
  shard.LeaveFree(small, 4 * kMinFree);
  shard.Run(kSecond);
  ASSERT_EQ(shard.Ask(leader, {"SET", "large", std::string(8 * kMinFree, 'v')}), "+OK\r\n");
  EXPECT_TRUE(shard.IsFull(small));
  ASSERT_EQ(shard.Ask(small, {"DEL", "large"}), ":1\r\n");
  EXPECT_TRUE(shard.RunUntil(
      [&] { return shard.MemberOf(small).applied() == shard.MemberOf(leader).applied(); },
      20 * kSecond));
  EXPECT_FALSE(shard.IsFull(small));
}

TEST(SmallFollower, ReturnsAlthoughItsOwnSnapshotsKeepFailingSlowly) {
  FillingShard shard({kAmpleDisk, kAmpleDisk, kAmpleDisk});
  const NodeId leader = shard.Leader();
  const NodeId small(leader.value() % 3 + 1);
  shard.LeaveFree(small, 8 * kMinFree);
  Rng rng(1);
  constexpr int kKeys = 250;
  for (int key = 0; key < kKeys; ++key) {
    ASSERT_EQ(shard.Ask(leader, {"SET", std::to_string(key), Noise(rng, kValueBytes)}), "+OK\r\n");
    if (key != 70) continue;
    // Its log is worth a cut, and its next snapshot does not fit.
    shard.LeaveFree(small, kMinFree);
    shard.SlowDownDisk(small);
  }
  shard.Run(3 * kSecond);
  ASSERT_TRUE(shard.MemberOf(small).taker().last_failed());
  for (int key = 10; key < kKeys; ++key)
    ASSERT_EQ(shard.Ask(leader, {"DEL", std::to_string(key)}), ":1\r\n");
  EXPECT_TRUE(shard.RunUntil(
      [&] { return shard.MemberOf(small).applied() == shard.MemberOf(leader).applied(); },
      20 * kSecond));
}

// A follower holds 1.5 MB of data, has 2.3 MB free, and misses some writes.
class InterruptedTransfer : public testing::Test {
 protected:
  InterruptedTransfer() {
    Write(75);
    for (const NodeId id : shard_.Running()) Save(id);
    // It frees its log after the first of these.
    for (int i = 0; i < 2; ++i) {
      shard_.LeaveFree(behind_, 2'300'000);
      shard_.Run(2 * kSecond);
    }
    shard_.Stop(behind_);
    Write(20);
  }
  void Write(int keys) {
    for (int key = 0; key < keys; ++key) {
      ASSERT_EQ(shard_.Ask(leader_, {"SET", std::to_string(key), Noise(rng_, kValueBytes)}),
                "+OK\r\n");
    }
  }
  void Save(NodeId id) {
    ASSERT_EQ(shard_.Ask(id, {"SAVE"}), "+OK\r\n");
    shard_.Run(kSecond);
  }
  // The leader stops when 1 MB of its snapshot has arrived.
  void ReceivePart() {
    shard_.Start(behind_);
    const uint64_t free = shard_.FreeBytes(behind_);
    ASSERT_TRUE(
        shard_.RunUntil([&] { return shard_.FreeBytes(behind_) < free - 1'000'000; }, 5 * kSecond));
    ASSERT_TRUE(shard_.MemberOf(behind_).takes_snapshot());
    shard_.Stop(leader_);
  }
  bool Returns() {
    return shard_.RunUntil(
        [&] {
          return shard_.Leader() != NodeId() &&
                 shard_.MemberOf(behind_).applied() == shard_.MemberOf(shard_.Leader()).applied();
        },
        20 * kSecond);
  }

  FillingShard shard_{{kAmpleDisk, kAmpleDisk, kAmpleDisk}};
  const NodeId leader_ = shard_.Leader();
  const NodeId behind_{leader_.value() % 3 + 1};
  Rng rng_{1};
};

TEST_F(InterruptedTransfer, ThePartLeavesSpaceForTheNextOne) {
  for (const NodeId id : shard_.Running()) Save(id);
  ASSERT_NO_FATAL_FAILURE(ReceivePart());
  shard_.Start(leader_);
  EXPECT_TRUE(Returns());
}

TEST_F(InterruptedTransfer, ThePartGoesIfALogTakesItsPlace) {
  Save(leader_);
  shard_.Enlarge(behind_, 2 * kAmpleDisk);
  ASSERT_NO_FATAL_FAILURE(ReceivePart());
  const uint64_t free = shard_.FreeBytes(behind_);
  const Index snapshot = shard_.MemberOf(behind_).core().snapshot().index;
  ASSERT_TRUE(Returns());
  shard_.Run(kSecond);
  ASSERT_EQ(shard_.MemberOf(behind_).core().snapshot().index, snapshot);
  EXPECT_GT(shard_.FreeBytes(behind_), free);
}

TEST(NewMember, GetsNoSnapshotOfDataThatIsGone) {
  constexpr uint64_t kDisk = 10 * kAmpleDisk;
  FillingShard shard({kDisk, kDisk, kDisk});
  const NodeId leader = shard.Leader();
  Rng rng(1);
  const std::string value = Noise(rng, 1 << 20);
  std::vector<std::string> deletion{"DEL"};
  for (int key = 0; key < 36; ++key)
    ASSERT_EQ(shard.Ask(leader, {"SET", deletion.emplace_back(std::to_string(key)), value}),
              "+OK\r\n");
  ASSERT_EQ(shard.Ask(leader, {"SAVE"}), "+OK\r\n");
  ASSERT_EQ(shard.Ask(leader, deletion), ":36\r\n");
  const NodeId id = shard.AddMember(kDisk, /*stays_learner=*/true);
  ASSERT_TRUE(shard.RunUntil(
      [&] { return shard.MemberOf(id).applied() == shard.MemberOf(leader).applied(); },
      10 * kSecond));
  EXPECT_LT(shard.MemberOf(id).inbox().bytes_received().Get(), 12U << 20);
}

// Such a value would keep the shard full even after its deletion.
TEST(LargeValue, LeavesTheSpaceForTheNextSnapshot) {
  for (const bool is_leader_small : {true, false}) {
    FillingShard shard({kAmpleDisk, kAmpleDisk, kAmpleDisk});
    const NodeId leader = shard.Leader();
    Rng rng(1);
    for (int key = 0; key < 60; ++key) {
      ASSERT_EQ(shard.Ask(leader, {"SET", std::to_string(key), Noise(rng, kValueBytes)}),
                "+OK\r\n");
    }
    for (const NodeId id : shard.Running()) {
      if ((id == leader) == is_leader_small) shard.LeaveFree(id, 4 * kMinFree);
    }
    shard.Run(2 * kSecond);
    shard.Ask(leader, {"SET", "large", Noise(rng, 4 * kMinFree - 200'000)});
    ASSERT_TRUE(shard.Ask(leader, {"DEL", "large"}).starts_with(":"));
    shard.Run(25 * kSecond);
    for (const NodeId id : shard.Running()) EXPECT_FALSE(shard.IsFull(id)) << id.value();
    EXPECT_EQ(shard.Ask(leader, {"SET", "large", Noise(rng, kMinFree / 2)}), "+OK\r\n");
  }
}

// Otherwise the leader would refuse the next one, although a cut gives that room back.
TEST(LargeValue, LeavesTheRoomAfterACutUntilItIsMeasured) {
  FillingShard shard({kAmpleDisk});
  const replica::DiskRoom& disk = shard.MemberOf(shard.Leader()).disk_room();
  const uint64_t entry_bytes = disk.EntryBytes();
  const uint64_t after_cut = entry_bytes + disk.CuttableBytes();
  shard.SlowDownDisk(shard.Leader());
  shard.at(shard.Leader()).HoldJobs(true);
  Rng rng(1);
  ASSERT_EQ(shard.Ask(shard.Leader(), {"SET", "k", Noise(rng, kMinFree / 2)}), "+OK\r\n");
  ASSERT_LT(disk.EntryBytes(), entry_bytes);
  EXPECT_GE(disk.EntryBytes() + disk.CuttableBytes(), after_cut);
}

// The opposite rule: a write that fits is served. The data does not grow, and the small disks have
// about four times as much.
TEST(LargeValue, WaitsForACutOfTheLog) {
  const uint64_t first = NumberFromEnvironment("FULL_SHARD_FIRST", 1);
  for (uint64_t seed = first; seed < first + NumberFromEnvironment("FULL_SHARD_SEEDS", 8); ++seed) {
    Rng rng(seed);
    const size_t bytes = rng.Between(kMinFree / 2, 2 * kMinFree);
    const uint64_t small = rng.Between(16, 19) * bytes + kMinFree;
    const std::vector<uint64_t> layouts[] = {{small},
                                             {small, small, small},
                                             {kAmpleDisk, small, small},
                                             {small, kAmpleDisk, kAmpleDisk}};
    FillingShard shard(layouts[seed % std::size(layouts)]);
    // The log then fills the disk before a snapshot is done.
    for (const NodeId id : shard.Running()) {
      if (rng.OneIn(3, 4)) shard.SlowDownDisk(id);
    }
    const Micros pause = rng.OneIn(1, 2) ? 0 : kSecond / 5;
    for (int turn = 0; turn < 30; ++turn) {
      ASSERT_EQ(shard.Ask(shard.Leader(), {"SET", std::to_string(turn % 4), Noise(rng, bytes)}),
                "+OK\r\n")
          << "seed " << seed << ", write " << turn;
      shard.Run(pause);
    }
  }
}

TEST(SmallLeader, RefusesAValueThatIsLargerThanItsDisk) {
  FillingShard shard({kAmpleDisk, kAmpleDisk, kAmpleDisk});
  const NodeId leader = shard.Leader();
  shard.LeaveFree(leader, 4 * kMinFree);
  shard.Run(kSecond);
  const std::string reply = shard.Ask(leader, {"SET", "large", std::string(5 * kMinFree, 'v')});
  EXPECT_TRUE(reply.starts_with(kNoSpace)) << reply;
  EXPECT_EQ(shard.Ask(leader, {"SET", "small", "v"}), "+OK\r\n");
}

class SmallFollowers : public testing::Test {
 protected:
  SmallFollowers() {
    for (const NodeId id : shard_.Running()) {
      if (id != leader_) shard_.LeaveFree(id, 6 * kMinFree);
    }
    shard_.Run(2 * kSecond);
  }

  FillingShard shard_{{kAmpleDisk, kAmpleDisk, kAmpleDisk}};
  const NodeId leader_ = shard_.Leader();
  Rng rng_{1};
};

TEST_F(SmallFollowers, GetNoValueThatFitsOnlyOnTheLeader) {
  for (const NodeId id : shard_.Running()) {
    const std::string reply = shard_.Ask(id, {"SET", "large", Noise(rng_, 7 * kMinFree)});
    EXPECT_TRUE(reply.starts_with(kNoSpace)) << reply;
  }
  EXPECT_EQ(shard_.Ask(leader_, {"SET", "large", Noise(rng_, kMinFree)}), "+OK\r\n");
}

TEST(LargeValue, WaitsForTheReportsOfANewTerm) {
  FillingShard shard({kAmpleDisk, kAmpleDisk, kAmpleDisk, kAmpleDisk, kAmpleDisk});
  const NodeId first = shard.Leader();
  const NodeId next(first.value() % 5 + 1);
  for (const NodeId id : shard.Running()) {
    if (id != first && id != next) shard.LeaveFree(id, 6 * kMinFree);
  }
  shard.Run(2 * kSecond);
  ASSERT_EQ(shard.Ask(first, {"RAFT", "TRANSFER", std::to_string(next.value())}), "+OK\r\n");
  const std::string reply = shard.Ask(next, {"SET", "large", std::string(7 * kMinFree, 'v')});
  EXPECT_TRUE(reply.starts_with(kNoSpace)) << reply;
}

TEST(LargeValue, DoesNotCountOnAVoterThatHasJustDied) {
  FillingShard shard({kAmpleDisk, kAmpleDisk, kAmpleDisk});
  const NodeId leader = shard.Leader();
  const NodeId small(leader.value() % 3 + 1);
  shard.LeaveFree(small, 6 * kMinFree);
  shard.Run(2 * kSecond);
  shard.Stop(NodeId(small.value() % 3 + 1));
  shard.Run(kSecond / 100);
  const std::string reply = shard.Ask(leader, {"SET", "large", std::string(7 * kMinFree, 'v')});
  EXPECT_TRUE(reply.starts_with(kNoSpace)) << reply;
}

TEST_F(SmallFollowers, GetNoSlotsThatWouldFillThem) {
  const Room& room = shard_.at(leader_).node().room();
  EXPECT_EQ(room.ArrivalRefusal(2 * kMinFree), "");
  EXPECT_EQ(room.ArrivalRefusal(kMinFree * 27 / 10), "has too little free disk space");
}

TEST_F(SmallFollowers, GetOnlyThoseValuesOfABurstThatFit) {
  std::vector<std::vector<std::string>> writes(60);
  for (size_t key = 0; key < writes.size(); ++key)
    writes[key] = {"SET", std::to_string(key), Noise(rng_, kMinFree / 5)};
  int stored = 0;
  for (const std::string& reply : shard_.AskAtOnce(leader_, writes)) {
    EXPECT_TRUE(reply == "+OK\r\n" || reply.starts_with(kNoSpace)) << reply;
    stored += reply == "+OK\r\n" ? 1 : 0;
  }
  EXPECT_EQ(shard_.Ask(leader_, {"DBSIZE"}), ":" + std::to_string(stored) + "\r\n");
  EXPECT_GT(stored, 5);
  shard_.Run(2 * kSecond);
  EXPECT_EQ(shard_.Ask(leader_, {"FLUSHALL"}), "+OK\r\n");
}

TEST(FullLearner, IsPromotedOnlyOnceItHasSpace) {
  FillingShard shard({kAmpleDisk, kAmpleDisk, kAmpleDisk});
  const NodeId id = shard.AddMember(kMinFree * 9 / 10, /*stays_learner=*/false);
  ASSERT_NE(id, NodeId());
  shard.Run(5 * kSecond);
  ASSERT_TRUE(shard.IsFull(id));
  ASSERT_EQ(shard.MemberOf(id).applied(), shard.MemberOf(shard.Leader()).applied());
  EXPECT_FALSE(shard.members().IsVoter(id));
  shard.Enlarge(id, kAmpleDisk);
  EXPECT_TRUE(shard.RunUntil([&] { return shard.members().IsVoter(id); }, 5 * kSecond));
}

INSTANTIATE_TEST_SUITE_P(
    Seeds, DrawnDisks,
    [] {
      const uint64_t first = NumberFromEnvironment("FULL_SHARD_FIRST", 1);
      return testing::Range(first, first + NumberFromEnvironment("FULL_SHARD_SEEDS", 20));
    }(),
    testing::PrintToStringParamName());
// A large write counts on a cut twice, and on the cut of a full voter.
INSTANTIATE_TEST_SUITE_P(Regressions, DrawnDisks, testing::Values(33, 124),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace kvorum::server
