// SPDX-License-Identifier: Apache-2.0
#include "store/entry/as_user.h"

#include <memory>
#include <string>
#include <vector>

#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"
#include "store/entry/file_edits.h"
#include "store/users/stamped_users.h"
#include "store/users/user.h"
#include "store/users/user_changes.h"

namespace kvorum::store {
namespace {

constexpr size_t kOpcodeAt = 2;

// nullptr: malformed.
const CommandRow* RowInside(Argv argv) {
  const int64_t number = resp::ParseInteger(argv[kOpcodeAt]).value_or(0);
  const CommandRow* const row = StoreIndex().Find(static_cast<Opcode>(number));
  const bool fits = row != nullptr && row->reach == Reach::kKnownWhenRun &&
                    CheckArity(*row, argv.size() - kOpcodeAt);
  return fits ? row : nullptr;
}

void As(Call& call) {
  const CommandRow* const row = RowInside(call.argv);
  if (row == nullptr) return call.reply.Error(kErrSyntax);
  const std::shared_ptr<const User> user = FindUser(call.WritableKeyspace().users(), call.Arg(1));
  if (user == nullptr) return call.reply.Error(kNoAuth);
  std::vector<std::string_view> argv(call.argv.begin() + kOpcodeAt, call.argv.end());
  argv[0] = row->name;
  call.LimitTo(user.get());
  call.RunAs(*row, argv);
}

constexpr CommandRow kRows[] = {
    {.name = "as",
     .opcode = Opcode::kAs,
     .level = kUsersLevel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagLoading,
     .scope = Scope::kShard,
     .docs = {"Runs a command with the permissions of a user.", "7.2.0", "server", "O(1)"},
     .handler = As},
};
static_assert(ValidRows(kRows));

template <class Visit>
void ForEachUserChange(EnvelopeReader& reader, const Visit& visit) {
  const auto offer = [&](const CommandRow* row, Argv argv) {
    if (row != nullptr && row->Has(kFlagChangesUsers)) visit(row, argv);
  };
  std::vector<std::string_view> step;
  for (EnvelopeCommand command; reader.Next(command);) {
    if (command.args.size() > kOpcodeAt) LookThroughAs(command);
    offer(StoreIndex().Find(command.opcode), command.args);
    if (command.opcode != Opcode::kExec) continue;
    for (size_t i = kExecWatchesAt + 1; i < command.args.size(); ++i) {
      uint8_t database = 0;
      if (DecodeStep(command.args[i], database, step)) offer(AdminStepRow(step), step);
    }
  }
}

}  // namespace

std::span<const CommandRow> AsUserCommands() { return kRows; }

void AddAsUser(EnvelopeWriter& writer, std::string_view user, Opcode opcode, uint8_t database,
               const Origin* origin, Argv argv, bool refuses_partial) {
  const std::string number = std::to_string(static_cast<int>(opcode));
  std::vector<std::string_view> outer{kRows[0].name, user, number};
  outer.insert(outer.end(), argv.begin() + 1, argv.end());
  writer.Add(Opcode::kAs, database, origin, outer, refuses_partial);
}

void LookThroughAs(EnvelopeCommand& command) {
  if (command.opcode != Opcode::kAs) return;
  const CommandRow* const row = RowInside(command.args);
  if (row == nullptr) return;
  command.opcode = row->opcode;
  command.args.erase(command.args.begin() + 1, command.args.begin() + 1 + kOpcodeAt);
}

void ForeseeUsers(std::string_view envelope, UserTable& table, SharedChanges& shared,
                  EditHistory& history, Branch branch) {
  resp::Reply ignored = resp::Reply::Discard();
  EnvelopeReader reader(envelope);
  const auto foresee = [&](const CommandRow* row, Argv argv) {
    if (row->opcode == Opcode::kAclLoad) {
      const Stamp now{StampTimeOf(reader.log_time()), branch.value()};
      RecordLoadAsEdits(table, argv, now, shared, history);
    }
    if (row->opcode == Opcode::kFileEdits) {
      ForeseeFileEdits(argv, table, shared, history, reader.log_time(), branch);
    } else if (row->opcode == Opcode::kMergeShared) {
      SharedChanges changes;
      shared.Begin(reader.log_time());
      if (!changes.Load(argv[1])) return;
      MergeUsers(table, shared, changes.of(SharedKind::kUsers));
      // They contain the edits of other shards.
      shared.of(SharedKind::kSettings).Merge(changes.of(SharedKind::kSettings));
    } else if (shared.exists()) {
      const Stamp stamp = shared.of(SharedKind::kUsers).Next(reader.log_time(), branch);
      ChangeStampedUsers(table, shared, stamp, row->opcode, argv, ignored);
    } else {
      ChangeUsers(table, row->opcode, argv, ignored);
    }
  };
  ForEachUserChange(reader, foresee);
}

bool ChangesUsers(std::string_view envelope) {
  EnvelopeReader reader(envelope);
  bool found = false;
  ForEachUserChange(reader, [&found](const CommandRow* /*row*/, Argv /*argv*/) { found = true; });
  return found;
}

}  // namespace kvorum::store
