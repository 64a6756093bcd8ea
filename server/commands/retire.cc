// SPDX-License-Identifier: Apache-2.0
//
// RAFT RETIRE: turns the record of a shard without slots into a tombstone.
#include <algorithm>
#include <string>

#include "disk/files.h"
#include "server/commands/local_call.h"
#include "server/commands/numbered_shards.h"
#include "server/commands/subcommands.h"
#include "server/node/cross_shard/script_handover.h"
#include "server/node/execute/batches.h"
#include "server/node/execute/wait_list.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/shard_search.h"
#include "store/command/families.h"
#include "store/command/opcode.h"

namespace kvorum::server {
namespace {

void RetireLostShard(LocalCall& call) {
  const ShardMapCache& map = call.node.groups();
  uint64_t branch = 0;
  if (!disk::ParseHex16(call.argv[2], &branch) || !map.all_records().contains(Branch(branch)))
    return call.reply.Error("ERR no such shard: RAFT SHARDS lists them as 'group'");
  const store::GroupRecord& shard = map.all_records().at(Branch(branch));
  if (!shard.slots.empty())
    return call.reply.Error("ERR the shard still owns the slots " + shard.slots.Text());
  if (!shard.retired && (shard.branch == map.branch() || map.IsUp(shard)))
    return call.reply.Error("ERR the shard is running: send RAFT RETIRE to its leader");
  call.next = next::AtLeader{{"raft", "retire", std::to_string(branch)},
                             store::StoreIndex().Find(store::Opcode::kRetire)};
}

// Otherwise a change of users, functions or settings could vanish with this shard.
bool HasSharedItsChanges(const Node& node) {
  const ShardMapCache& map = node.groups();
  return std::ranges::any_of(map.records(), [&](const auto& shard) {
    return !shard.second.slots.empty() &&
           map.LeadershipOf(shard.first).stamped == node.machine().shared_changes().Hashes();
  });
}

// False: the command runs again, or has its error.
bool HasSharedItsScripts(LocalCall& call) {
  constexpr Micros kPatienceUs = 2'000'000;
  if (call.node.script_handover().Advance()) return true;
  const Micros now = call.node.now().boot_us;
  const Micros deadline = call.session.retries.Deadline(call.sequence).value_or(now + kPatienceUs);
  call.session.retries.SetDeadline(call.sequence, deadline);
  if (now < deadline && !call.in_transaction) {
    call.next = next::Again{Stall::kSoon};
  } else {
    call.reply.Error("TRYAGAIN no other shard has this one's cached scripts yet");
  }
  return false;
}

// The error while the nodes must keep running, or "".
std::string RetirementObstacle(Node& node) {
  const store::GroupRecord& own = node.machine().group().own;
  if (!own.retired) return "INDOUBT it is not known yet whether the shard is retired: ask again";
  const auto& logged = node.shard_search().logged();
  for (const auto& [branch, record] : node.groups().records()) {
    if (branch == own.branch || (logged.contains(branch) && logged.at(branch) >= own.version))
      continue;
    return "TRYAGAIN this shard is retired, but shard " + disk::Hex16(branch.value()) +
           " has not recorded that yet";
  }
  return {};
}

void AwaitRetirement(LocalCall& call) {
  Node& node = call.node;
  constexpr Micros kPatienceUs = 5'000'000;
  const auto check = [&node, entry = node.member().core().log().last_index()](resp::Reply& reply,
                                                                              bool last) {
    const bool is_refused =
        node.machine().applied() >= entry && !node.machine().group().own.retired;
    const std::string error =
        is_refused ? "TRYAGAIN a split, slot migration or election of this shard is under way"
                   : RetirementObstacle(node);
    if (!error.empty() && !is_refused && !last) return Wait::Answer::kNotYet;
    error.empty() ? reply.Ok() : reply.Error(error);
    return Wait::Answer::kReplied;
  };
  node.waits().Begin(call, node.now().boot_us + kPatienceUs, check);
}

}  // namespace

void RaftRetire(LocalCall& call) {
  if (call.argv.size() == 4 && resp::EqualsIgnoreCase(call.argv[3], "force"))
    return RetireLostShard(call);
  if (call.argv.size() != 2) return call.reply.Error(store::kErrSyntax);
  Node& node = call.node;
  const store::GroupRecord& own = node.machine().group().own;
  if (own.retired) return AwaitRetirement(call);
  if (!node.member().core().IsLeader()) return RefuseChange(call, raft::ChangeError::kNotLeader);
  if (!node.member().Serves() || !node.member().KnowsFeatureLevel())
    return RefuseChange(call, raft::ChangeError::kNotReady);
  if (!own.slots.empty()) {
    return call.reply.Error("ERR this shard still owns the slots " + own.slots.Text() +
                            ": kvorum-tool rebalance --drain moves them");
  }
  if (const std::string error = RetirementRefusal(node); !error.empty())
    return call.reply.Error(error);
  if (!HasSharedItsChanges(node))
    return call.reply.Error("TRYAGAIN no other shard has this one's users, functions and settings");
  if (!HasSharedItsScripts(call)) return;
  store::EnvelopeWriter writer;
  constexpr std::string_view kArgv[] = {"raft", "retire"};
  writer.Add(store::Opcode::kRetire, 0, nullptr, kArgv);
  if (!node.batches().ProposeOwn(writer)) return RefuseChange(call, raft::ChangeError::kNotReady);
  AwaitRetirement(call);
}

}  // namespace kvorum::server
