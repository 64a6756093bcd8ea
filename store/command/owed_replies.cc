// SPDX-License-Identifier: Apache-2.0
#include "store/command/owed_replies.h"

#include "store/command/keys.h"
#include "store/command/opcode.h"

namespace kvorum::store {

bool DestroysUnnamedKeys(const CommandRow& row, Argv argv) {
  return row.opcode == Opcode::kFlushall || row.opcode == Opcode::kFlushdb ||
         row.opcode == Opcode::kSwapdb || (row.opcode == Opcode::kFtDropindex && argv.size() > 2);
}

void SparedKeys::AddThoseReadBy(const CommandRow& row, Argv argv, uint8_t database) {
  ForEachKeyUse(row, argv, [&](std::string_view key, KeyFlags flags) {
    if ((flags & kKeyAccess) != 0) keys_.emplace(database, key);
  });
}

bool SparedKeys::AreDestroyedBy(const CommandRow& row, Argv argv, uint8_t database) const {
  if (row.route != Route::kWrite) return false;
  if (DestroysUnnamedKeys(row, argv)) {
    const auto first = keys_.lower_bound({database, {}});
    const bool is_in_database = first != keys_.end() && first->first == database;
    return row.opcode == Opcode::kFlushdb ? is_in_database : !empty();
  }
  bool destroys = false;
  ForEachKeyUse(row, argv, [&](std::string_view key, KeyFlags flags) {
    destroys |= Destroys(flags) && keys_.contains({database, key});
  });
  return destroys;
}

}  // namespace kvorum::store
