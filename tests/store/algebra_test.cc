// SPDX-License-Identifier: Apache-2.0
//
// Merges, joins and builders beside the plain way: one search and one insert for each member.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>
#include "base/rng.h"
#include "store/sets/set_builder.h"
#include "store/sets/set_merge.h"
#include "store/zsets/zset_join.h"

namespace kvorum::store {

namespace {

class Algebra : public testing::Test {
 protected:
  ~Algebra() override {
    for (Collection* const value : made_) value->Free();
    PackedTree::FreeSome(heap_, SIZE_MAX);
  }
  template <class Value>
  Value& Make() {
    return static_cast<Value&>(*made_.emplace_back(Value::New(heap_)));
  }
  // Sizes lie around the borders between shapes.
  const SetValue& AnySet(bool integers) {
    constexpr size_t kSizes[] = {1, 5, 64, 128, 129, 300, 512, 513, 4200};
    const size_t size = kSizes[rng_.Below(std::size(kSizes))];
    auto& set = Make<SetValue>();
    if (rng_.OneIn(1, 8)) set.Add(std::string(rng_.Below(3) * 300, 'x'));
    if (rng_.OneIn(1, 3)) set.Add(std::to_string(rng_.OneIn(1, 2) ? INT64_MIN : INT64_MAX));
    while (set.size() < size) {
      const int64_t number = static_cast<int64_t>(rng_.Below(size + size / 4)) - 20;
      set.Add((integers || number % 3 == 0 ? "" : "m") + std::to_string(number));
    }
    return set;
  }
  static void ExpectSame(const Collection& a, const Collection& b) {
    std::string saved_a;
    std::string saved_b;
    a.Save(0, size_t{1} << 30, saved_a);
    b.Save(0, size_t{1} << 30, saved_b);
    EXPECT_EQ(saved_a, saved_b);
    EXPECT_EQ(a.Fingerprint(), b.Fingerprint());
  }
  void ExpectFills(std::vector<ScoredMember> members, const ZsetValue& expected) {
    SortByScore(members);
    auto& filled = Make<ZsetValue>();
    filled.Fill(members);
    ExpectSame(filled, expected);
    filled.Set("later", 1);
    filled.EraseRange(0, filled.size() / 8);
    filled.CheckInvariants();
  }

  Rng rng_{1};
  RecordHeap heap_;
  std::vector<Collection*> made_;
};

TEST_F(Algebra, BuiltTreesKeepTheInvariants) {
  const PackedTree::Key key = [](std::string_view element) -> uint64_t { return element.size(); };
  for (const size_t count : {0, 1, 63, 64, 127, 128, 4000, 6000}) {
    PackedTree::Builder builder(heap_, key);
    for (size_t i = 0; i < count; ++i) builder.Add("a", std::string(100 + i * 600 / count, 'b'));
    PackedTree tree = builder.Finish();
    tree.CheckInvariants(key);
    EXPECT_EQ(tree.size(), count);
    tree.EraseRange(heap_, key, count / 2, count - count / 2);
    tree.CheckInvariants(key);
    tree.Free(heap_);
  }
}

TEST_F(Algebra, SetsAreAsIfAddedOneByOne) {
  for (int round = 0; round < 100; ++round) {
    std::vector<const SetValue*> sets(1 + rng_.Below(4));
    for (const SetValue*& set : sets) set = &AnySet(round % 3 == 0 || rng_.OneIn(1, 4));
    if (rng_.OneIn(1, 6)) sets.push_back(sets.back());
    std::map<std::string_view, size_t> times;
    auto& all = Make<SetValue>();
    for (const SetValue* const set : sets) {
      for (auto at = set->Begin(); !at.AtEnd(); at.Next()) {
        const bool is_new = ++times[*at] == 1;
        ASSERT_EQ(all.Add(*at), is_new);
      }
    }
    auto& united = Make<SetValue>();
    UniteInto(sets, united);
    ExpectSame(united, all);
    for (const bool common : {true, false}) {
      auto& expected = Make<SetValue>();
      for (auto at = sets[0]->Begin(); !at.AtEnd(); at.Next()) {
        if (times[*at] == (common ? sets.size() : 1)) expected.Add(*at);
      }
      auto& built = Make<SetValue>();
      const bool hashed = sets[0]->shape() == SetValue::Shape::kHashtable;
      SetBuilder builder(built, hashed ? SetBuilder::Arrival::kByHash : SetBuilder::Arrival::kAny);
      (common ? Intersect : Subtract)(*sets[0], SetSpan(sets).subspan(1),
                                      [&](std::string_view member) {
                                        builder.Add(member);
                                        return true;
                                      });
      builder.Finish();
      ExpectSame(built, expected);
    }
  }
}

TEST_F(Algebra, SortedSetsAreAsIfAddedOneByOne) {
  for (int round = 0; round < 30; ++round) {
    std::vector<ScoredInput> inputs(1 + rng_.Below(4));
    std::map<std::string_view, std::pair<size_t, double>> times_and_sums;
    for (ScoredInput& input : inputs) {
      const SetValue& names = AnySet(false);
      auto& zset = Make<ZsetValue>();
      for (auto at = names.Begin(); !at.AtEnd(); at.Next()) {
        zset.Add(*at, static_cast<double>(rng_.Below(round % 2 == 0 ? 8 : 5000)) / 4 - 1);
      }
      input = rng_.OneIn(1, 4) ? ScoredInput{.set = &names} : ScoredInput{.zset = &zset};
      input.ForEach([&](std::string_view member, double score) {
        ++times_and_sums[member].first;
        times_and_sums[member].second += score;
        return true;
      });
    }
    auto& all = Make<ZsetValue>();
    auto& common = Make<ZsetValue>();
    auto& only_first = Make<ZsetValue>();
    for (const auto& [member, seen] : times_and_sums) {
      double score = 0;
      all.Add(member, seen.second);
      if (seen.first == inputs.size()) common.Add(member, seen.second);
      if (seen.first == 1 && inputs[0].Score(member, score)) only_first.Add(member, score);
    }
    ExpectFills(DifferenceOf(inputs), only_first);
    ExpectFills(UnionOf(inputs, Aggregate::kSum, SIZE_MAX), all);
    ExpectFills(IntersectionOf(inputs, Aggregate::kSum), common);
    EXPECT_EQ(CountCommon(inputs), common.size());
    SortBySize(inputs);
    for (const size_t limit : {1, 15, 5000})
      EXPECT_TRUE(!MembersUntilCommon(inputs, limit) || common.size() >= limit);
  }
}

}  // namespace

}  // namespace kvorum::store
