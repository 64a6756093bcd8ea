// SPDX-License-Identifier: Apache-2.0
#include "store/entry/hold_keys.h"

#include "store/command/call.h"
#include "store/command/families.h"

namespace kvorum::store {
namespace {

void HoldKeys(Call& call) {
  call.stats().key_holds.Add();
  call.reply.Ok();
}

constexpr CommandRow kRows[] = {
    {.name = kHoldKeysName,
     .opcode = Opcode::kHoldKeys,
     .level = kMigrateHoldLevel,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagLoading | kFlagSkipMonitor,
     .keys = {kHoldKeysAt, -1, 1},
     .docs = {"Holds or releases the keys of a MIGRATE.", "7.2.0", "server", "O(1) per key."},
     .handler = HoldKeys},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> KeyHoldCommands() { return kRows; }

}  // namespace kvorum::store
