// SPDX-License-Identifier: Apache-2.0
//
// SAVE while another snapshot is being written, and after one has failed.
#include <gtest/gtest.h>

#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

constexpr uint32_t kLogEntries = 1000;

class SaveDuringSnapshot : public testing::Test {
 protected:
  [[nodiscard]] const replica::Member& member() { return one.node().node().member(); }

  // Returns the reply, without waiting for a snapshot to finish.
  std::string Ask(const std::vector<std::string>& words) {
    one.node().Push(client, Multibulk(words));
    for (int i = 0; i < 1000 && client.received.empty(); ++i) one.node().Turn();
    one.node().Turn();
    return std::exchange(client.received, {});
  }
  // A snapshot of these keys takes many turns.
  void Fill() {
    std::vector<std::string> words = {"MSET"};
    for (int i = 0; i < 4000; ++i)
      words.insert(words.end(), {std::to_string(i), std::string(1000, 'x')});
    EXPECT_EQ(Ask(words), "+OK\r\n");
  }

  OneNode one{[](Config& config) { config.snapshot_log_entries = kLogEntries; }};
  TestClient& client = one.Connect();
};

TEST_F(SaveDuringSnapshot, WaitsForALogCompactionAndIncludesLaterWrites) {
  Fill();
  for (uint32_t i = 0; i < kLogEntries && !member().taker().running(); ++i) Ask({"INCR", "n"});
  EXPECT_EQ(Ask({"SET", "later", "1"}), "+OK\r\n");
  const Index later = member().applied();
  ASSERT_TRUE(member().taker().running());
  ASSERT_LT(member().taker().meta()->index, later);
  EXPECT_EQ(one.Send(client, Multibulk({"SAVE"})), "+OK\r\n");
  EXPECT_GE(member().core().snapshot().index, later);
}

TEST_F(SaveDuringSnapshot, IsRefusedDuringABgsave) {
  Fill();
  EXPECT_EQ(Ask({"BGSAVE"}), "+Background saving started\r\n");
  EXPECT_EQ(Ask({"SAVE"}), "-ERR Background save already in progress\r\n");
}

TEST_F(SaveDuringSnapshot, WaitsForARewriteAndForAnotherClientsSave) {
  for (const char* const command : {"BGREWRITEAOF", "SAVE"}) {
    Fill();
    Ask({"BGSAVE"});
    Ask({"BGSAVE", "CANCEL"});
    one.group().Settle();
    one.node().Push(one.Connect(), Multibulk({command}));
    Ask({"PING"});
    ASSERT_TRUE(member().taker().running()) << command;
    EXPECT_EQ(one.Send(client, Multibulk({"SAVE"})), "+OK\r\n") << command;
  }
}

TEST_F(SaveDuringSnapshot, ReportsOnlyItsOwnFailureAndLogsTheCause) {
  for (const std::string& request : {Multibulk({"SAVE"}), Multibulk({"RAFT", "BACKUP"})}) {
    Fill();
    one.node().files().FailNth(disk::Operation::kRename, 1, disk::FaultKind::kNoSpace);
    EXPECT_EQ(one.Send(client, request), "-ERR the snapshot could not be written: see the log\r\n");
    EXPECT_NE(one.node().logged().back().find("a snapshot has failed: "), std::string::npos);
    EXPECT_NE(one.Send(client, request).at(0), '-');
    EXPECT_EQ(member().core().snapshot().index, member().applied());
  }
}

}  // namespace
}  // namespace kvorum::server
