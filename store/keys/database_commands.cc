// SPDX-License-Identifier: Apache-2.0
//
// FLUSHDB, FLUSHALL, SWAPDB. All take constant time: a dropped database is freed in slices later,
// and a running snapshot keeps it as long as it needs it.
#include "store/command/apply_position.h"
#include "store/command/call.h"
#include "store/command/database_number.h"
#include "store/command/opcode.h"
#include "store/command/options.h"
#include "store/keys/key_tables.h"
#include "store/keyspace/stamped_indexes.h"

namespace kvorum::store {

namespace {

// ASYNC and SYNC are the same here.
bool CheckFlush(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  if (argv.size() == 1) return true;
  if (argv.size() == 2 &&
      (resp::EqualsIgnoreCase(argv[1], "async") || resp::EqualsIgnoreCase(argv[1], "sync"))) {
    return true;
  }
  error.Error(kErrSyntax);
  return false;
}

void NoteFlush(MachineStats& stats, size_t database, uint64_t keys) {
  const ApplyPosition at = Applying::Current();
  if (std::exchange(stats.flushes_at, at.index) != at.index) stats.flushes.clear();
  if (stats.flushes.empty() || stats.flushes.back().command != at.command)
    stats.flushes.push_back({at.command});
  stats.flushes.back().databases |= 1U << database;
  stats.flushes.back().keys += keys;
  stats.flushed_keys.Add(keys);
}

void DropDatabase(Call& call, size_t number) {
  // The next key needs new tables for all slots.
  const Database* const database = call.WritableKeyspace().Get(number);
  const size_t keys = database == nullptr ? 0 : database->size();
  if (keys > 0) call.Charge(price::Walks(kSlots));
  NoteFlush(call.stats(), number, keys);
  call.WritableKeyspace().Drop(number);
  // The indexes also cover the keys of other shards.
  if (number == 0 && !call.group().IsSharded()) {
    call.WritableKeyspace().EditIndexes() = {};
    StampIndexes(call.WritableKeyspace());
  }
  call.WritableKeyspace().captures().HappenedToAll(static_cast<uint8_t>(number), events::kFlush);
}

void Flushdb(Call& call) {
  if (!CheckFlush(call.argv, call.feature_level(), call.reply)) return;
  DropDatabase(call, call.database());
  call.ReplicateRequest();
  call.reply.Ok();
}

void Flushall(Call& call) {
  if (!CheckFlush(call.argv, call.feature_level(), call.reply)) return;
  for (int i = 0; i < call.databases(); ++i) {
    DropDatabase(call, static_cast<size_t>(i));
  }
  call.ReplicateRequest();
  call.reply.Ok();
}

bool ParseSwapdb(Argv argv, int databases, resp::Reply& reply, int64_t& a, int64_t& b) {
  Options options(argv, argv.size());
  a = TakeDatabase(options, argv[1], "ERR invalid first DB index");
  b = TakeDatabase(options, argv[2], "ERR invalid second DB index");
  if (!DatabaseExists(a, databases) || !DatabaseExists(b, databases)) {
    options.Fail(kErrDatabaseRange);
  }
  return options.Finish(reply);
}

bool CheckSwapdb(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  int64_t a = 0;
  int64_t b = 0;
  return ParseSwapdb(argv, kDatabases, error, a, b);
}

void Swapdb(Call& call) {
  int64_t a = 0;
  int64_t b = 0;
  if (!ParseSwapdb(call.argv, call.databases(), call.reply, a, b)) return;
  call.WritableKeyspace().Swap(static_cast<size_t>(a), static_cast<size_t>(b));
  for (const int64_t number : {a, b}) {
    if (a != b)
      call.WritableKeyspace().captures().HappenedToAll(static_cast<uint8_t>(number),
                                                       events::kSwapdb);
  }
  call.ReplicateRequest();
  call.reply.Ok();
}

constexpr CommandRow kRows[] = {
    {.name = "flushdb",
     .opcode = Opcode::kFlushdb,
     .arity = -1,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kAclKeyspace | kAclDangerous | kFlagWholeDatabase | kFlagAudited,
     .scope = Scope::kAllShards,
     .docs = {"Deletes every key of the selected database.", "1.0.0", "server",
              "O(1). The memory is freed in the background."},
     .syntax = "[ASYNC | SYNC]",
     .tips = "request_policy:all_shards response_policy:all_succeeded",
     .handler = Flushdb,
     .check = CheckFlush,
     .merge = Merge::kOk},
    {.name = "flushall",
     .opcode = Opcode::kFlushall,
     .arity = -1,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kAclKeyspace | kAclDangerous | kFlagWholeDatabase | kFlagAudited,
     .scope = Scope::kAllShards,
     .docs = {"Deletes every key of every database.", "1.0.0", "server",
              "O(1). The memory is freed in the background."},
     .syntax = "[ASYNC | SYNC]",
     .tips = "request_policy:all_shards response_policy:all_succeeded",
     .handler = Flushall,
     .check = CheckFlush,
     .reach = Reach::kAllDatabases,
     .merge = Merge::kOk},
    {.name = "swapdb",
     .opcode = Opcode::kSwapdb,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagWrite | kFlagFast | kAclKeyspace | kAclDangerous | kFlagOneGroup | kFlagAudited,
     .scope = Scope::kOnlyShard,
     .docs = {"Exchanges the contents of two databases.", "4.0.0", "server",
              "O(C), for C blocked or watching clients."},
     .syntax = "index1 index2",
     .handler = Swapdb,
     .check = CheckSwapdb,
     .reach = Reach::kNamedDatabases},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> DatabaseCommands() { return kRows; }

}  // namespace kvorum::store
