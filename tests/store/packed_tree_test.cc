// SPDX-License-Identifier: Apache-2.0
#include "store/tree/packed_tree.h"

#include <gtest/gtest.h>
#include <xxhash.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/rng.h"

namespace kvorum::store {
namespace {

// Gives few different keys, so that many elements share one.
uint64_t FewKeys(std::string_view element) {
  return XXH3_64bits(element.data(), element.size()) >> 60;
}
uint64_t ManyKeys(std::string_view element) { return XXH3_64bits(element.data(), element.size()); }

// A tree, and a vector with the expected content.
struct Pair {
  RecordHeap& heap;
  PackedTree::Key key;
  PackedTree tree{};
  std::vector<std::string> model{};

  void Check() const {
    tree.CheckInvariants(key);
    ASSERT_EQ(tree.size(), model.size());
    size_t i = 0;
    for (auto at = tree.Begin(); !at.AtEnd(); at.Next()) ASSERT_EQ(*at, model[i++]);
    ASSERT_EQ(i, model.size());
    if (model.empty()) return;
    auto at = tree.At(model.size());
    while (i > 0) {
      at.Previous();
      ASSERT_EQ(*at, model[--i]);
    }
    ASSERT_TRUE(at.AtBegin());
  }
  [[nodiscard]] bool Before(std::string_view a, std::string_view b) const {
    return key(a) != key(b) ? key(a) < key(b) : a < b;
  }
  void InsertSorted(const std::string& element) {
    const auto before = [&](std::string_view other) { return other < element; };
    const auto at = tree.Seek(key, key(element), before);
    const auto place =
        std::lower_bound(model.begin(), model.end(), element,
                         [&](const std::string& a, const std::string& b) { return Before(a, b); });
    ASSERT_EQ(tree.RankOf(at), static_cast<size_t>(place - model.begin()));
    const auto found = tree.Find(key, key(element), before,
                                 [&](std::string_view other) { return other == element; });
    const bool there = place != model.end() && *place == element;
    ASSERT_EQ(!found.AtEnd(), there);
    if (there) {
      ASSERT_EQ(tree.RankOf(found), static_cast<size_t>(place - model.begin()));
      tree.Replace(heap, key, found, element);
    } else {
      tree.Insert(heap, key, at, element);
      model.insert(place, element);
    }
  }
};

std::string AnyElement(Rng& rng) {
  if (rng.OneIn(1, 200)) return std::string(rng.Below(5000), static_cast<char>('a' + rng.Below(9)));
  return std::string(rng.Below(3) * 20, 'x') + std::to_string(rng.Below(100'000));
}

void EraseAny(Pair& pair, Rng& rng) {
  if (pair.model.empty()) return;
  const size_t first = rng.Below(pair.model.size());
  const size_t count = rng.OneIn(1, 50) ? rng.Below(pair.model.size() - first) : 1;
  if (count == 1) {
    pair.tree.Erase(pair.heap, pair.key, pair.tree.At(first));
  } else {
    pair.tree.EraseRange(pair.heap, pair.key, first, count);
  }
  const auto from = pair.model.begin() + static_cast<ptrdiff_t>(first);
  pair.model.erase(from, from + static_cast<ptrdiff_t>(count));
}

void FreeAll(RecordHeap& heap) {
  while (PackedTree::FreeSome(heap, 10)) {
  }
}

TEST(PackedTree, SortedTreesHoldWhatAVectorHolds) {
  for (const PackedTree::Key key : {FewKeys, ManyKeys}) {
    for (uint64_t seed = 0; seed < 10; ++seed) {
      Rng rng(seed);
      RecordHeap heap;
      Pair pair{heap, key};
      for (int step = 0; step < 6000; ++step) {
        const bool grow = (step / 1500) % 2 == 0;
        if (rng.OneIn(grow ? 9 : 3, 10)) {
          pair.InsertSorted(AnyElement(rng));
        } else {
          EraseAny(pair, rng);
        }
        if (step % 500 == 0) pair.Check();
      }
      pair.Check();
      pair.tree.Free(heap);
      FreeAll(heap);
    }
  }
}

TEST(PackedTree, SequencesHoldWhatAVectorHolds) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Rng rng(seed);
    RecordHeap heap;
    Pair pair{heap, PackedTree::kSequence};
    for (int step = 0; step < 6000; ++step) {
      const bool grow = (step / 1500) % 2 == 0;
      const std::string element = AnyElement(rng);
      if (!rng.OneIn(grow ? 9 : 3, 10)) {
        EraseAny(pair, rng);
      } else if (rng.OneIn(1, 10) && !pair.model.empty()) {
        const size_t at = rng.Below(pair.model.size());
        pair.tree.Replace(heap, pair.key, pair.tree.At(at), element);
        pair.model[at] = element;
      } else {
        // Mostly at an end, as lists are used.
        const size_t size = pair.model.size();
        const size_t at = seed % 3 == 0 ? rng.Below(size + 1) : seed % 3 == 1 ? 0 : size;
        pair.tree.Insert(heap, pair.key, pair.tree.At(at), element);
        pair.model.insert(pair.model.begin() + static_cast<ptrdiff_t>(at), element);
      }
      if (step % 100 == 0) (void)pair.tree.Fingerprint(pair.key);
      if (step % 500 == 0) pair.Check();
    }
    pair.Check();
    pair.tree.Free(heap);
    FreeAll(heap);
  }
}

TEST(PackedTree, AChangeOfOneOwnerIsNotSeenByTheOther) {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    Rng rng(seed);
    RecordHeap heap;
    const PackedTree::Key key = seed % 2 == 0 ? ManyKeys : FewKeys;
    std::vector<Pair> pairs = {{heap, key}};
    for (int step = 0; step < 8000; ++step) {
      Pair& pair = pairs[rng.Below(pairs.size())];
      if (rng.OneIn(3, 5)) {
        pair.InsertSorted(AnyElement(rng));
      } else {
        EraseAny(pair, rng);
      }
      if (!rng.OneIn(1, 200)) continue;
      if (pairs.size() < 5) {
        pairs.push_back({heap, key, pair.tree.Share(heap), pair.model});
      } else {
        pairs.back().Check();
        pairs.back().tree.Free(heap);
        pairs.pop_back();
      }
    }
    for (Pair& pair : pairs) {
      pair.Check();
      pair.tree.Free(heap);
    }
    FreeAll(heap);
  }
}

TEST(PackedTree, FingerprintsDependOnTheContentAlone) {
  Rng rng(1);
  RecordHeap heap;
  for (const PackedTree::Key key : {PackedTree::Key{ManyKeys}, PackedTree::kSequence}) {
    Pair one{heap, key};
    for (int i = 0; i < 3000; ++i) {
      const std::string element = std::to_string(rng.Next());
      if (key != PackedTree::kSequence) {
        one.InsertSorted(element);
        continue;
      }
      const size_t at = rng.Below(one.model.size() + 1);
      one.tree.Insert(heap, key, one.tree.At(at), element);
      one.model.insert(one.model.begin() + static_cast<ptrdiff_t>(at), element);
    }
    // The same elements with another history: inserted at the front, with others that are removed
    // again.
    PackedTree other;
    for (const std::string& element : one.model) {
      other.Append(heap, key, element);
      other.Append(heap, key, "zzz");
      other.Erase(heap, key, other.At(other.size() - 1));
    }
    EXPECT_EQ(other.Fingerprint(key), one.tree.Fingerprint(key));
    const std::string last = one.model.back();
    other.Erase(heap, key, other.At(other.size() - 1));
    EXPECT_NE(other.Fingerprint(key), one.tree.Fingerprint(key));
    if (key == PackedTree::kSequence) {
      other.Insert(heap, key, other.At(other.size() - 1), last);
      EXPECT_NE(other.Fingerprint(key), one.tree.Fingerprint(key)) << "the order counts";
    }
    other.Free(heap);
    one.tree.Free(heap);
  }
  FreeAll(heap);
}

TEST(PackedTree, ANodeWithAsManyOwnersAsCanBeCountedIsCopied) {
  RecordHeap heap;
  PackedTree tree;
  for (int i = 0; i < 1000; ++i) tree.Append(heap, PackedTree::kSequence, std::to_string(i));
  std::vector<PackedTree> shared;
  for (int i = 0; i < 70'000; ++i) shared.push_back(tree.Share(heap));
  for (PackedTree& other : shared) {
    ASSERT_EQ(*other.At(500), "500");
    other.Free(heap);
  }
  tree.CheckInvariants(PackedTree::kSequence);
  tree.Free(heap);
  FreeAll(heap);
}

TEST(PackedTree, ALargeElementStaysWhereItIsWhenItGetsNeighbours) {
  RecordHeap heap;
  PackedTree tree;
  tree.Append(heap, PackedTree::kSequence, std::string(100'000, 'x'));
  const char* const place = (*tree.Begin()).data();
  for (size_t before = 0; before < 100; ++before) {
    tree.Insert(heap, PackedTree::kSequence, tree.At(before + 1), "behind");
    tree.Insert(heap, PackedTree::kSequence, tree.At(before), "before");
    ASSERT_TRUE((*tree.At(before + 1)).data() == place);
  }
  tree.CheckInvariants(PackedTree::kSequence);
  EXPECT_EQ(*tree.At(99), "before");
  EXPECT_EQ(*tree.At(101), "behind");
  tree.Free(heap);
  FreeAll(heap);
}

TEST(PackedTree, GrowingAtAnEndLeavesFullLeaves) {
  RecordHeap heap;
  for (const bool front : {false, true}) {
    PackedTree tree;
    constexpr size_t kCount = 10'000;
    for (size_t i = 0; i < kCount; ++i) {
      tree.Insert(heap, PackedTree::kSequence, tree.At(front ? 0 : i), std::string(32, 'x'));
    }
    EXPECT_LT(tree.MemoryBytes(), kCount * 36);
    tree.Free(heap);
  }
  FreeAll(heap);
}

}  // namespace
}  // namespace kvorum::store
