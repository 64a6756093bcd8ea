// SPDX-License-Identifier: Apache-2.0
#include "server/startup/leader_lookup.h"

#include "resp/reply_reader.h"
#include "server/config/cluster_nodes.h"
#include "server/startup/node_replies.h"

namespace kvorum::server {

LeaderLookup::LeaderLookup(const std::string& member)
    : member_(*ParseAddress(NodeId(), member)), knows_ports_(member_.peer_port != 0) {}

Question LeaderLookup::Next() const {
  if (!knows_ports_) return {member_, {}, kJoinTimeoutUs, Question::Kind::kSortPort};
  return {member_, {"RAFT", "NODES"}, kJoinTimeoutUs};
}

Status LeaderLookup::Hear(const Answer& answer) {
  if (!answer.status.ok()) return answer.status;
  if (!knows_ports_) {
    member_ = answer.from;
    knows_ports_ = true;
    return Status::Ok();
  }
  if (const resp::ReplyView reply(answer.reply); reply.IsError()) {
    const std::string error(reply.Text());
    if (error.starts_with("LOADING")) return {StatusCode::kBusy, error};
    return {StatusCode::kInvalid, error + " (join needs no password if it names the peer port)"};
  }
  for (const MemberRow& member : ReadMembers(answer.reply)) {
    if (!member.leads) continue;
    if (member.address.peer_port != 0) {
      leader_ = member.address;
      return Status::Ok();
    }
    if (!member.is_self) return {StatusCode::kBusy, "it does not know the leader's address"};
    return {StatusCode::kInvalid,
            "it listens for no peers: give it a peer port with cluster-nodes or peer-port"};
  }
  return {StatusCode::kBusy, "it knows no leader"};
}

}  // namespace kvorum::server
