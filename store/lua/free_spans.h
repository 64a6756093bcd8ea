// SPDX-License-Identifier: Apache-2.0
//
// Free parts of Lua's region, of any size. Offsets and sizes are multiples of kUnit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"

namespace kvorum::store {

class FreeSpans {
 public:
  static constexpr size_t kUnit = 16;
  using Visit = absl::FunctionRef<void(size_t offset, size_t bytes)>;

  void Add(size_t offset, size_t bytes) { by_size_.emplace(bytes, offset); }
  // The offset of a part of the smallest span that is large enough.
  std::optional<size_t> Take(size_t bytes);
  // Visits and removes all spans.
  void Drain(Visit visit);

 private:
  absl::btree_set<std::pair<size_t, size_t>> by_size_;
};

// Joins adjacent spans. It needs one bit for each unit, however many spans there are.
class SpanMerger {
 public:
  explicit SpanMerger(size_t region_bytes);
  void Add(size_t offset, size_t bytes);
  void ForEachJoined(FreeSpans::Visit visit) const;

 private:
  // Each span flips the bits at both of its ends, so the ends between neighbours cancel out.
  std::vector<uint64_t> ends_;
};

}  // namespace kvorum::store
