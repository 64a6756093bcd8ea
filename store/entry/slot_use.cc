// SPDX-License-Identifier: Apache-2.0
#include "store/entry/slot_use.h"

#include "base/coding.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/command/keys.h"
#include "store/entry/exec.h"
#include "store/keyspace/slot.h"

namespace kvorum::store {
namespace {

void AddCommand(SlotUse& use, const CommandRow& row, Argv argv) {
  KeyList keys;
  KeysOf(row, argv, keys);
  for (const std::string_view key : keys) use.Add(key);
  use.keyless_write |= keys.empty() && row.route == Route::kWrite;
  use.whole_database |= row.Has(kFlagWholeDatabase);
}

}  // namespace

void SlotUse::Add(std::string_view key) {
  if (several) return;
  const uint16_t one = SlotOf(key);
  if (!slot) slot = one;
  several = one != *slot;
}

void SlotUse::Add(const CommandRow& row, Argv argv) {
  if (&row != &ExecRow()) return AddCommand(*this, row, argv);
  std::vector<std::string_view> step;
  for (const std::string_view bytes : argv.subspan(kExecWatchesAt + 1)) {
    uint8_t database = 0;
    if (!DecodeStep(bytes, database, step)) continue;
    const CommandRow* inner = StoreIndex().FindFor(step);
    if (inner == nullptr) inner = AdminStepRow(step);
    if (inner != nullptr && CheckArity(*inner, step.size())) AddCommand(*this, *inner, step);
  }
  Reader watches(argv[kExecWatchesAt]);
  watches.Varint();
  while (watches.ok() && watches.remaining() > 0) {
    watches.U8();
    Add(watches.String());
  }
}

}  // namespace kvorum::store
