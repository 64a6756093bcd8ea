// SPDX-License-Identifier: Apache-2.0
//
// Takes a small and a large value of every type through all that generic code does with values.
#include <algorithm>
#include <map>

#include "resp/reply_reader.h"
#include "store/command/type_row.h"
#include "store/keys/rdb_writer.h"
#include "tests/store/moving_slots.h"

namespace kvorum::store {
namespace {

// The body of a script that adds element `i`, with the text `e`, to the key `k`.
const std::map<std::string_view, std::string_view> kSampleWrites = {
    {"string", "call('APPEND', k, e)"},
    {"list", "call('RPUSH', k, e)"},
    {"set", "call('SADD', k, e)"},
    {"zset", "call('ZADD', k, i / 3, e)"},
    {"hash", "call('HSET', k, i, e)"},
    {"stream", "call('XADD', k, i .. '-1', 'field', e)"},
    {"ReJSON-RL",
     "call('JSON.SET', k, '$', '{\"list\":[],\"map\":{}}', 'NX')"
     "call('JSON.ARRAPPEND', k, '$.list', cjson.encode({i / 3, e}))"
     "call('JSON.SET', k, '$.map.m' .. i, cjson.encode(string.rep(e, i % 2)))"},
    {"MBbloom--", "call('BF.INSERT', k, 'ERROR', 1e-40, 'EXPANSION', 3, 'ITEMS', e)"},
};

constexpr const char* kSampleKey = "{t}key";
constexpr int kSampleSizes[] = {2, 6000};

class EveryType : public testing::TestWithParam<const TypeRow*> {
 protected:
  static void Fill(Store& store, int first, int last) {
    ASSERT_TRUE(kSampleWrites.contains(GetParam()->name)) << "the type needs sample commands";
    const std::string script =
        "local call, k = redis.call, KEYS[1] for i = ARGV[1] + 0, ARGV[2] + 0 do "
        "local e = i .. string.rep('x', 60) " +
        std::string(kSampleWrites.at(GetParam()->name)) + " end";
    ASSERT_EQ(
        store.Run({"EVAL", script, "1", kSampleKey, std::to_string(first), std::to_string(last)}),
        "(nil)");
  }

  static std::string DumpOf(Store& store, const std::string& key = kSampleKey) {
    return resp::ValuesIn(store.Bytes({"DUMP", key}))[0];
  }

  static ShownValue Shown(Store& store, const std::string& key) {
    const ValueCheck& check = GetParam()->comparison;
    ShownValue value{resp::ReplyView(store.Bytes({std::string(check.size_command), key})).Number()};
    const Words question = check.content_command(key, value.size);
    if (!question.empty()) value.content = resp::ValuesIn(store.Bytes(question));
    return value;
  }

