// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace kvorum::store {

// Measures how far the memory of this process rises above its level at construction. It sees
// operator new and the C functions that the store calls, but not Lua's region. One at a time.
class AllocationPeak {
 public:
  AllocationPeak();
  [[nodiscard]] int64_t bytes() const;

 private:
  int64_t before_;
};

}  // namespace kvorum::store
