// SPDX-License-Identifier: Apache-2.0
//
// Which requests the scheduler takes to be alike, and what it expects of a new kind.
#pragma once

#include "server/node/scheduling/cost_model.h"
#include "server/node/session/request.h"

namespace kvorum::server {

[[nodiscard]] RequestCost ExpectedCost(const CostModel& model, const SessionCosts& own,
                                       Resource resource, const store::CommandRow& row,
                                       const Request& request);

}  // namespace kvorum::server
