// SPDX-License-Identifier: Apache-2.0
//
// RAFT JOIN: how a node with `node-id auto` gets its id (server/startup/auto_id.h). A call proposes
// at most one membership change and replies at once, so the leader keeps no state for it.
#include <algorithm>
#include <optional>
#include <string>
#include <variant>

#include "disk/files.h"
#include "server/commands/fields.h"
#include "server/commands/local_call.h"
#include "server/commands/numbered_shards.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_id.h"
#include "server/config/cluster_nodes.h"
#include "server/config/peer_trust.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/cluster/neighbours.h"
#include "server/startup/auto_id.h"
#include "store/command/options.h"

namespace kvorum::server {
namespace {

// A member is replaced only after it was silent for so many election timeouts.
constexpr Micros kSilentTimeouts = 10;

struct JoinRequest {
  MemberPlace place;
  std::optional<store::FeatureLevel> level;
  NodeId above;     // the new id is higher
  NodeId replaces;  // members that look for this id reach the caller
  uint64_t cluster_id = 0;
  NodeId former_id;
  uint64_t former_incarnation = 0;
  bool learner = false;
  uint64_t shard = 1;
};

bool ParseJoin(LocalCall& call, JoinRequest& request) {
  store::Options options(call.argv, 3);
  const auto number = [&options](int64_t most) {
    const int64_t value = options.Integer("ERR value is not an integer or out of range");
    return static_cast<uint64_t>(std::clamp<int64_t>(value, 0, most));
  };
  const auto hex = [&options](uint64_t& value) {
    if (!disk::ParseHex16(options.Argument(), &value)) options.Syntax();
  };
  while (options.Next()) {
    if (options.Is("incarnation")) {
      hex(request.place.incarnation);
    } else if (options.Is("level")) {
      request.level = static_cast<store::FeatureLevel>(number(UINT16_MAX));
    } else if (options.Is("above")) {
      request.above = NodeId(number(INT64_MAX));
    } else if (options.Is("replaces")) {
      request.replaces = NodeId(number(INT64_MAX));
    } else if (options.Is("cluster")) {
      hex(request.cluster_id);
    } else if (options.Is("formerly")) {
      request.former_id = NodeId(number(INT64_MAX));
      hex(request.former_incarnation);
    } else if (options.Is("shard")) {
      request.shard = number(INT64_MAX);
    } else if (options.Is("learner")) {
      request.learner = true;
    } else {
      options.Syntax();
    }
  }
  if (request.place.incarnation == 0) options.Syntax();
  if (!options.Finish(call.reply)) return false;
  const std::optional<NodeAddress> address = ParseAddress(NodeId(), call.argv[2]);
  if (!address || address->peer_port == 0) {
    RefuseChange(call, raft::ChangeError::kBadAddress);
    return false;
  }
  request.place.address = *address;
  return true;
}

// The founders are in the first entry, which no leader can replace.
std::optional<NodeId> FindCommittedMember(const raft::Core& core, uint64_t incarnation) {
  for (const auto& [id, text] : core.ConfigurationAt(std::max(core.commit(), Index(1))).addresses) {
    const std::optional<MemberPlace> place = ParsePlace(id, text);
    if (place && place->incarnation == incarnation) return id;
  }
  return std::nullopt;
}

// Returns the error for a request that this node cannot act on, or "".
std::string JoinRefusal(Node& node, const JoinRequest& request) {
  const raft::Core& core = node.member().core();
  if (request.former_id != NodeId() &&
      node.IncarnationOf(request.former_id) != request.former_incarnation) {
    return std::string(kJoinNeverMet) + "that data directory";
  }
  if (node.neighbours().Yields()) return std::string(kErrJoinWhileYielding);
  if (std::string error = ShardRefusal(node, request.shard, request.place.address); !error.empty())
    return error;
  if (!core.IsLeader()) {
    const std::optional<NodeAddress> leader = node.neighbours().PlaceOf(core.leader());
    if (!leader) return "CLUSTERDOWN no leader is known";
    return std::string(kJoinAtLeader) + AddressText(*leader);
  }
  if (node.config().Self().peer_port == 0) return "ERR this node has no peer port";
  if (!node.member().KnowsFeatureLevel()) return "TRYAGAIN the leader is new";
  if (!KnowsAllIds(node)) return "TRYAGAIN a split or slot migration of this shard is ending";
  if (node.addresses().MisleadsNewMembers()) return std::string(kErrAddressesNotRecorded);
  std::string fault = TrustFaultOf(node.config(), request.place.address.host);
  if (fault.empty()) fault = node.feature().RefusalOf(NodeId(), request.level);
  return fault.empty() ? "" : "ERR " + fault;
}

// After a move, a member whose volume is missing has no address. If it is the only one, and only
// the caller's seed is free, the caller replaces it.
std::optional<NodeId> FindPredecessor(const Node& node, const NodeAddress& address) {
  const Neighbours& neighbours = node.neighbours();
  if (const std::optional<NodeId> member = neighbours.MemberAt(address)) return member;
  std::vector<NodeId> missing = node.member().core().configuration().Members();
  std::erase_if(missing, [&](NodeId id) { return neighbours.PlaceOf(id).has_value(); });
  const std::vector<NodeAddress> free_seeds = neighbours.FreeSeeds();
  const bool is_clear =
      missing.size() == 1 && free_seeds.size() == 1 && HasPeer(free_seeds, address);
  return is_clear ? std::optional(missing.front()) : std::nullopt;
}

// False: the error was written.
bool ProposeStep(LocalCall& call, const raft::Change& change, const std::string& step) {
  const raft::ChangeResult result = call.node.member().ProposeChange(change);
  if (const auto* error = std::get_if<raft::ChangeError>(&result)) {
    RefuseChange(call, *error);
    return false;
  }
  call.reply.Error("TRYAGAIN " + step + " node " + std::to_string(change.id.value()));
  return true;
}

// A deleted pod may still run and ask for the address of its successor. REPLACES shows that the
// address leads to the caller.
void RemovePredecessor(LocalCall& call, const JoinRequest& request, NodeId id) {
  const raft::Core& core = call.node.member().core();
  const raft::Progress* const progress = core.ProgressOf(id);
  const std::string name = "node " + std::to_string(id.value());
  if (progress == nullptr || core.IsBusy(id) ||
      call.node.now().boot_us - progress->last_heard() <
          kSilentTimeouts * core.election_timeout_us()) {
    return call.reply.Error("TRYAGAIN " + name + " has this address, and was heard lately");
  }
  if (request.replaces != id && call.node.neighbours().PlaceOf(id)) {
    return call.reply.Error("TRYAGAIN " + name +
                            " has this address, and connections to it do not reach the caller yet");
  }
  if (!ProposeStep(call, {.kind = raft::Change::Kind::kRemove, .id = id}, "removing")) return;
  call.node.Happened({"replaces", core.term(), {{"node", id.value()}}});
  call.node.host().Log(Host::Level::kWarning,
                       "removing " + name + ": a node with another data directory has its address");
}

void AddNewMember(LocalCall& call, const JoinRequest& request) {
  ProposeStep(
      call,
      {.kind = raft::Change::Kind::kAdd,
       .id = NextNodeId(call.node, request.above),
       .address = PlaceText(request.place),
       .stays_learner = request.learner || request.shard != call.node.config().shard_number},
      "adding");
}

}  // namespace

void RaftJoin(LocalCall& call) {
  JoinRequest request;
  if (!ParseJoin(call, request)) return;
  const uint64_t cluster_id = ClusterIdOf(call.node.config());
  if (request.cluster_id != 0 && request.cluster_id != cluster_id)
    return call.reply.Error("ERR this node belongs to another cluster");
  if (const auto id = FindCommittedMember(call.node.member().core(), request.place.incarnation)) {
    Fields fields(call.reply.protocol());
    fields.Add("node_id", *id);
    fields.Add("cluster_id", std::to_string(cluster_id));
    return fields.WriteTo(call.reply);
  }
  if (const std::string error = JoinRefusal(call.node, request); !error.empty())
    return call.reply.Error(error);
  const std::optional<NodeId> predecessor = FindPredecessor(call.node, request.place.address);
  predecessor ? RemovePredecessor(call, request, *predecessor) : AddNewMember(call, request);
}

}  // namespace kvorum::server
