// SPDX-License-Identifier: Apache-2.0
//
// OBJECT: how a value is stored.
#include <array>

#include "store/command/call.h"
#include "store/command/help.h"
#include "store/keys/key_tables.h"
#include "store/keyspace/eviction_policy.h"

namespace kvorum::store {

namespace {

// Null: the key is not there, and the reply was written.
const Record* FindOrNull(Call& call) {
  const Record* const record = call.Find(call.Arg(2));
  if (record == nullptr) call.reply.Null();
  return record;
}

void EncodingOf(Call& call) {
  if (const Record* const record = FindOrNull(call)) call.reply.Bulk(record->EncodingName());
}

bool CountsFrequency(const Call& call) {
  return IsLfu(static_cast<EvictionPolicy>(call.setting(Setting::kMaxmemoryPolicy)));
}

void Freq(Call& call) {
  const Record* const record = FindOrNull(call);
  if (record == nullptr) return;
  const Uses* const uses = call.LocalUses();
  if (CountsFrequency(call))
    return call.reply.Integer(uses == nullptr ? 0 : uses->CounterOf(*record));
  call.reply.Error(
      "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note "
      "that when switching between policies at runtime LRU and LFU data will take some time to "
      "adjust.");
}

void Idletime(Call& call) {
  const Record* const record = FindOrNull(call);
  if (record == nullptr) return;
  if (CountsFrequency(call)) {
    return call.reply.Error(
        "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when "
        "switching between policies at runtime LRU and LFU data will take some time to adjust.");
  }
  const Uses* const uses = call.LocalUses();
  call.reply.Integer(uses == nullptr ? 0 : static_cast<int64_t>(uses->IdleSecondsOf(*record)));
}

// A value always belongs to one key.
void Refcount(Call& call) {
  if (FindOrNull(call) != nullptr) call.reply.Integer(1);
}

constexpr CommandRow kSubcommands[] = {
    {.name = "object|encoding",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {2, 2, 1},
     .key_use = {kKeyRo},
     .docs = {"Shows the name of the encoding that Redis would use for a key's value.", "2.2.3",
              "generic", "O(1)"},
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = EncodingOf},
    {.name = "object|freq",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagShowsKeyUse,
     .keys = {2, 2, 1},
     .key_use = {kKeyRo},
     .docs = {"Shows a key's logarithmic access counter, from 0 to 255. Needs an LFU policy.",
              "4.0.0", "generic", "O(1)"},
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Freq},
    {.name = "object|idletime",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagShowsKeyUse,
     .keys = {2, 2, 1},
     .key_use = {kKeyRo},
     .docs = {"Shows the seconds since a key was last read or written.", "2.2.3", "generic",
              "O(1)"},
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Idletime},
    {.name = "object|refcount",
     .arity = 3,
     .route = Route::kRead,
     .flags = kFlagReadonly,
     .keys = {2, 2, 1},
     .key_use = {kKeyRo},
     .docs = {"Replies with 1 for every existing key.", "2.2.3", "generic", "O(1)"},
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Refcount},
    {.name = "object|help",
     .arity = 2,
     .route = Route::kRead,
     .flags = kFlagReadonly | kFlagLoading | kFlagStale | kAclNoData,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "6.2.0", "generic", "O(1)"},
     .handler = StoreHelp},
};
static_assert(ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "object",
     .arity = -2,
     .route = Route::kRead,
     .docs = {"Inspects the encoding and use of a key.", "2.2.3", "generic",
              "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ObjectCommands() { return kRows; }

}  // namespace kvorum::store
