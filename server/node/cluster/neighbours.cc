// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/neighbours.h"

#include <algorithm>

#include "disk/identity.h"
#include "server/config/cluster_nodes.h"
#include "server/config/shard_ids.h"
#include "server/node/session/session.h"
#include "server/startup/founding.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kUnwanted =
    "CLUSTERDOWN The other shards refuse this node's shard, and may own its slots";

void List(std::string& text, std::string_view name, const raft::Configuration::Ids& ids) {
  if (ids.empty()) return;
  text += (text.empty() ? "" : ", ") + std::string(name);
  for (const NodeId id : ids) text += " " + std::to_string(id.value());
}

}  // namespace

// ---- where they are -----------------------------------------------------------------------------

Address Neighbours::AddressOf(NodeId id, bool tls) const {
  Address address = PlainAddressOf(id);
  if (!tls) return address;
  const TlsPorts ports = TlsPortsOf(id);
  if (ports.port != 0) address.port = ports.port;
  address.proxy_port = ports.proxy_port;
  return address;
}

TlsPorts Neighbours::TlsPortsOf(NodeId id) const {
  const Config& config = around_.config();
  if (id == config.node_id) {
    return {config.announce_tls_port != 0 ? config.announce_tls_port : config.tls_port,
            config.announce_tls_proxy_port != 0 ? config.announce_tls_proxy_port
                                                : config.tls_proxy_port};
  }
  const auto told = tls_ports_.find(id);
  return told == tls_ports_.end() ? TlsPorts() : told->second;
}

Address Neighbours::PlainAddressOf(NodeId id) const {
  const Config& config = around_.config();
  if (id == config.node_id) {
    const NodeAddress* self = &config.Self();
    Address address{self->host, self->port, config.proxy_port};
    if (self->port == config.tls_port && config.port != 0) address.port = config.port;
    if (!config.cluster_announce_ip.empty()) address.host = config.cluster_announce_ip;
    if (!config.cluster_announce_hostname.empty()) {
      address.host = config.cluster_announce_hostname;
    }
    if (config.cluster_announce_port != 0) address.port = config.cluster_announce_port;
    if (config.announce_proxy_port != 0) address.proxy_port = config.announce_proxy_port;
    return address;
  }
  const auto announced = announced_.find(id);
  if (announced != announced_.end()) return announced->second;
  const std::optional<NodeAddress> place = PlaceOf(id);
  return place ? Address{place->host, place->port} : Address{};
}

std::optional<NodeId> Neighbours::MemberAt(const NodeAddress& address) const {
  for (const NodeId id : around_.member().core().configuration().Members()) {
    const std::optional<NodeAddress> place = PlaceOf(id);
    if (place && ShareAPort(*place, address)) return id;
  }
  return std::nullopt;
}

std::vector<NodeAddress> Neighbours::FreeSeeds() const {
  std::vector<NodeAddress> seeds = around_.config().cluster_nodes;
  std::erase_if(seeds, [this](const NodeAddress& seed) { return MemberAt(seed).has_value(); });
  return seeds;
}

void Neighbours::LearnMembers() {
  for (const NodeId id : around_.member().core().configuration().Members()) members_.insert(id);
}

// ---- who they are -------------------------------------------------------------------------------

std::vector<NodeAddress> Neighbours::Peers() const {
  std::vector<NodeAddress> peers;
  if (FarewellOver()) return peers;
  const raft::Core& core = around_.member().core();
  raft::Configuration::Ids ids = core.configuration().Members();
  for (const NodeId id : core.ConfigurationAt(core.commit()).Members()) ids.push_back(id);
  for (const NodeId id : members_) {
    // Only the leader tells a node that it was removed.
    if (core.ProgressOf(id) != nullptr) ids.push_back(id);
  }
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  for (const NodeId id : ids) {
    const std::optional<NodeAddress> place = PlaceOf(id);
    if (id != around_.config().node_id && place && place->peer_port != 0) peers.push_back(*place);
  }
  return peers;
}

std::vector<NodeId> Neighbours::ConnectedPeers() const {
  std::vector<NodeId> connected;
  for (const NodeAddress& peer : Peers()) {
    if (around_.wire().IsConnected(peer.id)) connected.push_back(peer.id);
  }
  return connected;
}

