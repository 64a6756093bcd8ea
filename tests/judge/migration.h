// SPDX-License-Identifier: Apache-2.0
//
// Runs a sequence while all slots move to another state machine.
#pragma once

#include <cstdint>
#include <string>

#include "tests/judge/sequence.h"

namespace kvorum::judge {

// Describes the difference at the target afterwards, or "".
std::string CompareMigrated(const Sequence& sequence, uint64_t seed);

}  // namespace kvorum::judge
