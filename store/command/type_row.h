// SPDX-License-Identifier: Apache-2.0
//
// All that generic code knows of a type of values is in its row. The type's folder defines the row,
// and store/types.cc lists all rows. No other code switches over the type.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "store/command/command.h"
#include "store/rdb/module_value.h"
#include "store/rdb/rdb.h"
#include "store/rdb/rdb_value_writer.h"
#include "store/tree/collection.h"

namespace kvorum::store {

class Record;

using CommandWords = std::vector<std::string>;

// A value as the commands of its row show it, on Kvorum or on another server.
struct ShownValue {
  int64_t size = 0;
  std::vector<std::string> content{};

  friend bool operator==(const ShownValue&, const ShownValue&) = default;
};

// How a migration compares a copy with its original.
struct ValueCheck {
  // More would block the source for too long.
  static constexpr int64_t kMostElements = 1000;

  std::string_view size_command{};
  // No words: only the size is compared.
  CommandWords (*content_command)(const std::string& key, int64_t size) = nullptr;
  // Null: the two must be equal.
  bool (*agree)(const ShownValue&, const ShownValue&) = nullptr;
};

// The order for the commands that make a copy of a large value, in parts of at most about a
// megabyte.
struct Rebuild {
  std::string key;   // does not exist
  UnixMs now = 0;    // elements that have expired by then are left out
  UnixMs later = 0;  // is added to the deadlines of elements
  // Its first error ends the rebuild.
  std::function<Status(std::vector<CommandWords> part)> send;
};

struct TypeRow {
  Type type;              // the stored number
  std::string_view name;  // the reply of TYPE
  // No value of the type may reach a shard below this level.
  FeatureLevel level = kFirstFeatureLevel;
  std::span<const CommandTable> commands;
  ValueCheck comparison;

  // --- The rest is for collections only.
  Collection* (*create)(RecordHeap&) = nullptr;
  std::span<const RdbType> rdb_types{};
  // For RdbType::kModule. A type with these exists once builtin-modules is on.
  std::span<const ModuleId> rdb_modules{};
  // Fills an empty collection from the bytes behind the RDB type. False: malformed.
  bool (*load_rdb)(RdbType, RdbReader&, Collection&) = nullptr;
  // The collection must outlive the writer, and must not change.
  std::unique_ptr<RdbValueWriter> (*write_rdb)(const Collection&, const RdbPurpose&) = nullptr;
  // Null: the value can only travel as a whole.
  Status (*rebuild)(const Collection&, const Rebuild&) = nullptr;
  // Null: `rebuild` suits every value.
  bool (*can_rebuild)(const Collection&) = nullptr;

  [[nodiscard]] bool IsOfModule() const { return !rdb_modules.empty(); }
};

[[nodiscard]] std::span<const TypeRow* const> TypeRows();
// These return null if there is no such type.
[[nodiscard]] const TypeRow* FindType(Type type);
[[nodiscard]] const TypeRow* FindType(std::string_view name);
[[nodiscard]] const TypeRow* FindType(RdbType type);
[[nodiscard]] const TypeRow* FindType(ModuleId id);

// Appends the RDB type and the value, without elements that have expired by `now`.
void SaveRdb(const Record& record, UnixMs now, FeatureLevel level, std::string& out);

// For TypeRow::create and load_rdb.
template <class Value>
Collection* CreateValue(RecordHeap& heap) {
  return Value::New(heap);
}
template <class Value, bool (*kLoad)(RdbType, RdbReader&, Value&)>
bool LoadValueWith(RdbType type, RdbReader& in, Collection& value) {
  return kLoad(type, in, static_cast<Value&>(value));
}

}  // namespace kvorum::store
