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

bool AwaitsLevelOfConditions(LocalCall& call) {
  if (call.node.machine().feature_level() >= store::kConditionalExecLevel) return false;
  // A follower may not have applied the raise of the level yet.
  if (!call.node.dispatcher().AskForNewestUsers(call.session, call.sequence)) return false;
  call.next = next::Again{Stall::kOrder};
  return true;
}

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
  // A leader of an older release would run the steps without the conditions.
  const std::string refusal =
      call.node.groups().LevelRefusal(store::kConditionalExecLevel, store::SlotOf(call.argv[2]));
  return refusal.starts_with("ERR") ? aborted + refusal : refusal;
}

}  // namespace kvorum::server
