// SPDX-License-Identifier: Apache-2.0
//
// The stages of an aggregation. Each tuple passes through them until one holds it back, so only
// sorting and grouping need memory.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include "store/search/expression.h"
#include "store/search/reducers.h"
#include "store/search/slice.h"
#include "store/search/table.h"

namespace kvorum::store::search {

class Stage {
 public:
  virtual ~Stage() = default;
  // True: the tuple goes on to the next stage.
  virtual bool Take(Tuple& tuple, Slice& slice) = 0;
  // After the last Take: one of the tuples that it has held back, while any is left.
  virtual std::optional<Tuple> Flush() { return std::nullopt; }
  // Of what it holds.
  [[nodiscard]] virtual size_t bytes() const { return 0; }
};

std::unique_ptr<Stage> MakeApply(Expression expression, size_t column);
std::unique_ptr<Stage> MakeFilter(Expression expression);
std::unique_ptr<Stage> MakeLimit(size_t offset, size_t count);
// Ties keep their order. `most` 0: all tuples stay.
std::unique_ptr<Stage> MakeSort(std::vector<SortKey> keys, size_t most);
// Divides the numbers in these columns by the greatest one in the first.
std::unique_ptr<Stage> MakeNormalize(std::vector<size_t> columns);
// The new columns are the keys, and then the reducers. Groups come in the order of their keys. A
// tuple with a list as a key joins the group of each element.
std::unique_ptr<Stage> MakeGroup(std::vector<size_t> keys, std::vector<Reducer> reducers);

}  // namespace kvorum::store::search
