// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace kvorum::store {

// The work of one step of compaction (store/keyspace/compactor.h). Its unit is a visit: the look at
// one block, which takes about one cache miss.
class CompactionBudget {
 public:
  static constexpr size_t kBytesPerVisit = 256;  // of a move

  explicit CompactionBudget(size_t visits) : left_(visits) {}

  [[nodiscard]] bool is_spent() const { return left_ == 0; }
  [[nodiscard]] size_t left() const { return left_; }
  [[nodiscard]] uint64_t moved_bytes() const { return moved_bytes_; }

  void Visited(size_t blocks = 1) { left_ -= std::min(left_, blocks); }
  void Moved(size_t bytes) {
    Visited(2 + bytes / kBytesPerVisit);
    moved_bytes_ += bytes;
  }

 private:
  size_t left_;
  uint64_t moved_bytes_ = 0;
};

}  // namespace kvorum::store
