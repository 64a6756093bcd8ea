// SPDX-License-Identifier: Apache-2.0
//
// The replies of PUBSUB, for clients and for scripts.
#pragma once

#include "resp/reply.h"
#include "store/command/command.h"
#include "store/keyspace/subscriber_view.h"

namespace kvorum::store {

// The row for a script's call. nullptr: it is no subcommand of PUBSUB that reports subscribers.
[[nodiscard]] const CommandRow* PubsubRowOf(Argv argv);
// For a call that has such a row. Returns its price for a script.
uint64_t ReplyToPubsub(const SubscriberView& view, Argv argv, resp::Reply& reply);

}  // namespace kvorum::store
