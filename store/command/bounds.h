// SPDX-License-Identifier: Apache-2.0
//
// Limits on the memory and the work of one command (docs/limits.md, decision 0022).
//
// Every replica executes every entry, so all must refuse the same commands. Therefore the leader
// writes the limits into the entry, and they are compared only with figures that follow from the
// content of the data: Keyspace::DataBytes, and fixed prices. A read uses its node's figures.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "store/command/owed_replies.h"
#include "store/keyspace/prices.h"

namespace kvorum::store {

inline constexpr uint64_t kNoLimit = UINT64_MAX;

// The memory limits are values of DataBytes, not allowances: an allowance would be granted again to
// each entry in flight.
struct EntryLimits {
  uint64_t soft = kNoLimit;  // above it, commands that need memory do not start
  uint64_t hard = kNoLimit;  // no command may grow the data beyond it
  uint64_t work = kNoLimit;  // of one script, in nominal nanoseconds
  uint64_t lua_bytes = 0;    // 0: the fixed memory and budget from before kLargeScriptsLevel
  uint64_t reply = 0;        // of the replies that the entry owes; 0: before kOwedRepliesLevel

  friend bool operator==(const EntryLimits&, const EntryLimits&) = default;
};

// A reply, and the temporary memory of a command, may have this size however full the node is,
// unless that is more than half of its free memory.
inline constexpr size_t kLeastAllowanceBytes = size_t{64} << 20;
// This share of it may be owed to each client, however many there are.
inline constexpr size_t kSmallReplyShare = 16;
// The temporary memory that an element counts for while a command collects, joins or sorts it.
inline constexpr size_t kItemBytes = 64;
// A conditional transaction whose arguments fit may exceed the hard limit by this much, for growth
// that they do not show, such as captured events. The next one then finds no headroom.
inline constexpr uint64_t kConditionalExcessBytes = uint64_t{1} << 20;

inline constexpr std::string_view kErrMaxmemory =
    "OOM command not allowed when used memory > 'maxmemory'.";
inline constexpr std::string_view kErrMaxmemoryHard = "OOM command would exceed 'maxmemory-hard'";

// The limits of the running entry or read, and what its commands have used.
struct Bounds {
  EntryLimits limits;
  size_t least_allowance = kLeastAllowanceBytes;
  bool above_soft = false;                     // when the client's command began
  uint64_t charged = 0;                        // by Call::Charge
  std::vector<std::string> stopped_scripts{};  // they do not start again in this entry
  bool* reads_long = nullptr;  // not null: only this is wanted of a script (Machine::ReadsLong)
  OwedReplies owed{};
  uint64_t script_room = 0;  // what Lua has left for the reply to a script's call
  // These three are for a transaction (store/entry/exec_limits.h).
  bool has_refused = false;  // one of these limits, in the present step
  const absl::FunctionRef<bool()>* step_loses_keys = nullptr;  // only while a write runs
  const SparedKeys* spared = nullptr;                          // once a step was refused
};

}  // namespace kvorum::store
