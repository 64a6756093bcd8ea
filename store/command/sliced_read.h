// SPDX-License-Identifier: Apache-2.0
//
// The progress of a read with kFlagSliced. Its handler does a slice of the work in each call, and
// entries may be applied between two calls. The reply shows the state of the last call.
//
// The caller owns the object and passes it to each call with the same request. It may destroy it at
// any time, and may call again after a reply that it had to drop.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"

namespace kvorum::store {

struct SlicedRead {
  enum class Needs : uint8_t {
    kNothing,  // the reply was written
    kSlice,
    kEntry,  // keys have expired by the clock, but not yet by the log
  };

  virtual ~SlicedRead() = default;

  Needs needs = Needs::kNothing;
  // For the caller: the end of the first slice, and the time of the slices so far.
  std::optional<Micros> began_at;
  Micros earlier_us = 0;
};

}  // namespace kvorum::store
