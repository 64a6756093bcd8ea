// SPDX-License-Identifier: Apache-2.0
//
// The commands about the server that a script may call: INFO, WAIT and CLUSTER KEYSLOT. A script
// runs on every replica, so their replies depend only on replicated state. They are replicated
// behaviour: a change needs a feature level.
#pragma once

#include "resp/reply.h"
#include "store/command/call.h"

namespace kvorum::store {

// The row for a script's call. nullptr: it is none of them, or the level is too low.
[[nodiscard]] const CommandRow* ServerCallRowOf(Argv argv, FeatureLevel level);
// For a call that has such a row, and the right number of arguments.
void ReplyToServerCall(const Call& script, const CommandRow& row, Argv argv, resp::Reply& reply);

}  // namespace kvorum::store
