// SPDX-License-Identifier: Apache-2.0
//
// Chooses the ranks of random elements, for commands like HRANDFIELD.
#pragma once

#include <cstdint>
#include <vector>

#include "base/rng.h"

namespace kvorum::store {

// `count` different ranks below `size`, or all of them, in ascending order. For a negative count,
// that many independent ranks in random order. The same numbers from `rng` give the same ranks.
std::vector<uint64_t> Picks(Rng& rng, uint64_t size, int64_t count);

class Call;

// Call it before Picks. False: the error was written.
[[nodiscard]] bool ReservePicks(Call& call, uint64_t size, int64_t count);

}  // namespace kvorum::store
