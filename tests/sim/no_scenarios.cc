// SPDX-License-Identifier: Apache-2.0
//
// Takes the place of the scenarios in a build with -DKVORUM_SCENARIOS=OFF.
#include <cstdio>

#include "tests/sim/scenario.h"

namespace kvorum::sim {

std::vector<Scenario> AllScenarios() {
  std::fputs("this build has no scenarios: configure it with -DKVORUM_SCENARIOS=ON\n", stderr);
  return {};
}

}  // namespace kvorum::sim
