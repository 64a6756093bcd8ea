// SPDX-License-Identifier: Apache-2.0
//
// Sorted sets, compared with a map of scores that is sorted when an order is needed.
#include "store/zsets/zset_value.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"

namespace kvorum::store {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();

TEST(Score, IsWrittenInFewBytesAndOrdered) {
  const std::vector<double> scores = {-kInfinity, -1e300, -1.5,  -1,       -1e-300, 0,
                                      1e-300,     0.1,    1,     2,        246,     247,
                                      1e9,        1.7e9,  1e300, kInfinity};
  for (size_t i = 0; i < scores.size(); ++i) {
    std::string element;
    AppendScore(element, scores[i]);
    EXPECT_EQ(element.size(), ScoreBytes(element));
    EXPECT_TRUE(BeginsWithScore(element + "member"));
    EXPECT_EQ(ScoreOf(element), scores[i]);
    if (i > 0) {
      EXPECT_LT(OrderOf(scores[i - 1]), OrderOf(scores[i]));
    }
  }
  EXPECT_EQ(OrderOf(0.0), OrderOf(-0.0));
  std::string bytes;
  AppendScore(bytes, -0.0);
  EXPECT_FALSE(std::signbit(ScoreOf(bytes)));
  for (const double score : {0.0, 7.0, 246.0}) {
    bytes.clear();
    AppendScore(bytes, score);
    EXPECT_EQ(bytes.size(), 1U);
  }
}

TEST(Score, OthersAreRefused) {
  std::string nan;
  AppendScore(nan, std::nan(""));
  for (const std::string& text :
       {std::string(), std::string(1, '\0'), std::string("\x02\x01"), std::string("\x01\x00", 2),
        // 1, which must be written in one byte
        std::string("\x02\xF0\x3F"),
        // -0
        std::string("\x01\x80"), nan}) {
    EXPECT_FALSE(BeginsWithScore(text));
  }
}

struct Pair {
  RecordHeap heap{};
  ZsetValue* zset = ZsetValue::New(heap);
  std::map<std::string, double> model{};

