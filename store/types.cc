// SPDX-License-Identifier: Apache-2.0
//
// The list of all types. A new one is a row here.
#include <algorithm>
#include <array>

#include "base/check.h"
#include "store/bloom/bloom_type.h"
#include "store/command/type_row.h"
#include "store/hashes/hash_type.h"
#include "store/json/json_type.h"
#include "store/lists/list_type.h"
#include "store/sets/set_type.h"
#include "store/streams/stream_type.h"
#include "store/strings/string_type.h"
#include "store/zsets/zset_type.h"

namespace kvorum::store {
namespace {

constexpr const TypeRow* kTypeRows[] = {&kStringType,     &kListType,        &kSetType,
                                        &kZsetType,       &kHashType,        &kStreamType,
                                        &json::kJsonType, &bloom::kBloomType};

// A record has four bits for its type, and one value of them is taken.
constexpr size_t kLastTypeNumber = 14;

std::array<const TypeRow*, kLastTypeNumber + 1> RowsByNumber() {
  std::array<const TypeRow*, kLastTypeNumber + 1> rows{};
  for (const TypeRow* const row : kTypeRows) {
    const auto number = static_cast<size_t>(row->type);
    KV_CHECK_MSG(number >= 1 && number <= kLastTypeNumber && rows[number] == nullptr, row->name);
    KV_CHECK_MSG(row->comparison.content_command != nullptr, row->name);
    KV_CHECK_MSG(
        row->type == Type::kString ||
            (row->create != nullptr && row->load_rdb != nullptr && row->write_rdb != nullptr),
        row->name);
    rows[number] = row;
  }
  return rows;
}

template <class Is>
const TypeRow* FindTypeIf(const Is& is) {
  const auto* const found = std::ranges::find_if(kTypeRows, is);
  return found == std::end(kTypeRows) ? nullptr : *found;
}

}  // namespace

std::span<const TypeRow* const> TypeRows() { return kTypeRows; }

const TypeRow* FindType(Type type) {
  static const auto rows = RowsByNumber();
  const auto number = static_cast<size_t>(type);
  return number < rows.size() ? rows[number] : nullptr;
}

const TypeRow* FindType(std::string_view name) {
  return FindTypeIf([name](const TypeRow* row) { return row->name == name; });
}

const TypeRow* FindType(RdbType type) {
  return FindTypeIf(
      [type](const TypeRow* row) { return std::ranges::count(row->rdb_types, type) > 0; });
}

const TypeRow* FindType(ModuleId id) {
  return FindTypeIf(
      [id](const TypeRow* row) { return std::ranges::count(row->rdb_modules, id) > 0; });
}

std::string_view TypeName(Type type) { return FindType(type)->name; }

Collection* NewCollection(Type type, RecordHeap& heap) {
  const TypeRow* const row = FindType(type);
  return row == nullptr || row->create == nullptr ? nullptr : row->create(heap);
}

}  // namespace kvorum::store
