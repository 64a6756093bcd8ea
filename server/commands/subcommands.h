// SPDX-License-Identifier: Apache-2.0
//
// Subcommands of RAFT and CLUSTER in files of their own.
#pragma once

#include <string_view>

#include "server/commands/local_call.h"

namespace kvorum::server {

void RaftAdd(store::LocalCall& call);
void RaftJoin(store::LocalCall& call);
void RaftRemove(store::LocalCall& call);
void RaftPromote(store::LocalCall& call);
void RaftDemote(store::LocalCall& call);
// "voter", "learner", "leaving", "removed" or "joining". "joining" is a voter whose change is not
// finished, and a node that does not know any members yet.
std::string_view MembershipOf(const raft::Core& core, NodeId id);

// Replies with the error, or names the leader.
void RefuseChange(store::LocalCall& call, raft::ChangeError error, const std::string& hint = "");
// ": node 5 belongs to ...", to follow an error. Empty if the node is in no other shard.
std::string HintOfOtherShard(const store::LocalCall& call, NodeId id);

// New nodes need a higher id.
inline NodeId HighestRemovedIdOf(const store::GroupRecord& shard) {
  return std::max(shard.removed_up_to, shard.retired ? shard.members.rbegin()->first : NodeId());
}
void RaftBegin(store::LocalCall& call);
void RaftDivide(store::LocalCall& call);
void RaftGroups(store::LocalCall& call);
void RaftIdentity(store::LocalCall& call);
void RaftRetire(store::LocalCall& call);
void RaftSlotSizes(store::LocalCall& call);
void ClusterMigrateSlots(store::LocalCall& call);
void ClusterGetSlotMigrations(store::LocalCall& call);
void ClusterCancelSlotMigrations(store::LocalCall& call);
void RaftBackup(store::LocalCall& call);
// Its forms FLUSHES, KEEP and UNDO. False: it is none of them.
bool RaftBackupForUndo(store::LocalCall& call);
void RaftUpgrade(store::LocalCall& call);
void RaftReloadSecrets(store::LocalCall& call);
void RaftEndStream(store::LocalCall& call);
void RaftResumeExpiry(store::LocalCall& call);
void RaftDigest(store::LocalCall& call);
void RaftEvents(store::LocalCall& call);
void RaftTransfer(store::LocalCall& call);
void FailOverToAnyNode(store::LocalCall& call);
void ClusterFailover(store::LocalCall& call);
void ClusterSlotStats(store::LocalCall& call);

// A follower drops its keys before it loads a snapshot. False: the error was written.
inline bool HasItsKeys(LocalCall& call) {
  if (call.node.member().restoring()) call.reply.Error("LOADING this node is loading a snapshot");
  return !call.node.member().restoring();
}

}  // namespace kvorum::server
