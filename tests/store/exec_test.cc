// SPDX-License-Identifier: Apache-2.0
#include "store/entry/exec.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "store/command/families.h"
#include "store/keyspace/recent_changes.h"
#include "tests/store/fixture.h"
#include "tests/store/printable.h"

namespace kvorum::store {
namespace {

using Views = std::vector<std::string_view>;

// An entry with one transaction of these steps.
std::string Exec(Machine& machine, Index looked_at, const std::vector<WatchedKey>& watches,
                 const std::vector<std::string>& steps) {
  const std::string watched = EncodeWatches(looked_at, watches);
  Views argv = {"exec", "k", watched};
  argv.insert(argv.end(), steps.begin(), steps.end());
  EnvelopeWriter writer;
  writer.Add(Opcode::kExec, 0, nullptr, argv);
  Replies replies(resp::Protocol::kResp2);
  machine.Apply(machine.applied() + 1, writer.Finish(1000, 7), &replies);
  return Printable(replies.bytes());
}

// Applies an entry with this command alone.
void Apply(Machine& machine, std::string_view line) {
  Views argv;
  for (size_t at = 0; at < line.size();) {
    const size_t end = std::min(line.find(' ', at), line.size());
    argv.push_back(line.substr(at, end - at));
    at = end + 1;
  }
  EnvelopeWriter writer;
  writer.Add(StoreIndex().Find(argv[0])->opcode, 0, nullptr, argv);
  machine.Apply(machine.applied() + 1, writer.Finish(1000, 7), nullptr);
}

std::string Step(const Views& argv, uint8_t database = 0) { return EncodeStep(database, argv); }

TEST(Exec, RunsAllStepsInOrderAndRepliesToEach) {
  Machine machine;
  EXPECT_EQ(Exec(machine, Index(0), {},
                 {Step({"SET", "k", "1"}), Step({"INCR", "k"}), EncodeReplyStep("+PONG\r\n"),
                  Step({"GET", "k"}), Step({"SADD", "k", "a"}), Step({"SET", "k", "3"}, 2),
                  Step({"NOSUCH"}), Step({"GET"}), "x", "", Step({"GET", "k"}, 2)}),
            "1) OK\n2) (integer) 2\n3) PONG\n4) \"2\"\n"
            "5) (error) WRONGTYPE Operation against a key holding the wrong kind of value\n"
            "6) OK\n7) (error) ERR unknown command 'NOSUCH', with args beginning with: \n"
            "8) (error) ERR wrong number of arguments for 'get' command\n"
            "9) (error) ERR malformed command in a transaction\n"
            "10) (error) ERR malformed command in a transaction\n11) \"3\"");
}

TEST(Exec, RunsOnlyIfAllConditionsHold) {
  Machine machine;
  const auto exec = [&](Views conditions, uint8_t database = 0) {
    conditions.insert(conditions.begin(), "EXEC");
    return Exec(machine, Index(0), {},
                {EncodeConditions(database, conditions), Step({"INCR", "n"})});
  };
  machine.Apply(Index(1), EncodeFeatureRaise(kConditionalExecLevel, 1000), nullptr);
  Apply(machine, "SET k 7");
  Apply(machine, "SADD set m");
  for (const Views& fails :
       {Views{"IFEQ", "k", "07"}, Views{"IFEQ", "none", ""}, Views{"ifne", "k", "7"},
        Views{"NX", "set"}, Views{"XX", "k", "XX", "none"}, Views{"NX", "k", "IFEQ", "set", "m"}})
    EXPECT_EQ(exec(fails), "(nil array)") << fails[0] << " " << fails[1];
  EXPECT_EQ(exec({"XX", "k"}, 1), "(nil array)");
  const std::string aborted = "(error) EXECABORT Transaction discarded because of: ";
  EXPECT_TRUE(exec({"IFNE", "set", "m"}).starts_with(aborted + "WRONGTYPE"));
  for (const Views& bad : {Views{"NX", "k", "IFEQ", "k"}, Views{"NX"}, Views{"IF", "k"}})
    EXPECT_EQ(exec(bad), aborted + "invalid check condition syntax");
  EXPECT_EQ(exec({"IFEQ", "k", "7", "IFNE", "k", "8", "IFNE", "none", "", "NX", "n", "XX", "set"}),
            "1) (integer) 1");
  EXPECT_EQ(exec({"NX", "n"}), "(nil array)");
}

TEST(Exec, AWatchedKeyThatHasChangedMeansThatNothingIsDone) {
  Machine machine;
  Apply(machine, "SET k 1");
  const Index looked_at = machine.applied();
  const std::vector<std::string> steps = {Step({"INCR", "k"})};
  EXPECT_EQ(Exec(machine, looked_at, {{0, "k"}, {0, "other"}}, steps), "1) (integer) 2");
  EXPECT_EQ(Exec(machine, looked_at, {{0, "k"}}, steps), "(nil array)") << "by the first one";
  EXPECT_EQ(Exec(machine, looked_at, {{1, "k"}}, steps), "1) (integer) 3") << "another database";
  EXPECT_EQ(Exec(machine, machine.applied(), {{0, "k"}}, steps), "1) (integer) 4");
}

TEST(Exec, WatchedKeysAreTouchedByWhateverChangesThem) {
  const std::vector<std::string> steps = {Step({"GET", "k"})};
  for (const std::string_view change :
       {"SET k v", "DEL k", "EXPIRE k 100", "RENAME k x", "RENAME other k", "MOVE k 1", "FLUSHDB",
        "FLUSHALL", "SWAPDB 0 3", "GETEX k PERSIST", "SREM s a"}) {
    Machine machine;
    for (const std::string_view line : {"SET k v EX 1000", "SET other v", "SADD s a b"}) {
      Apply(machine, line);
    }
    const std::vector<WatchedKey> watched = {{0, change == "SREM s a" ? "s" : "k"}};
    const Index looked_at = machine.applied();
    for (const std::string_view line : {"SET unrelated v", "SADD s a", "SET k v NX"}) {
      Apply(machine, line);
    }
    EXPECT_NE(Exec(machine, looked_at, watched, steps), "(nil array)") << change;
    Apply(machine, change);
    EXPECT_EQ(Exec(machine, looked_at, watched, steps), "(nil array)") << change;
  }
}

TEST(Exec, WhatWasChangedLatelySurvivesASnapshot) {
  Machine machine;
  Exec(machine, Index(0), {}, {Step({"SET", "k", "1"})});
  const std::string stream = TakeSnapshot(machine);
  Machine loaded;
  ASSERT_TRUE(Load(loaded, stream, machine.applied()).ok());
  EXPECT_EQ(loaded.Digest(), machine.Digest());
  EXPECT_EQ(Exec(loaded, Index(0), {{0, "k"}}, {Step({"GET", "k"})}), "(nil array)");
  EXPECT_EQ(Exec(loaded, Index(1), {{0, "k"}}, {Step({"GET", "k"})}), "1) \"1\"");
}

TEST(Exec, MoreChangesThanAreRememberedCountAsChanges) {
  Machine machine;
  std::vector<std::string> steps;
  for (size_t i = 0; i <= RecentChanges::kRemembered; ++i) {
    steps.push_back(Step({"SET", std::to_string(i), "v"}));
  }
  Exec(machine, Index(0), {}, steps);
  EXPECT_EQ(Exec(machine, Index(0), {{0, "untouched"}}, {Step({"GET", "k"})}), "(nil array)");
  EXPECT_EQ(Exec(machine, Index(1), {{0, "untouched"}}, {Step({"GET", "k"})}), "1) (nil)");
}

}  // namespace
}  // namespace kvorum::store
