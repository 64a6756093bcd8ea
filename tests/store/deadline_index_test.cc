// SPDX-License-Identifier: Apache-2.0
//
// The index of TTLs against an ordered set, under random changes.
#include "store/keyspace/deadline_index.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"

namespace kvorum::store {
namespace {

class Twins {
 public:
  explicit Twins(uint64_t seed) : rng_(seed) {}
  ~Twins() {
    index_.ForgetSome(SIZE_MAX);
    for (Record* const record : records_) Record::Free(heap_, record);
  }

  // Each phase has its own kind of deadlines and keys, and grows or shrinks the index.
  void RunPhase(uint64_t steps) {
    pattern_ = rng_.Below(7);
    key_pattern_ = rng_.Below(3);
    const uint64_t inserts = rng_.Between(1, 9);
    const uint64_t looks_one_in = rng_.OneIn(1, 2) ? 10 : 20'000;
    const bool expires = rng_.OneIn(1, 3);
    for (uint64_t step = 0; step < steps && !testing::Test::HasFailure(); ++step) {
      if (records_.empty() || rng_.OneIn(inserts, 9)) {
        Insert(index_);
      } else if (expires && rng_.OneIn(1, 2)) {
        Expire();
      } else {
        rng_.OneIn(1, 5) ? Move() : Erase(rng_.Below(records_.size()));
      }
      if (rng_.OneIn(1, looks_one_in)) Look();
      if (rng_.OneIn(1, 50)) index_.MergeSome(rng_.Below(200));
    }
    Look();
    EXPECT_EQ(index_.BrokenInvariant(), "");
    if (rng_.OneIn(1, 3)) MoveLeaves();
    if (rng_.OneIn(1, 5)) Absorb();
  }
  void ExpireAll() {
    while (!model_.empty() && !testing::Test::HasFailure()) Expire();
    EXPECT_TRUE(index_.empty());
  }

 private:
  UnixMs NextDeadline() {
    const auto random = [this](uint64_t below) { return static_cast<UnixMs>(rng_.Below(below)); };
    clock_ += rng_.OneIn(1, pattern_ == 0 ? 300 : 2) ? 1 : 0;
    const UnixMs choices[] = {
        clock_,          clock_,    1'000'000 - clock_,      random(1'000'000),
        500 + random(3), INT64_MAX, clock_ + 100 * random(3)};
    return choices[pattern_];
  }

  void Insert(DeadlineIndex& index) {
    const uint64_t numbers[] = {rng_.Next(), ++serial_ + 1'000'000, 9'000'000 - serial_};
    const std::string key = serial_ == 50 ? "" : "key:" + std::to_string(numbers[key_pattern_]);
    Record* const record = Record::Create(heap_, key, Record::Integer(0), NextDeadline(), 0);
    record->AssignInPlace(Record::Integer(static_cast<int64_t>(records_.size())));
    records_.push_back(record);
    model_.emplace(*record->deadline(), key);
    index.Insert(record);
  }

  // A record's value is its number in records_.
  void Erase(size_t number) {
    Record* const record = records_[number];
    index_.Erase(*record);
    model_.erase({*record->deadline(), std::string(record->key())});
    (records_[number] = records_.back())
        ->AssignInPlace(Record::Integer(static_cast<int64_t>(number)));
    records_.pop_back();
    Record::Free(heap_, record);
  }

  void Expire() {
    ASSERT_EQ(index_.Earliest(), model_.begin()->first);
    const Record& front = index_.Front();
    ASSERT_EQ(front.key(), model_.begin()->second);
    Erase(static_cast<size_t>(front.integer()));
  }

  void Move() {
    Record*& record = records_[rng_.Below(records_.size())];
    record = Record::Move(heap_, record);
    index_.Replace(record);
  }

  void MoveLeaves() {
    const auto slabs = static_cast<SlabPool::Number>(heap_.pool().end());
    for (SlabPool::Number slab = 0; slab < slabs; ++slab) heap_.Drain(slab);
    size_t next = 0;
    for (CompactionBudget budget(9); !leaves_.Compact(heap_, next, budget);)
      budget = CompactionBudget(9);
    for (SlabPool::Number slab = 0; slab < slabs; ++slab) heap_.Reopen(slab);
  }

  void Absorb() {
    DeadlineIndex other(heap_, leaves_);
    for (uint64_t left = rng_.Below(3'000); left > 0; --left) Insert(other);
    index_.Absorb(other);
    EXPECT_TRUE(other.empty());
  }

  void Look() {
    ASSERT_EQ(index_.size(), model_.size());
    if (model_.empty()) return;
    ASSERT_EQ(index_.Earliest(), model_.begin()->first);
    const Record& near = *records_[rng_.Below(records_.size())];
    const std::string key(near.key().substr(0, rng_.Below(30)));
    auto expected = model_.lower_bound({*near.deadline(), key});
    uint64_t left = rng_.Between(1, 150);
    const auto expect = [&](const Record* record) {
      ASSERT_EQ(record == nullptr, expected == model_.end());
      ASSERT_TRUE(record == nullptr || record->key() == expected++->second);
    };
    expect(index_.VisitFrom({*near.deadline(), key}, [&](const Record* record) {
      expect(record);
      return --left > 0 && !testing::Test::HasFailure();
    }));
  }

  Rng rng_;
  RecordHeap heap_;
  DeadlineLeaves leaves_;
  DeadlineIndex index_{heap_, leaves_};
  std::set<std::pair<UnixMs, std::string>> model_;
  std::vector<Record*> records_;
  uint64_t pattern_ = 0;
  uint64_t key_pattern_ = 0;
  uint64_t serial_ = 0;
  UnixMs clock_ = 0;
};

TEST(DeadlineIndex, HasTheOrderOfASet) {
  for (uint64_t seed = 1; seed <= 60 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Twins twins(seed);
    // Only long phases make runs that are too long to stay loose.
    for (int phase = 0; phase < 8; ++phase) twins.RunPhase(seed % 6 == 0 ? 15'000 : 30 * seed);
    twins.ExpireAll();
  }
}

// In the record, and in the leaves with their 64 bytes in the table.
TEST(DeadlineIndex, AKeyTakesFewBytesAlsoUnderChurn) {
  constexpr size_t kKeys = 40'000;
  for (const uint64_t spread : {1, 1'000'000}) {
    Rng rng(spread);
    RecordHeap heap;
    DeadlineLeaves leaves;
    DeadlineIndex index(heap, leaves);
    std::vector<Record*> records;
    records.reserve(kKeys);
    for (size_t i = 0; i < kKeys; ++i)
      records.push_back(Record::Create(heap, std::to_string(i), Record::Integer(0), 0, 0));
    const size_t record_bytes = heap.bytes();
    for (size_t i = 0; i < 8 * kKeys; ++i) {
      Record* const record = records[i < kKeys ? i : rng.Below(kKeys)];
      if (i >= kKeys) index.Erase(*record);
      record->ChangeDeadline(static_cast<UnixMs>(i / 500 + rng.Below(spread)));
      index.Insert(record);
      if (i < kKeys || i % 1'000 != 0) continue;
      ASSERT_LE(4 + (heap.bytes() - record_bytes) * 9 / 8 / kKeys, 24U) << spread << " " << i;
    }
    index.ForgetSome(SIZE_MAX);
    for (Record* const record : records) Record::Free(heap, record);
  }
}

}  // namespace
}  // namespace kvorum::store
