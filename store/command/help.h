// SPDX-License-Identifier: Apache-2.0
//
// The HELP subcommand of every container. Its text is made from the rows of the subcommands.
#pragma once

#include "resp/reply.h"
#include "store/command/call.h"
#include "store/command/command.h"

namespace kvorum::store {

// In Redis's layout: a title, then the syntax of each subcommand and its indented summary.
void ReplyHelp(const CommandRow& container, resp::Reply& reply);

// The handler for the containers of the store.
void StoreHelp(Call& call);

}  // namespace kvorum::store
