// SPDX-License-Identifier: Apache-2.0
//
// The recovery point that --index and --before choose.
#pragma once

#include <optional>

#include "base/time_text.h"
#include "raft/types.h"
#include "server/tool/arguments.h"
#include "server/tool/skip_list.h"

namespace kvorum::server {

// The state right before a command.
struct Moment {
  static constexpr Index kEnd{UINT64_MAX};

  Index entry = kEnd;
  uint64_t command = 1;
  std::optional<UnixMs> time;  // --before: `entry` is still to be found
  bool allows_idle = false;    // an archive may end before `time`

  [[nodiscard]] bool IsGiven() const { return entry != kEnd || time; }
  [[nodiscard]] uint64_t CommandsOf(Index index) const {
    return index == entry ? command - 1 : UINT64_MAX;
  }
  // By the time of the next entry, keys may have expired that were there at `time`.
  [[nodiscard]] Index LastEntry() const { return time ? entry - 1 : entry; }
  // Takes the first entry at or after `time`, and tells the user.
  void Found(const raft::Entry& first);
};

// Which state of a log is wanted. By default it is the last one.
struct RecoveryPoint {
  Moment moment{};
  SkipList skips{};
  std::string history{};  // in an archive; empty: its only one

  // From --index, --before, --allow-idle, --skip and --history.
  static Result<RecoveryPoint> From(const ToolArguments& arguments);
};

Result<Moment> MomentIn(const ToolArguments& arguments);
// The error for a malformed --index.
Status BadIndex();

}  // namespace kvorum::server
