// SPDX-License-Identifier: Apache-2.0
//
// A transaction is one command of the log, whose arguments are the queued commands. So atomicity,
// failover and true outcomes work for it as for SET.
//
//   exec  first key | watches | [conditions] | step | step | ...
//
//   first key  of all queued commands: the slot of a redirection
//   watches    looked_at varint: the newest entry whose changes the client's node had looked at,
//              then (database u8, key bytes)*. From kFencedRelayLevel on, a database with bit 7
//              is followed by a looked_at of its own
//   conditions 254, then the client's EXEC command in the form of a step (exec_conditions.h). From
//              kConditionalExecLevel on
//   step       database u8, count varint, (argument bytes)*: a command of store/
//              or 255, reply bytes: a command that needs no log (PING, CLIENT ...), executed
//              already
//              or 253, user bytes, and a step of the first kind: it runs as that user, because AUTH
//              follows it. All other steps run as the user of the whole command. From
//              kStepUserLevel on
//
// The reply is an array with a reply for each step, or null when a watched key has changed or a
// condition fails. If there were more changes since `looked_at` than the state remembers, it may be
// an error that says so (IsForgotten). Then nothing was executed. The client's node looks at the
// later changes and sends the command again.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/ids.h"
#include "store/command/command.h"

namespace kvorum::store {

struct WatchedKey {
  uint8_t database = 0;
  std::string key;
  friend auto operator<=>(const WatchedKey&, const WatchedKey&) = default;
};

// The argument with the watches.
inline constexpr size_t kExecWatchesAt = 2;
std::string EncodeWatches(Index looked_at, const std::vector<WatchedKey>& watches);
// Adds a key with a looked_at of its own.
void AddLaterWatch(std::string& watches, Index looked_at, const WatchedKey& watch);
// False: the argument is malformed.
bool ForEachWatch(
    std::string_view watches,
    absl::FunctionRef<void(Index looked_at, uint8_t database, std::string_view key)> visit);
std::string EncodeStep(uint8_t database, Argv argv);
// Puts the user before a result of EncodeStep, unless `user` is empty.
std::string WithStepUser(std::string_view user, std::string step);
// Empty if the step names none.
[[nodiscard]] std::string_view StepUser(std::string_view bytes);
// False: the text is malformed, or is a reply.
bool DecodeStep(std::string_view bytes, uint8_t& database, std::vector<std::string_view>& argv);
std::string EncodeReplyStep(std::string_view reply);
std::string EncodeConditions(uint8_t database, Argv client_exec);
[[nodiscard]] bool HasConditions(Argv exec);
// The transaction must have conditions. False: they are malformed.
bool DecodeConditions(Argv exec, uint8_t& database, std::vector<std::string_view>& client_exec);

[[nodiscard]] bool IsForgotten(std::string_view reply);

// Whether the command is refused when memory is short. A transaction is refused if one of its steps
// is. Scripts decide it where they run.
bool NeedsMemory(const CommandRow& row, Argv argv, FeatureLevel level);
// Whether it may add data. That is also true for scripts, of which nobody knows what they will do.
bool MayAddData(const CommandRow& row, Argv argv);
// Whether the row is EVAL, EVALSHA or FCALL.
bool IsScript(const CommandRow& row);
// Whether it runs a script that may write.
bool RunsScript(const CommandRow& row, Argv argv);
bool MayChangeUsers(const CommandRow& row, Argv argv);

// The row of a step that CONFIG SET or ACL has written. nullptr: it is another step.
const CommandRow* AdminStepRow(Argv argv);

// The one row of the family TransactionCommands (store/command/families.h).
const CommandRow& ExecRow();

// Visits the command, or each valid step of a transaction.
void ForEachCommandIn(const CommandRow& row, Argv argv,
                      absl::FunctionRef<void(const CommandRow&, Argv)> visit);
// The same, with the database of each. `database` is that of the request.
void ForEachStep(const CommandRow& row, Argv argv, uint8_t database,
                 absl::FunctionRef<void(const CommandRow&, Argv, uint8_t database)> visit);
// Whether this command, or a step of this EXEC, has that name. It decodes no arguments.
[[nodiscard]] bool HasCommandNamed(const CommandRow& row, Argv argv, std::string_view name);

}  // namespace kvorum::store
