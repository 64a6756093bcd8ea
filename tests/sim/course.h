// SPDX-License-Identifier: Apache-2.0
//
// The scenarios of a well-known course's simulator for replicated key-value stores
// (tests/sim/cs3700-scenarios.csv): five replicas, eight clients, loss, partitions and kills at
// given times. The score has messages, unanswered requests, doubled replies and median latency.
//
// We add rules of our own. Clients read each other's writes, the whole history is linearizable,
// every request is answered in the end, and the replicas are equal. A second variant starts killed
// replicas again.
#pragma once

#include <string>

#include "tests/sim/campaign.h"

namespace kvorum::sim {

// `name` is "all", or a part of a generation/config name. Runs campaign.count seeds of each, 200 if
// it is 0. Prints one line for each. False: a run has failed.
bool RunCourse(const std::string& name, const Campaign& campaign, bool trace);

}  // namespace kvorum::sim
