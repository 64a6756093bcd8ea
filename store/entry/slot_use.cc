// SPDX-License-Identifier: Apache-2.0
#include "store/entry/slot_use.h"

#include "store/command/capture_syntax.h"
#include "store/command/keys.h"
#include "store/command/opcode.h"
#include "store/entry/exec.h"
#include "store/entry/exec_conditions.h"
#include "store/keyspace/slot.h"

namespace kvorum::store {
namespace {

void AddCommand(SlotUse& use, const CommandRow& row, Argv argv) {
  KeyList keys;
  KeysOf(row, argv, keys);
  for (const std::string_view key : keys) use.Add(key);
  if (const std::optional<CaptureRule> rule = RuleIn(row, argv, 0))
    use.several |= !rule->IsInOneSlot();
  use.keyless_write |= keys.empty() && row.route == Route::kWrite;
  // FT.DROPINDEX reaches the other shards in its own way.
  use.whole_database |= row.Has(kFlagWholeDatabase) && row.opcode != Opcode::kFtDropindex;
}

}  // namespace

void SlotUse::Add(std::string_view key) {
  if (several) return;
  const uint16_t one = SlotOf(key);
  if (!slot) slot = one;
  several = one != *slot;
}

void SlotUse::Add(const CommandRow& row, Argv argv) {
  ForEachCommandIn(row, argv,
                   [this](const CommandRow& one, Argv its) { AddCommand(*this, one, its); });
  if (&row != &ExecRow()) return;
  ForEachWatch(argv[kExecWatchesAt],
               [this](Index /*since*/, uint8_t /*database*/, std::string_view key) { Add(key); });
  uint8_t database = 0;
  std::vector<std::string_view> conditions;
  if (!HasConditions(argv) || !DecodeConditions(argv, database, conditions)) return;
  KeyList keys;
  FindConditionKeys(conditions, keys);
  for (const std::string_view key : keys) Add(key);
}

}  // namespace kvorum::store
