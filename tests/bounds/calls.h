// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "store/command/command.h"
#include "tests/store/fixture.h"

namespace kvorum::store {

// Calls of a command on the keys of tests/bounds/bounded_pair.h. From its syntax: the shortest
// call, one for each option and alternative, and a thousand repeats of each argument that may
// repeat. Then the row's examples. Then each of these with extreme values in place of one number.
std::vector<Words> CallsOf(const CommandRow& row);

}  // namespace kvorum::store