  ~Pair() {
    zset->Free();
    while (PackedTree::FreeSome(heap, 100)) {
    }
  }
  void Set(const std::string& member, double score) {
    ASSERT_EQ(zset->Set(member, score), !model.contains(member));
    model[member] = score;
  }
  void Erase(const std::string& member) {
    const auto at = zset->Find(member);
    ASSERT_EQ(!at.AtEnd(), model.erase(member) == 1);
    if (!at.AtEnd()) zset->Erase(at);
  }
  [[nodiscard]] std::vector<std::pair<double, std::string>> Sorted() const {
    std::vector<std::pair<double, std::string>> sorted;
    for (const auto& [member, score] : model) sorted.emplace_back(score, member);
    std::sort(sorted.begin(), sorted.end());
    return sorted;
  }
  void Check() const {
    zset->CheckInvariants();
    const auto sorted = Sorted();
    ASSERT_EQ(zset->size(), sorted.size());
    size_t rank = 0;
    for (auto at = zset->Begin(); !at.AtEnd(); at.Next(), ++rank) {
      ASSERT_EQ(ScoreOf(*at), sorted[rank].first);
      ASSERT_EQ(ZsetValue::NameOf(*at), sorted[rank].second);
    }
    for (const double score : {-1.0, 0.0, 3.0, 7.5}) {
      const auto low = std::count_if(sorted.begin(), sorted.end(),
                                     [&](const auto& one) { return one.first < score; });
      const auto high = std::count_if(sorted.begin(), sorted.end(),
                                      [&](const auto& one) { return one.first <= score; });
      ASSERT_EQ(zset->CountBelow(score, false), static_cast<size_t>(low));
      ASSERT_EQ(zset->CountBelow(score, true), static_cast<size_t>(high));
    }
  }
};

// `scores`: how many different scores. With one, the index must also contain members.
TEST(ZsetValue, HoldsWhatAMapHolds) {
  for (const uint64_t scores : {1U, 5U, 100'000U}) {
    for (uint64_t seed = 0; seed < 4; ++seed) {
      Rng rng(seed);
      Pair pair;
      for (int step = 0; step < 6000; ++step) {
        const bool grows = (step / 1500) % 2 == 0;
        const std::string member = "m" + std::to_string(rng.Below(3000));
        if (rng.OneIn(grows ? 9 : 2, 10)) {
          pair.Set(member, static_cast<double>(rng.Below(scores)));
        } else {
          pair.Erase(member);
        }
        if (rng.OneIn(1, 400) && !pair.model.empty()) {
          const size_t first = rng.Below(pair.model.size());
          const size_t count = rng.Below(pair.model.size() - first);
          const auto sorted = pair.Sorted();
          for (size_t i = first; i < first + count; ++i) pair.model.erase(sorted[i].second);
          pair.zset->EraseRange(first, count);
        }
        if (step % 700 == 0) pair.Check();
      }
      pair.Check();
    }
  }
}

// Members differ before, at and behind the end of the beginning that an inner node keeps.
TEST(ZsetValue, BeginningsOfEqualScoresFollowEveryChange) {
  Rng rng(6);
  Pair pair;
  for (int round = 0; round < 6; ++round) {
    auto* const copy = static_cast<ZsetValue*>(pair.zset->Share());
    for (int step = 0; step < 5000; ++step) {
      const std::string member = std::string(rng.Below(18), 'm') + std::to_string(rng.Below(400));
      if (rng.OneIn(round < 3 ? 9 : 1, 10)) {
        pair.Set(member, rng.OneIn(1, 4) ? 0.1 : 0);
      } else {
        pair.Erase(member);
      }
    }
    pair.Check();
    copy->CheckInvariants();
    copy->Free();
  }
}

TEST(ZsetValue, SmallStepsOfScoresKeepTheOrder) {
  Rng rng(7);
  Pair pair;
  for (int i = 0; i < 500; ++i) pair.Set(std::to_string(i), 3 * i);
  for (int step = 1; step <= 10'000; ++step) {
    const std::string member = std::to_string(rng.Below(500));
    pair.Set(member, pair.model[member] + static_cast<double>(rng.Between(-3, 3)));
    if (step % 500 == 0) pair.Check();
  }
}

TEST(ZsetValue, StepsOverNeighboursKeepTheOrder) {
  Rng rng(8);
  Pair pair;
  for (int i = 0; i < 500; ++i) pair.Set(std::to_string(i), 1000 + 7 * i);
  for (int step = 1; step <= 10'000; ++step) {
    const std::string member = std::to_string(rng.Below(500));
    pair.Set(member, pair.model[member] + static_cast<double>(rng.Between(-200, 200)));
    if (step % 500 == 0) pair.Check();
  }
}

// A scan follows the hash of members, so a changed score hides none.
TEST(ZsetValue, AScanGivesEachMemberOnceWhateverItsScoreBecomes) {
  for (const uint64_t scores : {1U, 1000U}) {
    Rng rng(3);
    Pair pair;
    constexpr size_t kMembers = 2000;
    for (size_t i = 0; i < kMembers; ++i) pair.Set(std::to_string(i), 0);
    std::multiset<std::string> seen;
    uint64_t cursor = 0;
    size_t calls = 0;
    do {
      cursor = pair.zset->Scan(cursor, {20}, [&](std::string_view element) {
        seen.emplace(ZsetValue::NameOf(element));
      });
      for (int i = 0; i < 100; ++i) {
        pair.Set(std::to_string(rng.Below(kMembers)), static_cast<double>(rng.Below(scores)));
      }
      ++calls;
    } while (cursor != 0);
    EXPECT_EQ(seen.size(), kMembers);
    EXPECT_EQ(std::set<std::string>(seen.begin(), seen.end()).size(), kMembers);
    EXPECT_EQ(calls, kMembers / 20);
  }
}

TEST(ZsetValue, TheWayToAContentLeavesNoTraceInTheFingerprint) {
  Rng rng(4);
  Pair one;
  Pair other;
  for (int i = 0; i < 500; ++i) one.Set(std::to_string(i), i % 7);
  for (int i = 499; i >= 0; --i) other.Set(std::to_string(i), static_cast<double>(rng.Below(9)));
  EXPECT_NE(one.zset->Fingerprint(), other.zset->Fingerprint());
  for (int i = 0; i < 500; ++i) other.Set(std::to_string(i), i % 7);
  EXPECT_EQ(one.zset->Fingerprint(), other.zset->Fingerprint());
}

// The memory of the value, without its key.
double BytesPerMember(size_t members, size_t member_bytes, bool small_scores) {
  Rng rng(5);
  Pair pair;
  for (size_t i = 0; i < members; ++i) {
    std::string member = std::to_string(rng.Next());
    member.resize(member_bytes, 'x');
    const double score =
        small_scores ? static_cast<double>(i) : static_cast<double>(rng.Next()) / 1e6;
    pair.zset->Set(member, score);
  }
  return static_cast<double>(pair.zset->MemoryBytes()) / static_cast<double>(pair.zset->size());
}

TEST(ZsetValue, TakesLittleMemory) {
  const double large = BytesPerMember(100'000, 20, false);
  const double small = BytesPerMember(10, 8, true);
  RecordProperty("large", std::to_string(large));
  RecordProperty("small", std::to_string(small));
  EXPECT_LT(large, 56);
  EXPECT_LT(small, 16);
}

}  // namespace
}  // namespace kvorum::store