std::vector<NodeAddress> Neighbours::PeersOfAllGroups() const {
  std::vector<NodeAddress> peers = Peers();
  for (const auto& [id, far] : groups_.far_nodes()) {
    const std::optional<NodeAddress> place = PlaceOf(id);
    if (place && !FarewellOver() && std::ranges::count(peers, id, &NodeAddress::id) == 0)
      peers.push_back(*place);
  }
  if (FarewellOver()) return peers;
  for (const auto& [id, address] : addresses_.found()) {
    if (std::ranges::count(peers, id, &NodeAddress::id) != 0) peers.push_back(address);
  }
  for (const NodeAddress& seed : search_.seeds()) {
    if (addresses_.MayUse(seed)) peers.push_back(seed);
  }
  return peers;
}

std::vector<NodeId> Neighbours::ConnectedInAllGroups() const {
  std::vector<NodeId> connected = ConnectedPeers();
  std::erase_if(connected, [this](NodeId id) { return groups_.far_nodes().contains(id); });
  for (const auto& [id, far] : groups_.far_nodes()) {
    if (around_.wire().IsConnected(id)) connected.push_back(id);
  }
  return connected;
}

bool Neighbours::PeersChanged() {
  const raft::Core& core = around_.member().core();
  const PeersStamp stamp{core.configuration_index(), core.configuration_index() <= core.commit(),
                         FarewellOver(), core.progress_count(),
                         groups_.version() + search_.version() + addresses_.version()};
  if (peers_stamp_ == stamp) return false;
  peers_stamp_ = stamp;
  return true;
}

bool Neighbours::Admits(const NodeAddress& caller) const {
  return caller.id != NodeId() && caller.id != around_.config().node_id && !WasRemoved(caller);
}

// During a partition, another shard may draw an id below one that this shard removes. Only this
// shard's founders were members with another shard's number, and they were at its seeds.
bool Neighbours::IsOfOtherShard(const NodeAddress& caller) const {
  const Config& config = around_.config();
  const uint64_t id = caller.id.value();
  return config.auto_id && groups_.records().size() > 1 && id > kIdsPerRound &&
         id % kIdsPerRound != config.shard_number && !HasPeer(config.cluster_nodes, caller);
}

bool Neighbours::WasRemoved(const NodeAddress& caller) const {
  const NodeId id = caller.id;
  // Only the committed configuration counts: a node that leaves may lead until then.
  const raft::Core& core = around_.member().core();
  const raft::Configuration& committed = core.ConfigurationAt(core.commit());
  if (committed.group.Waits()) return false;  // it does not know the other shards' ids yet
  // The node may have gone to another group. The map knows that when the division is applied.
  if (groups_.far_nodes().contains(id) || committed.group.epoch != groups_.epoch()) return false;
  if (groups_.IsOfRetiredShard(id)) return false;
  return id != NodeId() && id <= committed.removed_up_to && !committed.Contains(id) &&
         core.ProgressOf(id) == nullptr && !IsOfOtherShard(caller);
}

Result<std::string> Neighbours::Meet(disk::Acquaintances& met, NodeId other, uint64_t incarnation,
                                     uint64_t knows_this_as, bool secret) {
  const auto meeting = met.Meet(other, incarnation, knows_this_as);
  if (!meeting.ok()) return meeting.status();
  const std::string name = "node " + std::to_string(other.value());
  switch (meeting.value()) {
    case disk::Acquaintances::Meeting::kWelcome:
      return std::string();
    case disk::Acquaintances::Meeting::kAnotherDisk:
      return name +
             " with another data directory than before: either its own is lost with what it "
             "promised, then remove it and start it under a new id; or somebody else has been "
             "started under this id by mistake";
    case disk::Acquaintances::Meeting::kTooMany:
      return name + ", and more ids have spoken to this node than there can be members";
    case disk::Acquaintances::Meeting::kForgotten:
      break;
  }
  // A wiped node knows no later members, and has no entries either.
  const raft::Core& core = around_.member().core();
  if (!core.configuration().Contains(other) && (!secret || core.log().last_index() > Index())) {
    return name + ", which is no member and looks for another node of this id";
  }
  const std::string why = LostDirectoryFault(core.id(), other);
  if (around_.directory() != nullptr) (void)disk::NoteDisowned(*around_.directory(), "", why);
  around_.host().Halt({StatusCode::kInvalid, why});
  return why;
}

// ---- this node among them ----------------------------------------------------------------------

// A node of another group may just not have heard of this one yet.
void Neighbours::ToldRemoved(NodeId by) {
  const raft::Core& core = around_.member().core();
  const raft::Configuration& members = core.configuration();
  const bool one_group =
      !members.group.InUse() && groups_.records().empty() && groups_.branch() == Branch();
  const bool knows_its_group = members.Contains(core.id()) || core.IsRemoved();
  if (knows_its_group && (one_group || (members.Contains(by) && !groups_.far_nodes().contains(by))))
    removed_says_ = by;
}

