// SPDX-License-Identifier: Apache-2.0
//
// Commands on keys of any type: DEL, EXISTS, TYPE, RENAME, COPY, MOVE, TOUCH.
#include "store/command/call.h"
#include "store/command/database_number.h"
#include "store/command/key_effects.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/command/type_row.h"
#include "store/keys/key_tables.h"
#include "store/keyspace/key_events.h"

namespace kvorum::store {

namespace {

void Del(Call& call) {
  int64_t removed = 0;
  for (const std::string_view key : call.argv.subspan(1)) removed += call.Remove(key) ? 1 : 0;
  call.reply.Integer(removed);
}

// A key that is named twice counts twice.
template <bool kTouches>
void Exists(Call& call) {
  call.SetTouching(kTouches);
  int64_t found = 0;
  for (const std::string_view key : call.argv.subspan(1)) {
    found += call.Lookup(key) != nullptr ? 1 : 0;
  }
  call.reply.Integer(found);
}

void TypeOfKey(Call& call) {
  call.SetTouching(false);
  const Record* const record = call.Lookup(call.Arg(1));
  call.reply.Simple(record == nullptr ? "none" : TypeName(record->type()));
}

template <bool kOnlyIfAbsent>
void Rename(Call& call) {
  const std::string_view from = call.Arg(1);
  const std::string_view to = call.Arg(2);
  if (call.FindForWrite(from) == nullptr) {
    call.reply.Error(kErrNoSuchKey);
    return;
  }
  if (from == to) {
    kOnlyIfAbsent ? call.reply.Integer(0) : call.reply.Ok();
    return;
  }
  if (kOnlyIfAbsent && call.FindForWrite(to) != nullptr) {
    call.reply.Integer(0);
    return;
  }
  if (!call.ReserveRebuild(*call.Find(from))) return;
  Database& db = call.WritableDb();
  call.ReportOverwrite(db.number(), to, call.Find(from)->type());
  db.Put(db.MoveOut(from, to));
  call.Report(events::kRenameFrom, from);
  call.Report(events::kRenameTo, to);
  kOnlyIfAbsent ? call.reply.Integer(1) : call.reply.Ok();
}

struct CopyOptions {
  std::optional<int64_t> database;
  bool replace = false;
};

bool ParseCopy(Argv argv, int databases, resp::Reply& reply, CopyOptions& copy) {
  Options options(argv, 3);
  while (options.Next()) {
    if (options.Is("replace")) {
      copy.replace = true;
    } else if (options.Is("db") && options.HasMore()) {
      copy.database = TakeDatabase(options, options.Argument());
      if (!DatabaseExists(*copy.database, databases)) options.Fail(kErrDatabaseRange);
    } else {
      options.Syntax();
    }
  }
  return options.Finish(reply);
}

bool CheckCopy(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  CopyOptions copy;
  return ParseCopy(argv, kDatabases, error, copy);
}

void Copy(Call& call) {
  CopyOptions copy;
  if (!ParseCopy(call.argv, call.databases(), call.reply, copy)) return;
  const std::string_view from = call.Arg(1);
  const std::string_view to = call.Arg(2);
  const auto target = static_cast<size_t>(copy.database.value_or(call.database()));
  if (target == call.database() && from == to) {
    call.reply.Error(kErrSameObject);
    return;
  }
  if (call.LookupForWrite(from) == nullptr ||
      (call.FindForWriteIn(target, to) != nullptr && !copy.replace)) {
    call.reply.Integer(0);
    return;
  }
  const Record* const record = call.FindForWrite(from);
  // A collection is shared at first, but later writes separate the two.
  if (!call.Reserve(record->DataBytes())) return;
  if (record->is_string()) call.Charge(price::Copy(record->DataBytes()));
  const bool is_of_module = FindType(record->type())->IsOfModule();
  Database& db = call.WritableDb(target);
  call.ReportOverwrite(db.number(), to, record->type());
  db.Put(record->CopyAs(db.heap(), to, db.epoch()));
  call.Report(events::kCopyTo, db.number(), to);
  // RedisBloom cannot copy its values.
  is_of_module ? call.ReplicateWholeKey(db.number(), to) : call.ReplicateRequest();
  call.reply.Integer(1);
}

bool ParseMove(Argv argv, int databases, resp::Reply& reply, int64_t& target) {
  Options options(argv, argv.size());
  target = TakeDatabase(options, argv[2]);
  if (!DatabaseExists(target, databases)) options.Fail(kErrDatabaseRange);
  return options.Finish(reply);
}

bool CheckMove(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  int64_t target = 0;
  return ParseMove(argv, kDatabases, error, target);
}

void Move(Call& call) {
  int64_t target = 0;
  if (!ParseMove(call.argv, call.databases(), call.reply, target)) return;
  const auto to = static_cast<size_t>(target);
  if (to == call.database()) {
    call.reply.Error(kErrSameObject);
    return;
  }
  const std::string_view key = call.Arg(1);
  if (call.FindForWrite(key) == nullptr || call.FindForWriteIn(to, key) != nullptr) {
    call.reply.Integer(0);
    return;
  }
  if (!call.ReserveRebuild(*call.Find(key))) return;
  call.WritableDb(to).Put(call.WritableDb().MoveOut(key, key));
  call.Report(events::kMoveFrom, key);
  call.Report(events::kMoveTo, static_cast<uint8_t>(to), key);
  call.reply.Integer(1);
}

// Uses of keys are not replicated state, so TOUCH is a read.
constexpr CommandRow kRows[] = {
    {.name = "del",
     .opcode = Opcode::kDel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {1, -1, 1},
     .key_use = {kKeyRm | kKeyDelete},
     .docs = {"Deletes keys, and counts those that existed.", "1.0.0", "generic",
              "O(1) per key. Large values are freed in the background."},
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard response_policy:agg_sum",
     .handler = Del,
     .merge = Merge::kSum},
    {.name = "unlink",
     .opcode = Opcode::kUnlink,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, -1, 1},
     .key_use = {kKeyRm | kKeyDelete},
     .docs = {"The same as DEL.", "4.0.0", "generic",
              "O(1) per key. Large values are freed in the background."},
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard response_policy:agg_sum",
     .handler = Del,
     .merge = Merge::kSum},
    {.name = "exists",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, -1, 1},
     .key_use = {kKeyRo},
     .docs = {"Counts how many of the keys exist.", "1.0.0", "generic", "O(1) per key."},
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard response_policy:agg_sum",
     .handler = Exists<false>,
     .merge = Merge::kSum},
    {.name = "touch",
     .arity = -2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, -1, 1},
     .key_use = {kKeyRo},
     .docs = {"Counts how many of the keys exist, and marks them as used for eviction.", "3.2.1",
              "generic", "O(1) per key."},
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard response_policy:agg_sum",
     .handler = Exists<true>,
     .merge = Merge::kSum},
    {.name = "type",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRo},
     .docs = {"Shows which data type a key holds, or none.", "1.0.0", "generic", "O(1)"},
     .syntax = "key",
     .handler = TypeOfKey},
    {.name = "rename",
     .opcode = Opcode::kRename,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite,
     .keys = {1, 2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete, kKeyOw | kKeyUpdate},
     .docs = {"Gives a key another name, replacing any key of that name.", "1.0.0", "generic",
              "O(1) for a collection, O(N) for a string of N bytes."},
     .syntax = "key newkey",
     .handler = Rename<false>,
     .key_effects = MayAddAndTake},
    {.name = "renamenx",
     .opcode = Opcode::kRenamenx,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 2, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyDelete, kKeyOw | kKeyInsert},
     .docs = {"Gives a key another name, unless that name is taken.", "1.0.0", "generic",
              "O(1) for a collection, O(N) for a string of N bytes."},
     .syntax = "key newkey",
     .handler = Rename<true>,
     .key_effects = MayAddAndTake},
    {.name = "copy",
     .opcode = Opcode::kCopy,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, 2, 1},
     .key_use = {kKeyRo | kKeyAccess, kKeyOw | kKeyUpdate},
     .docs = {"Duplicates a key with its TTL, optionally into another database.", "6.2.0",
              "generic", "O(1) for a collection, O(N) for a string of N bytes."},
     .syntax = "source destination [DB destination-db] [REPLACE]",
     .handler = Copy,
     .check = CheckCopy,
     .reach = Reach::kOtherDatabase,
     .growth = SizeOfKeys},
    {.name = "move",
     .opcode = Opcode::kMove,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kAsItIs,
     .flags = kFlagWrite | kFlagFast,
     .keys = {1, 1, 1},
     .key_use = {kKeyRw | kKeyAccess | kKeyUpdate},
     .docs = {"Moves a key into another database, unless it exists there.", "1.0.0", "generic",
              "O(1) for a collection, O(N) for a string of N bytes."},
     .syntax = "key db",
     .handler = Move,
     .check = CheckMove,
     .reach = Reach::kOtherDatabase,
     .key_effects = MayAddAndTake},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> KeyCommands() { return kRows; }

}  // namespace kvorum::store
