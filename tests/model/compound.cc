// SPDX-License-Identifier: Apache-2.0
//
// Transactions and scripts, as the checkers write them.
#include "base/check.h"
#include "tests/model/run.h"

namespace kvorum::model {

// EXEC command | command | command ...: the checkers' form of a transaction.
std::vector<std::vector<std::string>> StepsOf(const std::vector<std::string>& argv) {
  std::vector<std::vector<std::string>> steps(1);
  for (size_t i = 1; i < argv.size(); ++i) {
    if (argv[i] == "|") {
      steps.emplace_back();
    } else {
      steps.back().push_back(argv[i]);
    }
  }
  return steps;
}

namespace {

// One command of a transaction or a script.
std::string Inner(const Run& run, const std::vector<std::string>& step) {
  if (step.front() == "acl" || step.front() == "ACL") return "+OK\r\n";  // the model has no users
  const Command* const command = FindCommand(step);
  KV_CHECK(command != nullptr && TakesThatMany(*command, step.size()));
  return command->run({step, run.databases, run.number, run.now, run.display, run.max_string_bytes,
                       run.feature_level, nullptr});
}

}  // namespace

std::string Exec(const Run& run) {
  const std::vector<std::vector<std::string>> steps = StepsOf(run.argv);
  std::string reply = "*" + std::to_string(steps.size()) + "\r\n";
  for (const std::vector<std::string>& step : steps) reply += Inner(run, step);
  return reply;
}

// The model has no Lua. It knows what these scripts do.
std::string Eval(const Run& run) {
  if (run[1] == kReleaseLock) {
    return run.Text(run[3]) == Bulk(run[4]) ? Inner(run, {"DEL", run[3]}) : Integer(0);
  }
  if (run[1] == kCallArguments) return Inner(run, {run.argv.begin() + 3, run.argv.end()});
  if (run[1] == kCountJob) {
    Inner(run, {"INCR", run[3]});
    return Inner(run, {"RPUSH", run[4], run[5]});
  }
  if (run[1] == kPublishNews) return Integer(1);
  if (run[1] == kTransfer) {
    Inner(run, {"HINCRBY", run[3], "n", "-5"});
    Inner(run, {"HINCRBY", run[4], "n", "6"});
    Inner(run, {"HDEL", ReadReply(run.Text("holder")).text, "c"});
    Inner(run, {"HSET", run[4], "c", "token"});
    Inner(run, {"SET", "holder", run[4]});
    return Inner(run, {"INCR", "transfers"});
  }
  KV_CHECK(run[1] == kFailHalfway);
  Inner(run, {"INCR", run[3]});
  return "-ERR value is not an integer or out of range\r\n";
}

}  // namespace kvorum::model
