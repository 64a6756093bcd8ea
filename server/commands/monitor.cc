// SPDX-License-Identifier: Apache-2.0
//
// MONITOR: see server/node/push/monitors.h.
#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/node/push/notifications.h"

namespace kvorum::server {
namespace {

void Monitor(LocalCall& call) {
  if (call.in_transaction) {
    return call.reply.Error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  }
  call.node.notifications().monitors().Add(call.session);
  call.reply.Ok();
}

constexpr CommandRow kRows[] = {
    {.name = "monitor",
     .arity = 1,
     .flags = kFlagsLocal | store::kFlagAdmin,
     .scope = Scope::kNode,
     .docs = {"Streams every command of this node's clients to this connection.", "1.0.0", "server",
              "O(1)"},
     .local = Monitor},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> MonitorCommands() { return kRows; }

}  // namespace kvorum::server
