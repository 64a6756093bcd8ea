// SPDX-License-Identifier: Apache-2.0
//
// For commands that change a part of a string, and extend it with zeroes if necessary.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "store/command/call.h"

namespace kvorum::store {

// 0 if there is no such string.
inline size_t StringLength(const Record* record) {
  Digits digits;
  return record == nullptr || !record->is_string() ? 0 : record->Text(digits).size();
}

// How much the string must grow to have `size` bytes.
inline size_t MissingBytes(const Record* record, size_t size) {
  return size - std::min(size, StringLength(record));
}

// Returns the bytes of the key's string, which then has at least `size` of them. `record` is the
// key's, or null. Null: there is no memory for it, and the error was written.
inline char* GrowString(Call& call, std::string_view key, const Record* record, size_t size) {
  const size_t missing = MissingBytes(record, size);
  if (missing > 0 && !(call.Reserve(missing) && call.ReserveMove(size))) return nullptr;
  const size_t new_size = StringLength(record) + missing;
  Database& database = call.WritableDb();
  if (record == nullptr) database.Set(key, {Encoding::kRaw, {}, 0}, std::nullopt);
  return database.Grow(key, new_size);
}

}  // namespace kvorum::store