bool Neighbours::Removed() const {
  if (removed_says_ != NodeId()) return true;
  const raft::Core& core = around_.member().core();
  return core.IsRemoved() && core.configuration_index() <= core.commit();
}

const char* Neighbours::Outcast() const {
  if (Yields()) return kYields.data();
  return search_.IsUnwanted() ? kUnwanted.data() : nullptr;
}

std::string_view Neighbours::Retired() const {
  if (Removed()) return kRemoved;
  if (const char* const reason = Outcast()) return reason;
  if (groups_.IsSuperseded()) return kSuperseded;
  if (groups_.IsRetired()) return kShardRetired;
  return around_.member().core().lost_by_others() == Index() ? "" : kLostByOthers;
}

bool Neighbours::IsMasterFor(PortKind kind) const {
  const raft::Core& core = around_.member().core();
  if (HidesMembersFrom(kind)) return Retired().empty();
  if (core.IsLeader()) return Outcast() == nullptr;
  return kind == PortKind::kProxy && around_.config().proxy_role == ProxyRole::kAny &&
         Retired().empty() && core.leader() != NodeId() &&
         around_.wire().IsConnected(core.leader());
}

bool Neighbours::FarewellOver() const {
  const Micros farewell = 2 * around_.member().core().election_timeout_us();
  return removed_at_ != 0 && around_.now().boot_us - removed_at_ > farewell;
}

// ---- what has changed ---------------------------------------------------------------------------

bool Neighbours::Look() {
  const raft::Core& core = around_.member().core();
  // The first members of a group are in no entry.
  if (members_.empty()) LearnMembers();
  const bool members = core.configuration_index() != seen_configuration_;
  const bool loss = core.lost_by_others() != Index() && !loss_told_;
  const bool removal = Removed() && removed_at_ == 0;
  if (members) ReportMembers();
  if (loss) ReportLoss();
  if (removal) ReportRemoval();
  const bool superseded = !superseded_told_ && groups_.IsSuperseded();
  if (superseded) ReportSuperseded();
  // A new node may take a retired shard for its own until its log has reached its admission.
  const bool retired =
      groups_.IsRetired() && groups_.IsMember() && !std::exchange(retirement_told_, true);
  if (retired) {
    around_.Happened({"retired", core.term(), {}});
    around_.host().Log(Host::Level::kWarning, "this node's shard was retired: stop the node");
  }
  return members || loss || removal || superseded || retired;
}

void Neighbours::ReportMembers() {
  LearnMembers();
  const raft::Core& core = around_.member().core();
  const raft::Configuration& configuration = core.configuration();
  std::string line;
  List(line, "voters", configuration.voters);
  List(line, "before the change", configuration.old_voters);
  List(line, "learners", configuration.learners);
  const uint64_t index = core.configuration_index().value();
  around_.host().Log(Host::Level::kNotice,
                     "members since index " + std::to_string(index) + ": " + line);
  around_.Happened({"members", core.term(), {{"index", index}, {"members", std::move(line)}}});
  seen_configuration_ = core.configuration_index();
}

void Neighbours::ReportLoss() {
  loss_told_ = true;
  const raft::Core& core = around_.member().core();
  const uint64_t index = core.lost_by_others().value();
  around_.Happened({"acknowledged-lost", core.term(), {{"index", index}}});
  around_.host().Log(Host::Level::kWarning,
                     "ACKNOWLEDGED WRITES ARE LOST: the leader's log lacks entry " +
                         std::to_string(index) +
                         ", which was committed here. Some node runs on an old copy of its data. "
                         "This one keeps what it has, and neither votes nor serves: see "
                         "docs/troubleshooting.md, Acknowledged writes are lost");
}

void Neighbours::ReportSuperseded() {
  superseded_told_ = true;
  around_.Happened({"superseded", around_.member().core().term(), {}});
  around_.host().Log(Host::Level::kWarning,
                     "a restored shard has replaced this node's shard. This node keeps its data "
                     "and serves nobody: stop it");
}

void Neighbours::ReportRemoval() {
  removed_at_ = around_.now().boot_us;
  around_.Happened({"removed", around_.member().core().term(), {}});
  std::string line = "this node was removed from the cluster";
  if (!around_.config().auto_id) line += " and can be stopped; its id cannot be reused";
  if (removed_says_ != NodeId()) {
    line += " (node " + std::to_string(removed_says_.value()) + " says so)";
  }
  around_.host().Log(Host::Level::kWarning, line);
}

}  // namespace kvorum::server
