// SPDX-License-Identifier: Apache-2.0
//
// Code that saves time or memory, beside the slow and obvious way.
#include <algorithm>
#include <bit>
#include <string>
#include <vector>

#include <gtest/gtest.h>
#include "base/rng.h"
#include "store/geo/geo_finder.h"
#include "store/streams/stream_value.h"
#include "store/strings/bit_operation.h"
#include "store/strings/hyperloglog.h"
#include "store/strings/vectors.h"
#include "tests/store/fixture.h"

namespace kvorum::store {

namespace {

std::string AnyBytes(Rng& rng, size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(rng.Below(256));
  return bytes;
}

TEST(FastPaths, BothCopiesOfAVectorLoopCountRight) {
  Rng rng(1);
  const std::string bytes = AnyBytes(rng, 1700);
  uint64_t ones = 0;
  for (size_t size = 0; size < bytes.size(); ++size) {
    const std::string_view tail = std::string_view(bytes).substr(bytes.size() - size);
    if (size > 0) ones += std::popcount(static_cast<uint8_t>(tail[0]));
    ASSERT_EQ(CountOnes(tail), ones);
    ASSERT_EQ(WithWidestVectors([&] { return CountOnes(tail); }), ones);
    std::string run(bytes.size(), '\xFF');
    run[size] = 'x';
    ASSERT_EQ(CountLeading(run, '\xFF'), size);
    ASSERT_EQ(WithWidestVectors([&] { return CountLeading(run, '\xFF'); }), size);
  }
}

TEST(FastPaths, BitOperationsCrossBlocksAndEnds) {
  Rng rng(1);
  const std::string texts[] = {AnyBytes(rng, 9001), AnyBytes(rng, 17'003), AnyBytes(rng, 8500)};
  const std::string_view sources[] = {texts[0], texts[1], texts[2]};
  for (size_t operation = 0; operation < 8; ++operation) {
    std::string out(texts[1].size(), '?');
    CombineBits(static_cast<BitOperation>(operation), sources, out);
    for (size_t i = 0; i < out.size(); ++i) {
      const auto at = [&](size_t n) { return i < texts[n].size() ? texts[n][i] : '\0'; };
      const char a = at(0);
      const char b = at(1);
      const char c = at(2);
      const int expected[] = {a & b & c,    a | b | c,    a ^ b ^ c,   ~a,
                              a & ~(b | c), ~a & (b | c), a & (b | c), (a ^ b ^ c) & ~(a & b & c)};
      ASSERT_EQ(out[i], static_cast<char>(expected[operation])) << operation << " at " << i;
    }
  }
}

TEST(FastPaths, DenseRegistersArePackedAsOneByOne) {
  Rng rng(1);
  HyperLogLog::Registers registers{};
  HyperLogLog raised;
  for (size_t i = 0; i < registers.size(); ++i) {
    registers[i] = static_cast<uint8_t>(rng.Below(64));
    raised.Raise(i, registers[i]);
  }
  HyperLogLog packed;
  packed.AssignDense(registers);
  EXPECT_EQ(packed.bytes(), raised.bytes());
  HyperLogLog::Registers read{};
  ASSERT_TRUE(HyperLogLog::Merge(raised.bytes(), read));
  EXPECT_EQ(read, registers);
}

TEST(FastPaths, PackedRegistersAreRaisedAsOneByOne) {
  Rng rng(1);
  for (int round = 0; round < 20; ++round) {
    HyperLogLog values[2];
    HyperLogLog expected;
    for (HyperLogLog& value : values) {
      for (size_t i = 0; i < HyperLogLog::kRegisters; ++i) {
        const auto number = static_cast<uint8_t>(rng.Below(64));
        value.Raise(i, number);
        expected.Raise(i, number);
      }
    }
    values[0].RaiseDense(values[1].bytes());
    ASSERT_EQ(values[0].bytes(), expected.bytes());
  }
}

TEST(FastPaths, BitopWritesOverAnyTargetOfTheSameSize) {
  Store store;
  store.Run({"MSET", "a", "abc", "b", "   ", "number", "123", "text", "xyz"});
  store.Run({"SET", "mortal", "xyz", "EX", "100"});
  for (const char* target : {"number", "text", "mortal", "b"}) {
    EXPECT_EQ(store.Bytes({"BITOP", "XOR", target, "a", "missing", "b"}), ":3\r\n");
    EXPECT_EQ(store.Bytes({"GET", target}), "$3\r\nABC\r\n");
    EXPECT_EQ(store.Bytes({"TTL", target}), ":-1\r\n");
    EXPECT_EQ(store.Bytes({"OBJECT", "ENCODING", target}), "$3\r\nraw\r\n");
  }
}

TEST(FastPaths, AMergeIntoADenseCountEqualsOneIntoANewKey) {
  Store store;
  for (int i = 0; i < 8000; ++i) store.Run({"PFADD", i % 2 == 0 ? "a" : "b", std::to_string(i)});
  ASSERT_EQ(store.Bytes({"STRLEN", "a"}), ":12304\r\n");
  store.Run({"PFMERGE", "new", "a", "b"});
  store.Run({"PFMERGE", "a", "b", "a"});
  EXPECT_EQ(store.Bytes({"GET", "a"}), store.Bytes({"GET", "new"}));
}

TEST(FastPaths, ACopyOfAStreamIsTrimmedByTheBytesOfItsEntries) {
  Store store;
  for (int i = 0; i < 10; ++i) store.Run({"XADD", "a", "*", "name", std::string(1500, 'x')});
  store.Run({"COPY", "a", "b"});
  EXPECT_EQ(store.Bytes({"XTRIM", "b", "MAXLEN", "~", "9"}), ":0\r\n");
  EXPECT_EQ(store.Bytes({"XTRIM", "b", "MAXLEN", "~", "8"}), ":2\r\n");
}

std::vector<std::string_view> MeasureAll(const ZsetValue& zset, const GeoShape& shape,
                                         double reach) {
  std::vector<std::string_view> found;
  for (const GeoCell& cell : CellsOf(shape)) {
    auto at = zset.At(zset.CountBelow(cell.FirstScore(), false));
    for (; !at.AtEnd() && ScoreOf(*at) < cell.EndScore(); at.Next()) {
      double distance = 0;
      const bool inside = shape.Contains(GeoCell::FromScore(ScoreOf(*at)).Center(), distance);
      if (inside && distance <= reach) found.push_back(*at);
    }
  }
  return found;
}

TEST(FastPaths, GeoSearchMissesNothingAtTheBordersOfTheMap) {
  Rng rng(1);
  const auto any_position = [&] {
    constexpr Position kCrowded[] = {{0, 0},     {180, 85},   {-180, 85},
                                     {180, -30}, {-180, -30}, {9, -84}};
    const Position& near = kCrowded[rng.Below(std::size(kCrowded))];
    const double step = 0.1 / static_cast<double>(uint64_t{1} << rng.Below(20));
    const auto moved = [&](double from, double most) {
      return std::clamp(from + (static_cast<double>(rng.Below(2000)) - 1000) * step, -most, most);
    };
    return Position{moved(near.longitude, kMostLongitude), moved(near.latitude, kMostLatitude)};
  };
  const auto any_length = [&] {
    return static_cast<double>(rng.Below(uint64_t{1} << rng.Below(27)));
  };
  RecordHeap heap;
  ZsetValue* const zset = ZsetValue::New(heap);
  for (int i = 0; i < 4000; ++i)
    zset->Add(std::to_string(i), GeoCell::Of(any_position(), GeoCell::kMostSteps).FirstScore());
  for (int round = 0; round < 400; ++round) {
    const GeoShape shape{any_position(), round % 2 == 0, any_length(), any_length(), any_length()};
    const auto all = MeasureAll(*zset, shape, 1e9);
    EXPECT_TRUE(
        std::ranges::equal(FindInShape(*zset, shape, SIZE_MAX), all, {}, &GeoMatch::element));
    const auto nearest = FindNearest(*zset, shape, 5, SIZE_MAX);
    double reach = 0;
    for (const GeoMatch& one : nearest) reach = std::max(reach, one.distance);
    EXPECT_GE(nearest.size(), std::min<size_t>(all.size(), 5));
    EXPECT_TRUE(
        std::ranges::equal(nearest, MeasureAll(*zset, shape, reach), {}, &GeoMatch::element));
  }
  zset->Free();
  PackedTree::FreeSome(heap, SIZE_MAX);
}

TEST(FastPaths, OverwritingInPlaceSparesACopyAndKeepsTheFingerprint) {
  const PackedTree::Key sorted = [](std::string_view) -> uint64_t { return 7; };
  for (const PackedTree::Key key : {sorted, PackedTree::kSequence}) {
    RecordHeap heap;
    const std::string old(100, 'a');
    PackedTree tree;
    for (size_t i = 0; i < 600; ++i) tree.Append(heap, key, old);
    PackedTree copy = tree.Share(heap);
    for (size_t i = 0; i < 600; i += 2) {
      const uint64_t before = tree.Fingerprint(key);
      tree.Replace(heap, key, tree.At(i), std::string(100, 'b'));
      EXPECT_NE(tree.Fingerprint(key), before);
      EXPECT_EQ(*copy.At(i), old);
    }
    for (PackedTree* const one : {&tree, &copy}) {
      one->CheckInvariants(key);
      one->Free(heap);
    }
    PackedTree::FreeSome(heap, SIZE_MAX);
  }
}

TEST(FastPaths, KeysFetchesNothingAheadInADatabaseThatNeverHadAKey) {
  Store store;
  store.Run({"SUNIONSTORE", "to", "nothing"});  // makes the database, and no key
  EXPECT_EQ(store.Bytes({"KEYS", "*"}), "*0\r\n");
}

TEST(FastPaths, SortWithLimitIsAPartOfTheWholeSort) {
  Store store;
  Rng rng(1);
  Words push = {"RPUSH", "list"};
  for (int i = 0; i < 1000; ++i) push.push_back(std::to_string(rng.Below(400)));
  store.Run(push);
  for (const char* const how : {"ASC", "DESC", "ALPHA"}) {
    store.Run({"SORT", "list", how, "STORE", "all"});
    for (const int first : {0, 7, 600, 995, 1000}) {
      EXPECT_EQ(store.Run({"SORT", "list", how, "LIMIT", std::to_string(first), "10"}),
                store.Run({"LRANGE", "all", std::to_string(first), std::to_string(first + 9)}));
    }
  }
}

TEST(FastPaths, UsualNamesOfAStreamSaveMemoryAndAreNoState) {
  RecordHeap heap;
  const std::string name(50, 'n');
  StreamValue* const streams[] = {StreamValue::New(heap), StreamValue::New(heap)};
  std::string saved[2];
  for (size_t i = 0; i < 2; ++i) {
    // The first entries decide the usual names, and are removed.
    for (uint64_t ms = 1; ms <= 100; ++ms)
      streams[i]->Append({ms, 0}, {i == 0 && ms <= 10 ? "other" : name, "1", "", "2"});
    streams[i]->Trim(20);
    streams[i]->Delete({50, 0});
    streams[i]->Save(0, size_t{1} << 20, saved[i]);
  }
  EXPECT_EQ(saved[0], saved[1]);
  EXPECT_EQ(streams[0]->Fingerprint(), streams[1]->Fingerprint());
  streams[1]->ForEachSize([](size_t bytes) {
    EXPECT_EQ(bytes, 51 + 2 + 1 + 2U);
    return true;
  });
  EXPECT_GT(streams[0]->MemoryBytes(), 3 * streams[1]->MemoryBytes());
  for (StreamValue* const stream : streams) stream->Free();
}

}  // namespace

}  // namespace kvorum::store