  static bool Agree(Store& store, const std::string& a, const std::string& b) {
    const auto agree = GetParam()->comparison.agree;
    return agree != nullptr ? agree(Shown(store, a), Shown(store, b))
                            : Shown(store, a) == Shown(store, b);
  }
};

TEST_P(EveryType, PassesDumpAndRestore) {
  for (const int size : kSampleSizes) {
    Store store;
    Fill(store, 1, size);
    EXPECT_EQ(store.Run({"TYPE", kSampleKey}), GetParam()->name);
    EXPECT_EQ(store.Run({"RESTORE", "copy", "0", DumpOf(store)}), "OK");
    EXPECT_TRUE(DumpOf(store, "copy") == DumpOf(store));
    EXPECT_TRUE(Agree(store, kSampleKey, "copy"));
    Fill(store, size + 1, size + 1);
    EXPECT_FALSE(Agree(store, kSampleKey, "copy"));
  }
}

TEST_P(EveryType, IsRefusedBelowItsLevel) {
  if (GetParam()->level == kFirstFeatureLevel) return;
  Store store;
  Fill(store, 1, 2);
  Store older({}, GetParam()->level - 1);
  EXPECT_EQ(older.Run({"RESTORE", "copy", "0", DumpOf(store)}), "(error) ERR Bad data format");
}

TEST_P(EveryType, IsExportedInSlicesWhileItChanges) {
  for (const int size : kSampleSizes) {
    Store store;
    Fill(store, 1, size);
    const std::string dump = DumpOf(store);
    RdbWriter writer(RdbForm::kCommon);
    writer.Write(0, *store.machine().Find(0, kSampleKey));
    std::string file;
    for (int next = size + 1; writer.HasMore(); ++next) {
      file += writer.Take();
      Fill(store, next, next);
      store.machine().MoveEverything();
      store.machine().Housekeep(100);
    }
    constexpr size_t kFooterBytes = 10;
    EXPECT_TRUE((file + writer.Take()).ends_with(dump.substr(1, dump.size() - 1 - kFooterBytes)));
  }
}

TEST_P(EveryType, KeepsItsValueInASnapshotWhileItChanges) {
  for (const int size : kSampleSizes) {
    Store store;
    Fill(store, 1, size);
    const uint64_t digest = store.machine().Digest();
    const Index cut = store.machine().applied();
    store.machine().BeginSnapshot();
    std::string stream;
    for (int next = size + 1; store.machine().SnapshotStep(20'000, stream); ++next)
      Fill(store, next, next);
    Machine loaded;
    ASSERT_TRUE(Load(loaded, stream, cut).ok());
    EXPECT_EQ(loaded.Digest(), digest);
  }
}

TEST_P(EveryType, LeavesDrainingSlabs) {
  for (const int size : kSampleSizes) {
    Store store;
    Fill(store, 1, size);
    Machine& machine = store.machine();
    const uint64_t digest = machine.Digest();
    const size_t bytes = machine.Find(0, kSampleKey)->AllocatedBytes();
    machine.MoveEverything();
    while (machine.compacts()) machine.Housekeep(100);
    EXPECT_EQ(machine.Digest(), digest);
    // A long string is no block of a slab, and a tree's inner nodes may be smaller after their
    // move.
    if (GetParam()->type != Type::kString) {
      EXPECT_GE(machine.stats().compacted_bytes.Get(), bytes / 4);
    }
  }
}

TEST_P(EveryType, MovesToATargetThatRestartsAfterEachPart) {
  for (const int size : kSampleSizes) {
    MovingSlots move({0, kSlots - 1});
    Fill(move.source, 1, size);
    move.Begin();
    for (int next = size + 1;
         !move.keys().walked() || move.keys().next() == SlotExport::Next::kCopy; ++next) {
      move.keys().Walk(SlotExport::kPieceWeight);
      move.Send();
      move.target.Reload();
      if (next % 4 == 0) Fill(move.source, next, next);
    }
    const auto content = ContentIn(move.source.machine(), {});
    move.Close();
    move.Give();
    move.Adopt();
    EXPECT_EQ(move.arriving().failure, "");
    EXPECT_TRUE(ContentIn(move.target.machine(), {}) == content);
  }
}

TEST_P(EveryType, IsRebuiltByItsCommands) {
  if (GetParam()->rebuild == nullptr) return;
  Store source;
  Store target;
  Fill(source, 1, kSampleSizes[1]);
  const auto send = [&](const std::vector<Words>& part) {
    for (const Words& command : part) EXPECT_NE(target.Bytes(command)[0], '-') << command[0];
    return Status::Ok();
  };
  const Collection& value = *source.machine().Find(0, kSampleKey)->collection();
  EXPECT_TRUE(GetParam()->rebuild(value, {.key = kSampleKey, .send = send}).ok());
  EXPECT_TRUE(DumpOf(target) == DumpOf(source));
}

INSTANTIATE_TEST_SUITE_P(Types, EveryType, testing::ValuesIn(TypeRows().begin(), TypeRows().end()),
                         [](const auto& test) {
                           std::string name(test.param->name);
                           std::erase(name, '-');
                           return name;
                         });

}  // namespace
}  // namespace kvorum::store
