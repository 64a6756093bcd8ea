// SPDX-License-Identifier: Apache-2.0
//
// Appends the events of capture rules to their streams (docs/decisions/0042-capture.md). An append
// runs the handler of XADD. So blocked readers, WATCH, snapshots, Redis replicas and slot
// migrations see an ordinary command.
#pragma once

#include <string_view>

#include "store/command/call.h"

namespace kvorum::store {

// An event without a key. `rule` must be among the keyspace's rules.
void AppendMark(const Call::Context& context, CaptureRule& rule, std::string_view event);

// Call it when the shard has a new configuration. It ends the rules that span slots, and drops
// those of other shards.
void FitCapturesToShard(const Call::Context& context);

}  // namespace kvorum::store
