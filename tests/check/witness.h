// SPDX-License-Identifier: Apache-2.0
//
// Checks linearizability with a witness. Every operation says at which place of the log it took
// effect, so the order is known. Two things remain, in O(n log n): the order must respect real
// time, and it must explain every reply. The model of tests/model executes the log. So a store that
// is wrong in the same way on every replica is found, too.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "tests/check/history.h"

namespace kvorum::check {

struct LogCommand {
  std::vector<std::string> argv;
  int database = 0;
  // For EXEC after WATCH of kWatchedKey: the newest entry whose changes its node had seen. 0: no
  // key was watched.
  Index looked_at;
};
// The command that stands for the arrival of slots. All keys count as changed by it.
inline constexpr const char* kAdoption = "ADOPT";

struct LogEntry {
  UnixMs time_ms = 0;  // the log's time
  std::vector<LogCommand> commands;
};
// The committed entries from index 1 on. Entries without commands may be missing.
using CommittedLog = std::map<Index, LogEntry>;

// Empty: the history is linearizable in the order of the log. Otherwise what is wrong. Operations
// without a position are not checked, but their commands in the log are executed.
std::string CheckWitness(const CommittedLog& log, const History& history);

// Clients' own values end with ';' and are never used twice.
bool IsUnique(const std::string& argument);

// Checks that each write took effect at most once. A unique value is in the log once at most. It
// must not be there if the history has no operation that wrote it, or only refused ones. Empty: all
// is well.
std::string CheckOnce(const CommittedLog& log, const History& history);

// Gives operations without a position a likely one, as a hint for the search: that of the command
// with their unique value, or of an equal one beside commands that were sent together.
void FindPositions(const CommittedLog& log, History& history);

}  // namespace kvorum::check
