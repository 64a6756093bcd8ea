// SPDX-License-Identifier: Apache-2.0
//
// RAFT TRANSFER, CLUSTER FAILOVER and SENTINEL FAILOVER: hand leadership on without losing anything
// acknowledged (thesis 3.10). Any node accepts them; a follower carries the wish to the leader.
// Repeating one does no harm: a node that leads already replies OK.
#include "server/commands/subcommands.h"
#include "server/node/cluster/liveness.h"

#include <algorithm>
#include <string>

#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/node/execute/wait_list.h"

namespace kvorum::server {
namespace {

// Sends the command to the leader, as RAFT TRANSFER. Waits while there is none.
void Carry(LocalCall& call, NodeId target) {
  call.next = next::AtLeader{{"RAFT", "TRANSFER", std::to_string(target.value())}};
}

void BeginTransfer(LocalCall& call, NodeId target) {
  Node& node = call.node;
  if (!node.member().TransferLeadership(target)) {
    const bool other = node.member().core().IsTransferring();
    return call.reply.Error(other ? "ERR leadership is being handed to another node already"
                                  : "ERR there is no other node in reach to lead");
  }
  const raft::Core& core = node.member().core();
  const Micros patience = Micros{node.config().indoubt_timeout_ms} * 1000;
  node.waits().Begin(call, node.now().boot_us + patience, [&core](resp::Reply& reply, bool last) {
    if (!core.IsLeader() && core.leader() != NodeId()) {
      reply.Ok();
    } else if (core.IsLeader() && !core.IsTransferring()) {
      reply.Error("ERR the other node did not take over in time: this node leads on");
    } else if (last) {
      reply.Error("ERR leadership was given up and it is not known who leads");
    } else {
      return Wait::Answer::kNotYet;
    }
    return Wait::Answer::kReplied;
  });
}

}  // namespace

void RaftTransfer(LocalCall& call) {
  if (call.argv.size() > 3) return store::ReplyWrongArity(call.row, call.reply);
  const raft::Core& core = call.node.member().core();
  NodeId target;
  if (call.argv.size() == 3) {
    const std::optional<int64_t> id = IntegerArgument(call, 2);
    if (!id) return;
    target = NodeId(static_cast<uint64_t>(*id));
    if (*id <= 0 || !raft::Configuration::Has(core.configuration().voters, target)) {
      return call.reply.Error("ERR node " + std::to_string(*id) + " is not a voter");
    }
  }
  if (core.IsLeader()) {
    if (target == core.id()) return call.reply.Ok();
    return BeginTransfer(call, target);
  }
  if (target == NodeId()) {
    return call.reply.Error("ERR this node does not lead: name the node that shall");
  }
  Carry(call, target);
}

// A follower names itself, so that a request that is sent again moves the leadership only once.
void FailOverToAnyNode(LocalCall& call) {
  const raft::Core& core = call.node.member().core();
  if (core.IsTransferring()) return call.reply.Error("INPROG Failover already in progress");
  const auto& voters = core.configuration().voters;
  const auto other = std::ranges::find_if(
      voters, [&](NodeId id) { return id != core.leader() && call.node.liveness().IsLinked(id); });
  if (other == voters.end()) return call.reply.Error("NOGOODSLAVE No suitable replica to promote");
  if (core.IsLeader()) return BeginTransfer(call, NodeId());
  Carry(call, raft::Configuration::Has(voters, core.id()) ? core.id() : *other);
}

void ClusterFailover(LocalCall& call) {
  if (call.argv.size() > 3) return store::ReplyWrongArity(call.row, call.reply);
  if (call.argv.size() == 3) {
    if (resp::EqualsIgnoreCase(call.argv[2], "TAKEOVER")) {
      return call.reply.Error("ERR TAKEOVER is not possible: a majority elects, always");
    }
    if (!resp::EqualsIgnoreCase(call.argv[2], "FORCE")) return call.reply.Error(store::kErrSyntax);
  }
  const raft::Core& core = call.node.member().core();
  if (core.IsLeader()) {
    return call.reply.Error("ERR You should send CLUSTER FAILOVER to a replica");
  }
  if (!raft::Configuration::Has(core.configuration().voters, core.id()))
    return call.reply.Error("ERR this node is not a voter");
  Carry(call, core.id());
}

}  // namespace kvorum::server
