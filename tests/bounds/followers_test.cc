// SPDX-License-Identifier: Apache-2.0
//
// Everything that follows changes must stay small while one command makes very many of them.
#include <format>
#include <tuple>

#include "store/command/opcode.h"
#include "tests/bounds/measured_machine.h"

namespace kvorum::store {
namespace {

// WATCH needs no entry, because the recent changes are always kept.
enum Follower : uint8_t {
  kIndex = 1,
  kCapture = 2,
  kNotifications = 4,
  kTracking = 8,
  kReplica = 16,
  kSnapshot = 32,
  kAllFollowers = 63
};

struct Storm {
  std::string_view name;
  int documents;  // before it
  Words command;
};

// Keys have 400 bytes.
std::string ScriptFor(int times, std::string_view body) {
  return std::format(
      "local call, pad = redis.call, string.rep('x', 400) "
      "local function key(i) return 'd:' .. i .. pad end for i = 1, {} do {} end",
      times, body);
}

constexpr int kDocuments = 100'000;
std::vector<Storm> Storms() {
  return {
      {"two keys in turn",
       2,
       {"EVAL", ScriptFor(1'000'000, "call('HINCRBY', key(i % 2), 'n', 1)"), "0"}},
      {"ever new keys",
       0,
       {"EVAL", ScriptFor(kDocuments, "call('HSET', key(i), 'n', i) call('DEL', key(i))"), "0"}},
      {"a script deletes all",
       kDocuments,
       {"EVAL", ScriptFor(kDocuments, "call('DEL', key(i))"), "0"}},
      {"an index goes with its documents", kDocuments, {"FT.DROPINDEX", "dropped", "DD"}},
      {"a flush", kDocuments, {"FLUSHALL"}},
  };
}

class ManyChanges : public testing::TestWithParam<std::tuple<size_t, uint8_t>> {
 protected:
  void Follow(uint8_t followers) {
    Machine& machine = store_.machine();
    if ((followers & kIndex) != 0) store_.Write({"FT.CREATE", "i", "SCHEMA", "n", "NUMERIC"});
    if ((followers & kCapture) != 0)
      store_.Write({"XCAPTURE", "events", "PREFIX", "d:", "EVENTS", "A", "MAXBYTES", "100000"});
    if ((followers & kReplica) != 0) store_.Log(Opcode::kKeepStream, {"keep-stream", "1"});
    store_.Settle();
    machine.changes().Listen((followers & (kNotifications | kTracking)) != 0);
    machine.reads().WantKeys((followers & kTracking) != 0);
    if ((followers & kSnapshot) != 0) machine.BeginSnapshot();
  }

  MeasuredMachine store_;
};

TEST_P(ManyChanges, NeedNoMoreThanTheLimitsGrant) {
  const Storm storm = Storms()[std::get<0>(GetParam())];
  const uint8_t followers = std::get<1>(GetParam());
  store_.Write({"EVAL", ScriptFor(storm.documents, "call('HSET', key(i), 'n', i)"), "0"});
  if (storm.command[0] == "FT.DROPINDEX")
    store_.Write({"FT.CREATE", "dropped", "SCHEMA", "n", "NUMERIC"});
  Follow(followers);
  const MeasuredMachine::Outcome outcome = store_.Run(storm.command);
  EXPECT_FALSE(outcome.reply.starts_with('-')) << storm.name << ": " << outcome.reply;
  // The feed for subscribers and the stream for replicas have a limit each.
  const int64_t most = MeasuredMachine::kHeadroom * (followers == kAllFollowers ? 4 : 2);
  EXPECT_LE(outcome.peak_bytes, most) << "allocated too many bytes: " << storm.name;
  if ((followers & kIndex) == 0 || storm.command[0] == "FLUSHALL") return;  // that drops it
  const size_t left = store_.machine().KeyCount(0) - (store_.machine().Look(0, "events") ? 1 : 0);
  EXPECT_EQ(store_.Run({"FT.SEARCH", "i", "*", "LIMIT", "0", "0"}).reply,
            std::format("*1\r\n:{}\r\n", left));
}

INSTANTIATE_TEST_SUITE_P(AloneAndTogether, ManyChanges,
                         testing::Combine(testing::Range<size_t>(0, Storms().size()),
                                          testing::Values(0, kIndex, kCapture, kNotifications,
                                                          kTracking, kReplica, kSnapshot,
                                                          kAllFollowers)));

}  // namespace
}  // namespace kvorum::store
