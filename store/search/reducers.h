// SPDX-License-Identifier: Apache-2.0
//
// The reducers of GROUPBY. Each is a class, and a row of a table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "store/search/slice.h"
#include "store/search/value.h"

namespace kvorum::store::search {

struct SortKey {
  size_t column = 0;
  bool descends = false;
};

struct Reducer;

// One reducer's state in one group.
class Reduction {
 public:
  virtual ~Reduction() = default;
  virtual void Add(const Reducer& reducer, std::span<const Value> columns, Slice& slice) = 0;
  // Called once.
  virtual Value Result(const Reducer& reducer) = 0;

  size_t bytes = 0;
};

struct ReducerType {
  // The arguments. All but the first kind begin with a property.
  enum class Takes : uint8_t { kNothing, kProperty, kOrder, kShare, kSize };

  std::string_view name;
  Takes takes;
  std::unique_ptr<Reduction> (*make)();
};
// In any case. Null: there is none.
[[nodiscard]] const ReducerType* FindReducerType(std::string_view name);

struct Reducer {
  [[nodiscard]] size_t BytesRead(std::span<const Value> columns) const {
    if (type->takes == ReducerType::Takes::kNothing) return 0;
    return columns[column].bytes() + (by ? columns[by->column].bytes() : 0);
  }

  const ReducerType* type = nullptr;
  size_t column = 0;
  std::optional<SortKey> by{};  // for kOrder
  double number = 0;            // for kShare and kSize
};

inline constexpr size_t kNodeBytes = 48;  // of a tree

}  // namespace kvorum::store::search
