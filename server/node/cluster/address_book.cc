// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/address_book.h"

#include <algorithm>
#include <string>

#include "server/config/cluster_id.h"
#include "server/config/cluster_nodes.h"

namespace kvorum::server {
namespace {

constexpr Micros kSearchStepUs = 100'000;
constexpr Micros kSearchIntervalUs = 500'000;

}  // namespace

AddressBook::AddressBook(Surroundings& around, const ShardMapCache& groups, PeerSurvey& survey)
    : around_(around),
      groups_(groups),
      survey_(survey),
      join_(ParseAddress(NodeId(), around.config().join)),
      former_(around.startup().former_addresses),
      file_(around.directory(), kFormerAddressesName, former_),
      join_file_(around.directory(), kJoinAddressName, around.startup().last_join) {
  if (join_ && join_->peer_port == 0) join_->peer_port = join_->port;  // it may be either kind
}

// ---- addresses ----------------------------------------------------------------------------------

std::optional<NodeAddress> AddressBook::PlaceOf(NodeId id) const {
  const NodeAddress* const line = around_.config().Find(id);
  return line != nullptr && !wrong_lines_.contains(id) ? *line : Locate(id);
}

std::optional<NodeAddress> AddressBook::Locate(NodeId id) const {
  const Config& config = around_.config();
  if (id == config.node_id) return config.Self();
  if (const auto far = groups_.far_nodes().find(id); far != groups_.far_nodes().end()) {
    if (far->second.place && MayUse(*far->second.place)) return far->second.place;
  } else if (recorded_.contains(id)) {
    return recorded_.at(id);
  }
  if (found_.contains(id)) return found_.at(id);
  const auto line = std::ranges::find(config.shard_seeds, id, &NodeAddress::id);
  if (line != config.shard_seeds.end()) return *line;
  return callers_.contains(id) ? std::optional(callers_.at(id)) : std::nullopt;
}

std::vector<NodeAddress> AddressBook::FreeAutoAddresses() const {
  std::vector<NodeAddress> addresses = OtherAutoAddresses(around_.config());
  for (const NodeId id : members().Members()) {
    if (id == around_.config().node_id || !around_.wire().IsConnected(id)) continue;
    if (const std::optional<NodeAddress> place = PlaceOf(id))
      std::erase_if(addresses, [&](const NodeAddress& one) { return IsSamePeer(*place, one); });
  }
  return addresses;
}

bool AddressBook::MayUse(const NodeAddress& address) const {
  return (!state_is_foreign_ && !has_moved_ && !IsFormer(address)) || IsKnown(address);
}

bool AddressBook::MisleadsNewMembers() const {
  const auto is_missing = [this](const auto& far) {
    return far.second.place && IsFormer(*far.second.place) &&
           !around_.wire().IsConnected(far.first);
  };
  return is_foreign_ || !members().addresses.contains(around_.config().node_id) ||
         std::ranges::any_of(groups_.far_nodes(), is_missing);
}

// ---- trust --------------------------------------------------------------------------------------

bool AddressBook::IsConfigured(const NodeAddress& address) const {
  const Config& config = around_.config();
  return IsSeedOrExtra(config, address) || HasPeer(config.parent_seeds, address) ||
         HasPeer(config.shard_seeds, address) || (join_ && ShareAPort(*join_, address));
}

bool AddressBook::IsKnown(const NodeAddress& address) const {
  const auto is_in = [&](const std::map<NodeId, NodeAddress>& nodes) {
    return std::ranges::any_of(nodes,
                               [&](const auto& one) { return IsSamePeer(one.second, address); });
  };
  return IsConfigured(address) || is_in(found_) || is_in(callers_);
}

bool AddressBook::IsFormer(const NodeAddress& address) const {
  return std::ranges::any_of(
      former_, [&](const NotedNode& one) { return IsSamePeer(one.address, address); });
}

std::vector<NotedNode> AddressBook::NotedJoin() const {
  if (!join_) return {};
  return {{*join_, ClusterIdOf(around_.config())}};
}

// A `join` that was left as it is may name a node of another shard, or one that is long gone.
bool AddressBook::NamesItsCluster() const {
  const Config& config = around_.config();
  if (!join_) return config.auto_id || !config.shard_seeds.empty();
  const std::vector<NotedNode>& last = around_.startup().last_join;
  // An older release recorded neither `join` nor a restored node's address: both may be unchanged.
  if (last.empty() && !members().addresses.contains(config.node_id)) return false;
  return NotedJoin() != last;
}

bool AddressBook::Trusts(const raft::Configuration& configuration) const {
  return trusts_all_ || configuration.addresses.empty() ||
         std::ranges::any_of(ParseAddresses(configuration.addresses),
                             [this](const NodeAddress& one) { return IsKnown(one); });
}

// ---- learning -----------------------------------------------------------------------------------

void AddressBook::Start() {
  const Config& config = around_.config();
  has_moved_ = members().Contains(config.node_id) && !Trusts(members());
  if (has_moved_) {
    const auto is_listed = [&](NodeId id) { return !config.auto_id && config.Find(id) != nullptr; };
    const bool needs_others =
        members().group.InUse() || !std::ranges::all_of(members().Members(), is_listed);
    const bool has_checked =
        std::ranges::any_of(ParseAddresses(members().addresses),
                            [this](const NodeAddress& one) { return IsFormer(one); });
    if (needs_others && !NamesItsCluster() && !has_checked) {
      check_.emplace(around_, survey_);
    } else if (needs_others) {
      ReportMove(/*is_copy=*/false);
    }
  }
  Refresh();
}

void AddressBook::Tend() {
  if (around_.now().boot_us >= search_at_) {
    search_at_ = around_.now().boot_us + kSearchStepUs;
    if (check_) TendCheck();
    Search();
    if (!is_stored_) refreshed_for_.reset();
  }
  Refresh();
}

void AddressBook::OnReport(const NodeReport& report) {
  if (report.state != NodeReport::State::kMember ||
      report.cluster_id != ClusterIdOf(around_.config()))
    return;
  if (!IsConfigured(report.asked)) {
    if (check_) check_->OnReport(report);
    return;
  }
  for (const MemberRow& member : report.members) {
    if (member.is_connected) Note(found_, member.address);
  }
}

void AddressBook::CalledBy(const NodeAddress& caller) {
  if (check_) check_->CalledBy(caller.id);
  Note(callers_, caller);
}

void AddressBook::Note(std::map<NodeId, NodeAddress>& addresses, const NodeAddress& address) {
  if (address.id == around_.config().node_id || address.peer_port == 0 ||
      !ParseAddress(address.id, AddressText(address)))
    return;
  if (std::exchange(addresses[address.id], address) != address) refreshed_for_.reset();
}

void AddressBook::NoteFormer(const std::vector<NodeAddress>& addresses) {
  for (const NodeAddress& address : addresses) {
    if (!IsFormer(address)) former_.push_back({address, ClusterIdOf(around_.config())});
  }
}

std::vector<NodeAddress> AddressBook::AddressesOfOtherShards() const {
  std::vector<NodeAddress> addresses = around_.startup().backup_seeds;
  for (const auto& [id, far] : groups_.far_nodes()) {
    if (far.place) addresses.push_back(*far.place);
  }
  return addresses;
}

void AddressBook::Refresh() {
  const raft::Core& core = around_.member().core();
  const Index applied = std::min(around_.machine().applied(), core.configuration_index());
  // The index spares the comparison once the newest configuration is applied.
  if (std::exchange(compared_at_, applied) != applied &&
      core.ConfigurationAt(applied) != applied_members_)
    refreshed_for_.reset();
  const std::pair inputs(core.configuration_index(), groups_.version());
  if (std::exchange(refreshed_for_, inputs) == inputs) return;
  applied_members_ = core.ConfigurationAt(applied);
  ++version_;
  const auto learn = [this](const raft::Configuration& configuration) {
    if (!Trusts(configuration)) return false;
    for (const NodeAddress& member : ParseAddresses(configuration.addresses))
      recorded_[member.id] = member;
    return true;
  };
  state_is_foreign_ = !learn(applied_members_);
  is_foreign_ = !learn(members());
  if (around_.config().auto_id) FindWrongLines();

  if (!is_foreign_) {
    check_.reset();
    join_file_.Store(NotedJoin());
  }
  if (has_moved_ && !check_) NoteFormer(AddressesOfOtherShards());
  has_moved_ &= is_foreign_ || state_is_foreign_;
  std::erase_if(former_,
                [this](const NotedNode& one) { return trusts_all_ || IsKnown(one.address); });
  is_stored_ = file_.Store(former_);
}

// A cluster that has grown from fewer seeds may have given their ids to nodes at other addresses.
void AddressBook::FindWrongLines() {
  wrong_lines_ = {around_.config().node_id};
  for (const NodeId id : members().Members()) {
    const std::optional<NodeAddress> place = Locate(id);
    if (!place || !IsConfigured(*place)) continue;
    for (const NodeAddress& line : around_.config().cluster_nodes) {
      if ((line.id == id) != IsSamePeer(line, *place)) wrong_lines_.insert(line.id);
    }
  }
}

void AddressBook::TendCheck() {
  const std::vector<NodeAddress> own_shard = ParseAddresses(members().addresses);
  std::vector<NodeAddress> recorded = AddressesOfOtherShards();
  recorded.insert(recorded.begin(), own_shard.begin(), own_shard.end());
  const MoveCheck::Outcome outcome = check_->Tend(recorded);
  if (outcome == MoveCheck::Outcome::kOpen) return;
  check_.reset();
  refreshed_for_.reset();
  trusts_all_ = outcome == MoveCheck::Outcome::kMoved;
  if (trusts_all_) return;
  // The check is not repeated, because the original may be down at the next start.
  NoteFormer(own_shard);
  ReportMove(outcome == MoveCheck::Outcome::kCopy);
}

void AddressBook::Search() {
  const Config& config = around_.config();
  if (!config.auto_id && !join_) return;
  const bool misses_member = std::ranges::any_of(members().Members(), [&](NodeId id) {
    return id != config.node_id && !around_.wire().IsConnected(id) &&
           (config.auto_id || !PlaceOf(id));
  });
  if (join_ && (misses_member || has_moved_)) survey_.Ask(*join_, kSearchIntervalUs);
  if (!misses_member) return;
  for (const NodeAddress& address : is_foreign_ ? OtherAutoAddresses(config) : FreeAutoAddresses())
    survey_.Ask(address, kSearchIntervalUs);
}

void AddressBook::ReportMove(bool is_copy) {
  std::string line = is_copy ? "this node is a copy, and its original was found running"
                             : "this node's data was moved or copied from another address";
  line += ". It does not use the addresses in its Raft log, and finds other nodes only through ";
  line += around_.config().auto_id ? "cluster-nodes and cluster-extra-nodes"
                                   : "cluster-nodes, cluster-shard and the peer port in join";
  around_.host().Log(Host::Level::kWarning, line);
}

}  // namespace kvorum::server
