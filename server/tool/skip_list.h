// SPDX-License-Identifier: Apache-2.0
//
// The option --skip: commands that a replay of the Raft log leaves out (docs/troubleshooting.md).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "server/tool/arguments.h"
#include "store/machine.h"

namespace kvorum::server {

// "12.3" is the third command of entry 12, and "12" is the entry.
struct LogPosition {
  Index entry;
  std::optional<uint64_t> command;

  // Nothing: the text is malformed.
  static std::optional<LogPosition> Parse(std::string_view text);
  [[nodiscard]] std::string Text() const;
  friend auto operator<=>(const LogPosition&, const LogPosition&) = default;
};

class SkipList {
 public:
  static Result<SkipList> From(const ToolArguments& arguments);

  [[nodiscard]] bool empty() const { return pending_.empty() && skipped_.empty(); }
  // Call it before the replay. It must start from a snapshot before this entry.
  [[nodiscard]] Index FirstEntry() const;
  // The numbers (from 0) for Machine::Apply, for a valid envelope of which the first `count`
  // commands are wanted. An error: one of the listed commands must not be skipped.
  Result<std::vector<uint32_t>> Take(Index index, std::string_view envelope, uint64_t count);
  // Call it after the replay. Fails if a position was not met, and otherwise prints what was done.
  [[nodiscard]] Status Finish() const;

 private:
  std::set<LogPosition> pending_;
  std::vector<std::string> skipped_;  // "12.3 (eval)"
  uint64_t replayed_after_ = 0;       // commands after the first skipped one
};

}  // namespace kvorum::server
