// SPDX-License-Identifier: Apache-2.0
//
// A failed malloc ends the process in the same way as a failed `new`: through the program's new
// handler, which says why and chooses the exit code.
#pragma once

#include <new>

#include "base/check.h"

namespace kvorum {

// Takes the result of malloc or a similar function. Never returns null.
inline void* CheckAllocation(void* place) {
  if (place == nullptr) [[unlikely]] {
    if (const std::new_handler handler = std::get_new_handler()) handler();
    CheckFailed(__FILE__, __LINE__, "place != nullptr", "out of memory");
  }
  return place;
}

}  // namespace kvorum
