// SPDX-License-Identifier: Apache-2.0
//
// A leader writes down what it has heard of another group. So the groups find each other after a
// restart of all nodes, whoever has come and gone.
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/opcode.h"

namespace kvorum::store {
namespace {

void NoteGroup(Call& call) {
  Reader in(call.Arg(1));
  const GroupRecord record = GroupRecord::Load(in);
  GroupState& group = call.WritableKeyspace().group();
  if (!in.Done() || group.own.epoch == 0 || record.branch == group.own.branch)
    return call.reply.Error(kErrSyntax);
  NoteRecord(group.others, record);
  call.WritableKeyspace().migration().Follow(group, call.log_time());
  call.reply.Ok();
}

constexpr CommandRow kRows[] = {
    {.name = "note-group",
     .opcode = Opcode::kNoteGroup,
     .level = kGroupsLevel,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagLoading,
     .scope = Scope::kShard,
     .docs = {"Records the members and slots of another shard.", "7.2.0", "server", "O(1)"},
     .handler = NoteGroup},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> GroupNoteCommands() { return kRows; }

}  // namespace kvorum::store
