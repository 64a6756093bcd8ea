// SPDX-License-Identifier: Apache-2.0
//
// A failed malloc is treated like a failed `new`: the program's new handler frees memory for
// another try, or ends the process with a reason and an exit code.
#pragma once

#include <new>

#include "base/check.h"

namespace kvorum {

// `allocate` calls malloc or a similar function. Never returns null.
template <class Allocate>
void* AllocateOrEnd(const Allocate& allocate) {
  for (;;) {
    if (void* const place = allocate()) [[likely]] {
      return place;
    }
    const std::new_handler handler = std::get_new_handler();
    if (handler == nullptr) CheckFailed(__FILE__, __LINE__, "place != nullptr", "out of memory");
    handler();
  }
}

}  // namespace kvorum
