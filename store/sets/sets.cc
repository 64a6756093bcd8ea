// SPDX-License-Identifier: Apache-2.0
//
// Commands on single members of a set, and on all members of one.
#include "store/command/call.h"
#include "store/command/member_scan.h"
#include "store/command/opcode.h"
#include "store/keyspace/key_events.h"
#include "store/sets/set_type.h"
#include "store/sets/set_value.h"

namespace kvorum::store {

namespace {

void Sadd(Call& call) {
  Edited<SetValue> set;
  if (!call.EditOrCreate(call.Arg(1), set)) return;
  int64_t added = 0;
  for (const std::string_view member : call.argv.subspan(2)) added += set->Add(member) ? 1 : 0;
  if (added > 0) call.Report(events::kSadd, call.Arg(1));
  call.reply.Integer(added);
}

void Srem(Call& call) {
  Edited<SetValue> set;
  if (!call.Edit(call.Arg(1), set)) return;
  int64_t removed = 0;
  if (set) {
    for (const std::string_view member : call.argv.subspan(2)) {
      removed += set->Remove(member) ? 1 : 0;
    }
  }
  if (removed > 0) call.Report(events::kSrem, call.Arg(1));
  call.reply.Integer(removed);
}

void Scard(Call& call) {
  const SetValue* set = nullptr;
  if (!call.Want(call.Arg(1), set)) return;
  call.reply.Integer(set == nullptr ? 0 : static_cast<int64_t>(set->size()));
}

void Sismember(Call& call) {
  const SetValue* set = nullptr;
  if (!call.Want(call.Arg(1), set)) return;
  call.reply.Integer(set != nullptr && set->Contains(call.Arg(2)) ? 1 : 0);
}

void Smismember(Call& call) {
  const SetValue* set = nullptr;
  if (!call.Want(call.Arg(1), set)) return;
  call.reply.Array(call.argc() - 2);
  for (const std::string_view member : call.argv.subspan(2)) {
    call.reply.Integer(set != nullptr && set->Contains(member) ? 1 : 0);
  }
}

void Smove(Call& call) {
  const std::string_view from = call.Arg(1);
  const std::string_view to = call.Arg(2);
  const std::string_view member = call.Arg(3);
  const SetValue* source = nullptr;
  const SetValue* destination = nullptr;
  if (!call.WantFrom(call.Find(from), source)) return;
  if (source == nullptr) return call.reply.Integer(0);
  if (!call.WantFrom(call.Find(to), destination)) return;
  const bool there = source->Contains(member);
  call.reply.Integer(there ? 1 : 0);
  if (!there || source == destination) return;
  {
    Edited<SetValue> set;
    if (call.Edit(from, set)) set->Remove(member);
    call.Report(events::kSrem, from);
  }
  Edited<SetValue> set;
  if (call.EditOrCreate(to, set) && set->Add(member)) call.Report(events::kSadd, to);
}

void Sscan(Call& call) {
  ReplyMemberScan<SetValue>(call, [](std::string_view /*member*/) {});
}

void Smembers(Call& call) {
  const SetValue* set = nullptr;
  if (!call.Want(call.Arg(1), set)) return;
  if (set == nullptr) return call.reply.Set(0);
  call.reply.Set(set->size());
  for (auto at = set->Begin(); !at.AtEnd(); at.Next()) call.reply.Bulk(*at);
}

constexpr CommandRow kRows[] = {
    {.name = "sadd",
     .opcode = Opcode::kSadd,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyInsert},
     .docs = {"Puts members into a set, and counts the new ones.", "1.0.0", "set",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key member [member ...]",
     .handler = Sadd},
    {.name = "srem",
     .opcode = Opcode::kSrem,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyDelete},
     .docs = {"Deletes members of a set, and the key with its last member.", "1.0.0", "set",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key member [member ...]",
     .handler = Srem},
    {.name = "scard",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Counts the members of a set.", "1.0.0", "set", "O(1)"},
     .syntax = "key",
     .handler = Scard},
    {.name = "sismember",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Checks whether a set has a member.", "1.0.0", "set",
              "O(log N), for a value with N elements."},
     .syntax = "key member",
     .handler = Sismember},
    {.name = "smismember",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Checks for each member whether a set has it.", "6.2.0", "set",
              "O(log N) per argument, for a value with N elements."},
     .syntax = "key member [member ...]",
     .handler = Smismember},
    {.name = "smove",
     .opcode = Opcode::kSmove,
     .arity = 4,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete, kKeyRw | kKeyInsert},
     .docs = {"Moves a member atomically into another set.", "1.0.0", "set",
              "O(log N), for a value with N elements."},
     .syntax = "source:key destination:key member",
     .handler = Smove},
    {.name = "sscan",
     .arity = -3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Reads the next part of a set from a cursor.", "2.8.0", "set",
              "O(COUNT) per call. A small value is returned whole."},
     .syntax = "key cursor [MATCH pattern] [COUNT count]",
     .tips = "nondeterministic_output",
     .handler = Sscan},
    {.name = "smembers",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo | kKeyAccess},
     .docs = {"Reads a whole set.", "1.0.0", "set", "O(N), for a value with N elements."},
     .syntax = "key",
     .tips = "nondeterministic_output_order",
     .handler = Smembers},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> SetCommands() { return kRows; }

}  // namespace kvorum::store
