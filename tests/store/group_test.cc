// SPDX-License-Identifier: Apache-2.0
//
// A machine whose group divides. "b" is in the lower half of the slots, "a" in the upper one.
#include <gtest/gtest.h>

#include <string>

#include "store/keyspace/slot.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

using namespace std::string_literals;

class DividingStore : public StoreTest {
 protected:
  static constexpr int kKeys = 8000;

  void SetUp() override {
    Words words{"MSET"};
    for (int i = 0; i < kKeys; ++i) {
      words.insert(words.end(), {std::to_string(i), "v"});
      lower_keys_ += SlotOf(std::to_string(i)) < 8192 ? 1 : 0;
    }
    Run(words);
  }
  bool Says(std::string_view line, const std::string& text) {
    return Line(line).find(text) != std::string::npos;
  }

  GroupRecord whole_{Branch(), 0, Index(5), {}, NodeId(), {{NodeId(1), "x"}, {NodeId(2), "y"}}};
  GroupRecord lower_{Branch(), 1, Index(5), {{{0, 8191}}}, NodeId(), {{NodeId(1), "x"}}};
  GroupRecord upper_{Branch(9), 1, Index(5), {{{8192, 16383}}}, NodeId(), {{NodeId(2), "y"}}};
  size_t lower_keys_ = 0;
};

TEST_F(DividingStore, AClosedRangeRefusesAndOpensWithoutATrace) {
  const std::string before = TakeSnapshot(store_.machine());
  store_.ApplyGroup(whole_, upper_);
  store_.ApplyGroup(whole_);
  EXPECT_TRUE(TakeSnapshot(store_.machine()) == before);
  store_.ApplyGroup(whole_, upper_);
  store_.Reload();
  EXPECT_TRUE(Says("SET a 1", "does not serve"));
  EXPECT_TRUE(Says("EVAL \"return redis.call('GET', 'a')\" 1 b", "non local key"));
  EXPECT_TRUE(Says("EVAL \"return redis.call('FLUSHALL')\" 1 b", "divides right now"));
  EXPECT_TRUE(Says("SET b 1", "OK"));
  store_.ApplyGroup(whole_);
  EXPECT_TRUE(Says("SET a 1", "OK"));
}

TEST_F(DividingStore, MovedKeysAreHiddenAtOnceAndRemovedInSlices) {
  store_.SetDatabase(3);
  Line("HSET a field value");
  Line("HEXPIRE a 100 FIELDS 1 field");
  store_.SetDatabase(0);
  store_.ApplyGroup(whole_, upper_);
  store_.ApplyGroup(lower_);
  int entries = 0;
  for (; store_.machine().group().sweeps(); ++entries) {
    const std::string count = std::to_string(lower_keys_) + "\r\n";
    EXPECT_EQ(store_.Bytes({"DBSIZE"}), ":" + count);
    EXPECT_TRUE(store_.Bytes({"KEYS", "*"}).starts_with("*" + count));
    EXPECT_EQ(store_.machine().CountKeysInSlot(SlotOf("1")), 0U);
    store_.Reload();
    store_.Pulse();
  }
  EXPECT_EQ(entries, 4);
  EXPECT_EQ(store_.machine().KeyCount(0), lower_keys_);
  EXPECT_EQ(store_.machine().KeyCount(3), 0U);
  EXPECT_FALSE(store_.machine().next_deadline().has_value());
}

TEST_F(DividingStore, ARunningSnapshotKeepsTheKeysThatAreRemovedMeanwhile) {
  Line("RPUSH a x y");
  Machine& machine = store_.machine();
  const uint64_t digest = machine.Digest();
  std::string bytes;
  machine.BeginSnapshot();
  store_.ApplyGroup(whole_, upper_);
  store_.ApplyGroup(upper_);
  while (machine.SnapshotStep(5000, bytes)) store_.Pulse();
  Machine loaded;
  ASSERT_TRUE(Load(loaded, bytes, Index(1)).ok());
  EXPECT_EQ(loaded.Digest(), digest);
  EXPECT_EQ(machine.KeyCount(0), kKeys + 1 - lower_keys_);
}

TEST_F(DividingStore, RemovedKeysDoNotEnlargeTheStepsOfARunningSnapshot) {
  constexpr size_t kStepBytes = 5000;
  const std::string value(1000, 'v');
  for (int i = 0; i < 500; ++i) {
    store_.Bytes({"SET", "{b}" + std::to_string(i), value});
    store_.Bytes({"SET", "{a}" + std::to_string(i), value, "PX", "10"});
  }
  store_.Bytes({"SET", "{b}large", std::string(200'000, 'v')});
  Machine& machine = store_.machine();
  const uint64_t digest = machine.Digest();
  std::string bytes;
  machine.BeginSnapshot();
  machine.SnapshotStep(1, bytes);
  store_.ApplyGroup(whole_, upper_);
  store_.ApplyGroup(upper_);
  Advance(20);
  while (machine.group().sweeps() || machine.next_deadline()) store_.Pulse();
  for (bool more = true; more;) {
    const size_t before = bytes.size();
    more = machine.SnapshotStep(kStepBytes, bytes);
    ASSERT_LT(bytes.size() - before, kStepBytes + 2 * value.size());
  }
  Machine loaded;
  ASSERT_TRUE(Load(loaded, bytes, Index(1)).ok());
  EXPECT_EQ(loaded.Digest(), digest);
}

TEST_F(DividingStore, ANewGroupKnowsTheOldOneInTheseGoldenBytes) {
  store_.ApplyGroup(whole_, upper_);
  store_.ApplyGroup(upper_);
  std::string bytes;
  store_.machine().group().Save(bytes);
  const std::string upper = "\x09\0\0\0\0\0\0\0\1\5\1\0\x20\xff\x3f\0\1\2\1y"s;
  const std::string lower = "\0\0\0\0\0\0\0\0\1\5\1\0\0\xff\x1f\0\1\1\1x"s;
  EXPECT_EQ(bytes, upper + "\0\0\0"s + lower);
  bytes.pop_back();
  EXPECT_FALSE(GroupState().Load(bytes));
}

}  // namespace
}  // namespace kvorum::store
