// SPDX-License-Identifier: Apache-2.0
#include "store/migration/steps.h"

#include "base/crc32c.h"
#include "base/rng.h"
#include "store/command/opcode.h"

namespace kvorum::store {

// Scripts and transactions have Effect::kNone: the commands inside them are replayed.
bool IsReplayable(const CommandRow& row) {
  return row.effect > Effect::kNone && row.TakesKeys() && row.reach != Reach::kKnownWhenRun &&
         row.opcode != Opcode::kEvict;
}

uint32_t ChecksumOf(const Database* database, std::span<const std::string_view> keys) {
  constexpr size_t kMostHashedBytes = 4096;
  uint64_t sum = 0;
  const auto add = [&sum](uint64_t number) { sum = Rng(sum ^ number).Next(); };
  for (const std::string_view key : keys) {
    const Record* const record = database == nullptr ? nullptr : database->Find(key);
    if (record == nullptr) continue;
    add(record->DataBytes());
    add(static_cast<uint64_t>(record->deadline().value_or(0)));
    if (record->DataBytes() > kMostHashedBytes) continue;
    Digits digits;
    add(record->is_string() ? Crc32c(0, record->Text(digits))
                            : record->collection()->Fingerprint());
  }
  return static_cast<uint32_t>(sum);
}

}  // namespace kvorum::store
