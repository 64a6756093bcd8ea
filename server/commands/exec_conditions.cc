// SPDX-License-Identifier: Apache-2.0
#include "server/commands/exec_conditions.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "server/node/dispatch/dispatcher.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/entry/exec_conditions.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {
namespace {

// Local commands run before the conditions are evaluated. These have no effect then: a message is
// sent only after its transaction has run.
constexpr std::string_view kHarmlessLocalCommands[] = {"ping",    "echo",    "time",
                                                       "unwatch", "publish", "spublish"};

}  // namespace

std::string RefusalOfConditions(const LocalCall& call, const OpenTransaction& transaction) {
  const std::string aborted(kExecAborted);
  if (!store::AreConditions(call.argv)) return aborted + std::string(store::kErrConditionSyntax);
  for (const std::vector<std::string>& queued : transaction.queued) {
    const std::vector<std::string_view> argv(queued.begin(), queued.end());
    const CommandRow& row = *call.node.commands().FindFor(argv);
    if (row.route == store::Route::kLocal &&
        std::ranges::count(kHarmlessLocalCommands, row.name) == 0) {
      return aborted + "ERR a transaction with conditions cannot contain '" +
             std::string(row.name) + "'";
    }
  }
  return {};
}

}  // namespace kvorum::server
