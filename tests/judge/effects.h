// SPDX-License-Identifier: Apache-2.0
//
// Plays a sequence to Kvorum, and only its stream for replicas to Redis. Both must then have the
// same data. Redis's clock stands still, because a replica lets nothing expire by itself.
#pragma once

#include <string>

#include "tests/judge/redis.h"

namespace kvorum::judge {

// Returns the first difference, or "".
std::string CompareEffects(Redis& redis, const Sequence& sequence);

}  // namespace kvorum::judge
