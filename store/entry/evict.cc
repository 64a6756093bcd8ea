// SPDX-License-Identifier: Apache-2.0
//
// Commands that only a leader writes, when memory is short:
//
//   evict            index | key | key ...
//   short-of-memory  0 or 1
//
// The leader chose the keys at `index`. If a client has written a key since then, it stays.
// Otherwise it would vanish right after the client's OK.
//
// The leader refuses commands that need memory before they are logged. But only where a script runs
// is it known what the script does. So each replica is told whether memory is short.
#include <vector>

#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/keyspace/key_events.h"

namespace kvorum::store {

namespace {

void Evict(Call& call) {
  const Index chosen_at(resp::ParseUnsigned(call.Arg(1)).value_or(0));
  // Look at all keys before the first one goes. Each removal is a change, too, and would have to be
  // passed for every later key.
  const std::vector<std::string_view> victims =
      call.UnchangedSince(chosen_at, call.argv.subspan(2));
  KeysAhead ahead = call.FetchAhead(victims);
  ahead.Reach(0, call.database());
  for (const std::string_view key : victims) {
    const Record* const record = call.FindForWrite(key);
    if (record != nullptr && !call.keyspace().captures().IsStreamOfRule(call.database(), *record))
      call.Evict(key);
  }
  call.reply.Ok();
}

void ShortOfMemory(Call& call) {
  call.WritableKeyspace().SetShortOfMemory(call.Arg(1) == "1");
  call.reply.Ok();
}

constexpr CommandRow kRows[] = {
    {.name = "evict",
     .opcode = Opcode::kEvict,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kValue,
     .flags = kFlagWrite,
     .keys = {2, -1, 1},
     .docs = {"Removes the keys that the leader chose for eviction.", "7.2.0", "server",
              "O(1) per key."},
     .handler = Evict},
    {.name = "short-of-memory",
     .opcode = Opcode::kShortOfMemory,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagLoading,
     .scope = Scope::kShard,
     .docs = {"Records whether maxmemory is reached, for scripts.", "7.2.0", "server", "O(1)"},
     .handler = ShortOfMemory},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> EvictionCommands() { return kRows; }

}  // namespace kvorum::store
