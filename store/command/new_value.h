// SPDX-License-Identifier: Apache-2.0
//
// For commands like SUNIONSTORE. They store a result of other keys, perhaps in one of these keys.
// So the new collection belongs to no key until it is complete.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "store/command/call.h"

namespace kvorum::store {

template <class T>
using NewValue = std::unique_ptr<T, FreeCollection>;

template <class T>
NewValue<T> MakeValue(Call& call) {
  return NewValue<T>(T::New(call.WritableDb().heap()));
}

// Puts the collection in place of the key's value and reports `event`. An empty one only removes
// the key.
template <class T>
void StoreValue(Call& call, std::string_view key, NewValue<T> content, const KeyEvent& event) {
  if (content->empty()) {
    call.Remove(key);
    return;
  }
  call.ReportOverwrite(call.database(), key, T::kType);
  Database& database = call.WritableDb();
  database.Put(Record::Create(database.heap(), key, T::kType, content.release(), std::nullopt,
                              database.epoch()));
  call.Report(event, key);
}

}  // namespace kvorum::store
