// SPDX-License-Identifier: Apache-2.0
//
// A run's id is random, below the term of its sender. So a target can replace the run of a deposed
// leader at once.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace kvorum::server {

inline constexpr int kRunRandomBits = 40;

inline uint64_t NewRunId(Term term, uint64_t random) {
  return term.value() << kRunRandomBits | random >> (64 - kRunRandomBits);
}
inline uint64_t TermOfRun(uint64_t run) { return run >> kRunRandomBits; }

}  // namespace kvorum::server
