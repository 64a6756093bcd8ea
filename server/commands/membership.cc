// SPDX-License-Identifier: Apache-2.0
//
// RAFT ADD, REMOVE, PROMOTE and DEMOTE: change the members of the group.
//
// The leader executes them; any other node names it (MOVED), as for a key. The reply comes when the
// change is committed. So OK is a promise: no later leader can undo the change.
#include <algorithm>
#include <string>

#include "disk/files.h"
#include "server/commands/local_call.h"
#include "server/commands/shards.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_nodes.h"
#include "server/config/error_prefixes.h"
#include "server/config/peer_trust.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/execute/wait_list.h"
#include "server/node/topology/rejoin.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/command/options.h"

namespace kvorum::server {
namespace {

using raft::ChangeError;

std::string_view TextOf(ChangeError error) {
  switch (error) {
    case ChangeError::kNotLeader:
      return "CLUSTERDOWN no leader is known";
    case ChangeError::kTransferring:
      return "TRYAGAIN leadership is being handed to another node";
    case ChangeError::kNotReady:
      return "TRYAGAIN the leader is new and has committed nothing of its term yet";
    case ChangeError::kUnanswered:
      return "TRYAGAIN the leader is new, and too few of the remaining voters have answered it";
    case ChangeError::kInProgress:
      return "TRYAGAIN another change of the members is in progress";
    case ChangeError::kMember:
      return "ERR this id is a member already; a node that has lost its disk comes back under a "
             "new id";
    case ChangeError::kRemovedId:
      return "ERR ids are never reused: take one above every id that was removed";
    case ChangeError::kFarId:
      return "ERR this id is more than a million above all others: ids are never reused, nor are "
             "those below one that was removed";
    case ChangeError::kAddressTaken:
      return "ERR another member has this address, or a port of it: remove it first";
    case ChangeError::kBadAddress:
      return "ERR the address is not of the form host:port@peer-port";
    case ChangeError::kTooMany:
      return "ERR there are as many members as are possible";
    case ChangeError::kNotMember:
      return "ERR no member has this id";
    case ChangeError::kNotVoter:
      return "ERR this node is a learner already";
    case ChangeError::kNotLearner:
      return "ERR this node is a voter already";
    case ChangeError::kLags:
      return "ERR this learner does not keep up with the log yet; FORCE promotes it nevertheless";
    case ChangeError::kNotFounder:
      return "ERR each new node must be a learner of this shard that stays one: start it with "
             "'learner yes', or use RAFT DEMOTE";
    case ChangeError::kBadRange:
      return "ERR this group must have all these slots, and keep others in at most 16 ranges: see "
             "RAFT SHARDS";
    case ChangeError::kRejoins:
      return "TRYAGAIN this shard was restored, and has not rejoined its cluster yet";
    case ChangeError::kLastVoter:
      return "ERR the last voter cannot go";
    case ChangeError::kQuorum:
      return "ERR too few of the remaining voters are in reach to go on without this one; FORCE "
             "does it nevertheless";
  }
  return "ERR";
}

std::optional<NodeId> IdArgument(LocalCall& call) {
  const std::optional<int64_t> id = IntegerArgument(call, 2);
  if (!id) return std::nullopt;
  if (*id > 0) return NodeId(static_cast<uint64_t>(*id));
  call.reply.Error("ERR a node id is a number from 1 on");
  return std::nullopt;
}

constexpr std::string_view kChangeUnknown =
    "INDOUBT it is not known yet whether the change is made: ask RAFT NODES";
constexpr std::string_view kChangeLost =
    "ERR the change was not made: another leader came before it was committed";
static_assert(kChangeLost.starts_with(kErrChangeNotMade));

// The outcome of a proposed change. Nothing: not decided yet. Empty: it is made.
std::optional<std::string_view> OutcomeOf(const raft::Core& core, const raft::Proposed& change) {
  if (core.commit() < change.index) return std::nullopt;
  if (core.log().base_index() > change.index) return kChangeUnknown;
  if (core.log().TermAt(change.index) != change.term) return kChangeLost;
  // A change of voters has two steps, and is made when the second is committed.
  if (core.ConfigurationAt(core.commit()).IsJoint()) return std::nullopt;
  return std::string_view();
}

void AwaitOutcome(LocalCall& call, const raft::ChangeResult& result) {
  if (const auto* error = std::get_if<ChangeError>(&result)) return RefuseChange(call, *error);
  const raft::Core& core = call.node.member().core();
  const auto proposed = std::get<raft::Proposed>(result);
  const Micros patience = Micros{call.node.config().indoubt_timeout_ms} * 1000;
  call.node.waits().Begin(
      call, call.node.now().boot_us + patience, [&core, proposed](resp::Reply& reply, bool last) {
        const std::optional<std::string_view> outcome = OutcomeOf(core, proposed);
        if (!outcome && !last) return Wait::Answer::kNotYet;
        const std::string_view error = outcome.value_or(kChangeUnknown);
        error.empty() ? reply.Ok() : reply.Error(error);
        return Wait::Answer::kReplied;
      });
}

void Begin(LocalCall& call, const raft::Change& change) {
  constexpr Micros kRetryAfterUs = 5'000;
  const raft::ChangeResult result = call.node.member().ProposeChange(change);
  const auto* const error = std::get_if<ChangeError>(&result);
  if (error != nullptr && *error == ChangeError::kNotMember)
    return RefuseChange(call, *error, HintOfOtherShard(call, change.id));
  if (error == nullptr || *error != ChangeError::kUnanswered) return AwaitOutcome(call, result);
  // Within an election timeout each voter has answered or counts as dead, so the retries end.
  call.node.waits().Begin(call, call.node.now().boot_us + kRetryAfterUs,
                          [](resp::Reply& /*reply*/, bool last) {
                            return last ? Wait::Answer::kElsewhere : Wait::Answer::kNotYet;
                          });
}

// RAFT <verb> id [FORCE]
void Alter(LocalCall& call, raft::Change::Kind kind) {
  if (call.argv.size() > 4) return store::ReplyWrongArity(call.row, call.reply);
  const std::optional<NodeId> id = IdArgument(call);
  if (!id) return;
  const bool force = call.argv.size() == 4;
  if (force && !resp::EqualsIgnoreCase(call.argv[3], "force")) {
    return call.reply.Error(store::kErrSyntax);
  }
  Begin(call, {.kind = kind, .id = *id, .force = force});
}

}  // namespace

namespace {

struct AddOptions {
  std::optional<store::FeatureLevel> level;
  uint64_t incarnation = 0;  // 0: not told
  bool learner = false;
};

bool ParseAddOptions(LocalCall& call, AddOptions& parsed) {
  store::Options options(call.argv, 4);
  while (options.Next()) {
    if (options.Is("level")) {
      const int64_t level = options.Integer("ERR value is not an integer or out of range");
      parsed.level = static_cast<store::FeatureLevel>(std::clamp<int64_t>(level, 0, UINT16_MAX));
    } else if (options.Is("learner")) {
      parsed.learner = true;
    } else if (options.Is("incarnation")) {
      if (!disk::ParseHex16(options.Argument(), &parsed.incarnation)) options.Syntax();
    } else {
      options.Syntax();
    }
  }
  return options.Finish(call.reply);
}

// Ids and addresses are unique in the whole cluster.
std::optional<ChangeError> ClashWithOtherGroups(const ShardMapCache& groups,
                                                const NodeAddress& node) {
  for (const auto& [id, far] : groups.far_nodes()) {
    if (id == node.id) return ChangeError::kMember;
    if (far.place && ShareAPort(*far.place, node)) return ChangeError::kAddressTaken;
  }
  for (const auto& [branch, record] : groups.all_records()) {
    if (node.id <= HighestRemovedIdOf(record)) return ChangeError::kRemovedId;
  }
  return std::nullopt;
}

// A node that was killed while it joined asks again. It is a member already, with this very data
// directory.
bool IsSameNode(const raft::Core& core, NodeId id, uint64_t incarnation) {
  const raft::Configuration& committed = core.ConfigurationAt(core.commit());
  const auto found = committed.addresses.find(id);
  if (incarnation == 0 || !committed.Contains(id) || found == committed.addresses.end()) {
    return false;
  }
  const std::optional<MemberPlace> place = ParsePlace(id, found->second);
  return place && place->incarnation == incarnation;
}

}  // namespace

std::string HintOfOtherShard(const LocalCall& call, NodeId id) {
  for (const Shard& shard : ShardsOf(call)) {
    if (shard.own || std::ranges::count(shard.members, id, &Shard::Member::id) == 0) continue;
    const Address& leader = shard.members.front().address;
    return ": node " + std::to_string(id.value()) + " belongs to the shard with slots " +
           shard.slots.Text() + ", at " + leader.host + ":" + std::to_string(leader.port);
  }
  return {};
}

void RefuseChange(LocalCall& call, ChangeError error, const std::string& hint) {
  const raft::Core& core = call.node.member().core();
  const NodeId leader = core.leader();
  if (error != ChangeError::kNotLeader || leader == NodeId() || leader == core.id()) {
    return call.reply.Error(std::string(TextOf(error)) + hint);
  }
  const Address address = call.node.neighbours().AddressOf(leader, call.session.tls);
  const bool moved =
      call.session.kind == PortKind::kCluster;  // only cluster clients understand MOVED
  call.reply.Error(
      (moved ? "MOVED 0 " : std::string(kErrOnlyTheLeader) + " changes the members, ask ") +
      address.host + ":" + std::to_string(address.port));
}

void RaftBegin(LocalCall& call) {
  if (call.node.rivals().yields()) {
    if (call.node.rivals().ForgetSilent()) return call.reply.Ok();
    return call.reply.Error("TRYAGAIN the other cluster has answered lately: stop its nodes first");
  }
  const raft::Core& core = call.node.member().core();
  if (!core.IsLeader()) return RefuseChange(call, ChangeError::kNotLeader);
  if (!core.configuration().group.Waits()) return call.reply.Ok();
  if (const std::string why = call.node.rejoin().BeginRefusal(); !why.empty())
    return call.reply.Error("ERR this restored shard cannot begin: " + why);
  AwaitOutcome(call, call.node.member().ProposeRevision(call.node.rejoin().Begun()));
}

// RAFT ADD id address [LEVEL n] [INCARNATION hex] [LEARNER]
void RaftAdd(LocalCall& call) {
  if (call.node.neighbours().Yields()) return call.reply.Error(kErrJoinWhileYielding);
  AddOptions options;
  if (!ParseAddOptions(call, options)) return;
  const std::optional<NodeId> id = IdArgument(call);
  if (!id) return;
  const std::optional<NodeAddress> address = ParseAddress(*id, call.argv[3]);
  if (!address || address->peer_port == 0) return RefuseChange(call, ChangeError::kBadAddress);
  const std::optional<NodeAddress> self =
      call.node.neighbours().PlaceOf(call.node.config().node_id);
  if (!self || self->peer_port == 0) {
    return call.reply.Error(
        "ERR this node listens for no peers: give it a peer port with cluster-nodes or raft-port");
  }
  const std::string fault = TrustFaultOf(call.node.config(), address->host);
  if (!fault.empty()) return call.reply.Error("ERR " + fault);
  const replica::Member& member = call.node.member();
  const raft::Configuration& configuration = member.core().configuration();
  if (member.core().IsLeader() && !configuration.Contains(*id) &&
      *id > configuration.removed_up_to) {
    if (!member.KnowsFeatureLevel()) return RefuseChange(call, ChangeError::kNotReady);
    if (call.node.addresses().MisleadsNewMembers())
      return call.reply.Error(kErrAddressesNotRecorded);
    if (const auto error = ClashWithOtherGroups(call.node.groups(), *address))
      return RefuseChange(call, *error);
    const std::string why = call.node.feature().RefusalOf(*id, options.level);
    if (!why.empty()) return call.reply.Error("ERR " + why);
    for (const auto& [other, text] : configuration.addresses) {
      const std::optional<MemberPlace> taken = ParsePlace(other, text);
      if (taken && ShareAPort(taken->address, *address)) {
        return RefuseChange(call, ChangeError::kAddressTaken);
      }
    }
  }
  if (member.core().IsLeader() && IsSameNode(member.core(), *id, options.incarnation)) {
    return call.reply.Ok();
  }
  const MemberPlace place{*address, options.incarnation};
  Begin(call, {.kind = raft::Change::Kind::kAdd,
               .id = *id,
               .address = PlaceText(place),
               .stays_learner = options.learner});
}

void RaftRemove(LocalCall& call) { Alter(call, raft::Change::Kind::kRemove); }
void RaftPromote(LocalCall& call) { Alter(call, raft::Change::Kind::kPromote); }
void RaftDemote(LocalCall& call) { Alter(call, raft::Change::Kind::kDemote); }

std::string_view MembershipOf(const raft::Core& core, NodeId id) {
  const raft::Configuration& configuration = core.configuration();
  if (configuration.IsLeaving(id)) return "leaving";
  if (configuration.IsVoter(id)) {
    // The old voters are needed until the change is finished.
    const raft::Configuration& committed = core.ConfigurationAt(core.commit());
    const bool through =
        raft::Configuration::Has(committed.voters, id) &&
        (!committed.IsJoint() || raft::Configuration::Has(committed.old_voters, id));
    return through ? "voter" : "joining";
  }
  if (configuration.Contains(id)) return "learner";
  if (id <= configuration.removed_up_to) return "removed";
  return "joining";
}

}  // namespace kvorum::server
