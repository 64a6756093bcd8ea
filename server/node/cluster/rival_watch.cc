// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/rival_watch.h"

#include <algorithm>
#include <string>
#include <utility>

#include "raft/quorum.h"
#include "server/config/cluster_id.h"
#include "server/config/cluster_nodes.h"
#include "server/startup/auto_id.h"

namespace kvorum::server {
namespace {

constexpr Micros kRivalStepUs = 250'000;
constexpr Micros kAskRivalEveryUs = 1'000'000;
constexpr Micros kAskFreeAddressEveryUs = 5'000'000;
constexpr Micros kRivalSilentAfterUs = 3'000'000;
constexpr size_t kMostRivals = 2 * raft::kMaxMembers;

}  // namespace

RivalWatch::RivalWatch(Surroundings& around, const SlotOwnership& ownership,
                       const AddressBook& addresses, PeerSurvey& survey)
    : around_(around),
      ownership_(ownership),
      addresses_(addresses),
      survey_(survey),
      rivals_(around.startup().rivals),
      yields_(!around.startup().yields_to.empty()),
      file_(around.directory(), kRivalsName, around.startup().yields_to) {
  for (const NotedNode& node : around.startup().yields_to) {
    if (Find(node.address) == rivals_.end()) rivals_.push_back({node});
  }
}

// ---- finding rivals -----------------------------------------------------------------------------

void RivalWatch::Suspect(const std::vector<NodeAddress>& addresses) {
  if (ownership_.HasShardRecord()) return;
  for (const NodeAddress& address : addresses) survey_.Ask(address, kAskRivalEveryUs);
}

void RivalWatch::RefusedBy(NodeId member) {
  if (const std::optional<NodeAddress> place = addresses_.PlaceOf(member)) Suspect({*place});
}

// A rival may call only one member, but all must come to the same decision.
void RivalWatch::TellMembers(const NodeAddress& rival) {
  for (const NodeId id : met_) around_.wire().SendToPeer(id, RivalAddress{AddressText(rival)});
}

void RivalWatch::LookAround() {
  for (const NodeId id : around_.member().core().configuration().Members()) {
    if (id != around_.config().node_id && around_.wire().IsConnected(id)) met_.insert(id);
  }
  for (const Rival& rival : rivals_) survey_.Ask(rival.node.address, kAskRivalEveryUs);
  for (const NodeAddress& address : addresses_.FreeAutoAddresses())
    survey_.Ask(address, kAskFreeAddressEveryUs);
}

void RivalWatch::OnReport(const NodeReport& report) {
  using State = NodeReport::State;
  const Micros now = around_.now().boot_us;
  if (IsRival(report)) {
    rival_heard_at_ = now;
    TellMembers(report.self);
    Note({{report.self, report.cluster_id}, report.is_ready});
    for (const MemberRow& member : report.members) {
      if (member.is_connected) survey_.Ask(member.address, kAskRivalEveryUs);
    }
    if (IsSamePeer(report.asked, report.self)) return;
  }
  const auto rival = Find(report.asked);
  if (rival == rivals_.end()) return;
  if (yields_ && report.state == State::kSilent) return rival->unresolved_since.reset();
  if (yields_ && report.state == State::kUnresolved) {
    rival->unresolved_since = rival->unresolved_since.value_or(now);
    if (now - *rival->unresolved_since < kAbsentAfterUs) return;
  }
  rivals_.erase(rival);
}

// Shards have rules of their own for this: server/node/topology/rejoin.h.
bool RivalWatch::IsRival(const NodeReport& report) const {
  return report.state == NodeReport::State::kMember && !ownership_.HasShardRecord() &&
         !IsSamePeer(report.self, around_.config().Self()) && HasOtherHistory(report) &&
         SharesName(report);
}

// Clusters with the same fixed ids have the same cluster id, but other data directories.
bool RivalWatch::HasOtherHistory(const NodeReport& report) const {
  if (report.cluster_id != ClusterIdOf(around_.config())) return true;
  bool differs = false;
  for (const MemberRow& member : report.members) {
    const uint64_t known = around_.IncarnationOf(member.address.id);
    if (known == 0 || member.incarnation == 0) continue;
    if (known == member.incarnation) return false;
    differs = true;
  }
  return differs;
}

// One shared address is not enough: an unrelated cluster may have reused a dead member's machine.
bool RivalWatch::SharesName(const NodeReport& report) const {
  const raft::Configuration::Ids members = around_.member().core().configuration().Members();
  std::vector<NodeAddress> name = OtherAutoAddresses(around_.config());
  size_t shared = 0;
  for (const NodeId id : members) {
    const std::optional<NodeAddress> place = addresses_.PlaceOf(id);
    if (!place) continue;
    name.push_back(*place);
    for (const MemberRow& theirs : report.members) {
      if (!IsSamePeer(theirs.address, *place)) continue;
      if (theirs.address.id == id) return true;
      ++shared;
    }
  }
  return 2 * shared > members.size() || HasPeer(name, report.self) ||
         (around_.config().auto_id && report.first_seed && HasPeer(name, *report.first_seed));
}

std::vector<Rival>::iterator RivalWatch::Find(const NodeAddress& address) {
  return std::ranges::find_if(
      rivals_, [&](const Rival& one) { return IsSamePeer(one.node.address, address); });
}

void RivalWatch::Note(const Rival& rival) {
  const NodeAddress& address = rival.node.address;
  std::erase_if(met_, [&](NodeId id) {
    return IsSamePeer(addresses_.PlaceOf(id).value_or(NodeAddress()), address);
  });
  if (const auto known = Find(address); known != rivals_.end()) {
    *known = rival;
  } else if (rivals_.size() < kMostRivals && ParseAddress(address.id, AddressText(address))) {
    rivals_.push_back(rival);
    around_.host().LogRarely(
        Host::Nuisance::kRival,
        "the node at " + AddressText(address) +
            " has the data of another cluster: see docs/troubleshooting.md, Two clusters");
  }
}

bool RivalWatch::ForgetSilent() {
  if (around_.now().boot_us - rival_heard_at_ < kRivalSilentAfterUs) return false;
  rivals_.clear();
  Tend();
  return true;
}

// ---- the decision -------------------------------------------------------------------------------

bool RivalWatch::HasQuorum() const {
  const raft::Core& core = around_.member().core();
  return core.leader() != NodeId() || core.configuration().IsSoleVoter(core.id());
}

// A leader shows that a majority of the voters runs, also before this node has links to them.
size_t RivalWatch::CountOwnNodes() const {
  const raft::Configuration& members = around_.member().core().configuration();
  const size_t met =
      1 + std::ranges::count_if(met_, [&](NodeId id) { return members.Contains(id); });
  return HasQuorum() ? std::max(met, raft::Majority(members.voters.size())) : met;
}

bool RivalWatch::IsOutnumbered() const {
  const size_t own = CountOwnNodes();
  return std::ranges::any_of(rivals_, [&](const Rival& rival) {
    const auto is_with_it = [&](const Rival& other) {
      return other.node.cluster_id == rival.node.cluster_id;
    };
    const size_t nodes = std::ranges::count_if(rivals_, is_with_it);
    return nodes > own || (nodes == own && (yields_ || rival.is_ready));
  });
}

bool RivalWatch::Tend() {
  const bool is_due = around_.now().boot_us >= look_at_;
  if (is_due) {
    look_at_ = around_.now().boot_us + kRivalStepUs;
    LookAround();
  }
  // A node without a quorum does not serve anyway, and cannot count its own cluster.
  yields_ = !rivals_.empty() && (yields_ || HasQuorum()) && IsOutnumbered();
  const bool has_changed = std::exchange(reported_, yields_) != yields_;
  if (!has_changed && !is_due) return false;
  std::vector<NotedNode> nodes;
  for (const Rival& rival : rivals_) {
    if (yields_) nodes.push_back(rival.node);
  }
  file_.Store(nodes);
  if (has_changed) ReportChange();
  return has_changed && yields_;
}

void RivalWatch::ReportChange() {
  const Term term = around_.member().core().term();
  if (!yields_) {
    around_.Happened({"resumes", term, {}});
    return around_.host().Log(
        Host::Level::kNotice,
        "the other cluster is gone or smaller now, so this node serves again");
  }
  std::string nodes;
  for (const Rival& rival : rivals_)
    nodes += (nodes.empty() ? "" : " ") + AddressText(rival.node.address);
  around_.Happened({"yields", term, {{"nodes", nodes}}});
  around_.host().Log(Host::Level::kWarning,
                     "TWO CLUSTERS: another cluster with at least as many nodes runs at " + nodes +
                         ". This node keeps its own data, and does not serve: see "
                         "docs/troubleshooting.md, Two clusters");
}

}  // namespace kvorum::server
