// SPDX-License-Identifier: Apache-2.0
#include "store/lua/free_spans.h"

#include <bit>

namespace kvorum::store {

std::optional<size_t> FreeSpans::Take(size_t bytes) {
  const auto found = by_size_.lower_bound({bytes, 0});
  if (found == by_size_.end()) return std::nullopt;
  const auto [size, offset] = *found;
  by_size_.erase(found);
  if (size > bytes) Add(offset + bytes, size - bytes);
  return offset;
}

void FreeSpans::Drain(Visit visit) {
  for (const auto& [size, offset] : by_size_) visit(offset, size);
  by_size_.clear();
}

SpanMerger::SpanMerger(size_t region_bytes) : ends_(region_bytes / FreeSpans::kUnit / 64 + 1) {}

void SpanMerger::Add(size_t offset, size_t bytes) {
  for (const size_t end : {offset / FreeSpans::kUnit, (offset + bytes) / FreeSpans::kUnit})
    ends_[end / 64] ^= uint64_t{1} << (end % 64);
}

void SpanMerger::ForEachJoined(FreeSpans::Visit visit) const {
  size_t previous = 0;
  bool is_inside = false;
  for (size_t word = 0; word < ends_.size(); ++word) {
    for (uint64_t bits = ends_[word]; bits != 0; bits &= bits - 1) {
      const size_t end =
          (word * 64 + static_cast<size_t>(std::countr_zero(bits))) * FreeSpans::kUnit;
      if (is_inside) visit(previous, end - previous);
      is_inside = !is_inside;
      previous = end;
    }
  }
}

}  // namespace kvorum::store
