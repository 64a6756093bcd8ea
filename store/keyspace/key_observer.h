// SPDX-License-Identifier: Apache-2.0
//
// Hears of every change of a key on this node, while it exports slots
// (store/migration/slot_export.h). It must not change the state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace kvorum::store {

class Call;

class KeyObserver {
 public:
  virtual ~KeyObserver() = default;

  // The key is being added, changed or removed, so its record must not be read.
  virtual void KeyChanges(uint8_t database, std::string_view key) = 0;
  // Instead of KeyChanges, for Collection::RemoveFirstExpired.
  virtual void FieldsExpire(uint8_t database, std::string_view key, size_t limit) = 0;
  virtual void DatabaseDropped(uint8_t database) = 0;
  // Around the handler of each write, also inside a script or transaction.
  virtual void BeforeWrite(const Call& call) = 0;
  virtual void AfterWrite(const Call& call, uint64_t seed) = 0;
};

}  // namespace kvorum::store
