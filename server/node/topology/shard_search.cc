// SPDX-License-Identifier: Apache-2.0
#include "server/node/topology/shard_search.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "server/config/cluster_nodes.h"

namespace kvorum::server {
namespace {

constexpr Micros kAskSeedsEveryUs = 1'000'000;
constexpr Micros kAskWhileWaitingUs = 250'000;
constexpr Micros kSeedPatienceUs = 2'000'000;
// Longer than an election, so that a rival between two leaders still counts.
constexpr Micros kRivalLastsUs = 3'000'000;
constexpr Micros kCallerLastsUs = 5'000'000;
constexpr size_t kMostCallers = 32;
// The shards of a copy may run at the addresses in its backup. But mostly the source does, and
// should be left alone. A shard that starts later does the asking.
constexpr Micros kAskOtherClusterForUs = 30'000'000;

}  // namespace

bool ShardSearch::MissesShards() const {
  if (members().group.Waits()) return true;
  size_t slots = 0;
  for (const auto& [branch, record] : map_.records()) {
    if (branch != map_.branch() && map_.HostIn(record) == NodeId()) return true;
    slots += record.slots.size();
  }
  return slots <= kLastHashSlot && (members().group.InUse() || members().group.IsRestored());
}

const std::vector<NodeAddress>& ShardSearch::GivenSeeds() const {
  const std::vector<NodeAddress>& lines = around_.config().shard_seeds;
  return lines.empty() ? around_.startup().backup_seeds : lines;
}

std::vector<NodeAddress> ShardSearch::ChooseSeeds() const {
  const Config& config = around_.config();
  std::vector<NodeAddress> seeds;
  if (members().group.rejoining == raft::Rejoining::kRefused) return seeds;
  const bool tired =
      around_.startup().seeds_of_other_cluster && around_.UptimeUs() > kAskOtherClusterForUs;
  if (!tired && !GivenSeeds().empty() && MissesShards()) seeds = GivenSeeds();
  for (const auto& [id, caller] : callers_)
    seeds.insert(seeds.end(), caller.addresses.begin(), caller.addresses.end());
  for (const auto& [branch, record] : heard_) {
    if (branch == map_.branch() || !members().group.Waits()) continue;
    for (const auto& [id, text] : record.members) {
      if (const auto place = ParsePlace(id, text)) seeds.push_back(place->address);
    }
  }
  std::erase_if(seeds, [&](const NodeAddress& seed) {
    return seed.peer_port == 0 || members().Contains(seed.id) || config.Find(seed.id) != nullptr;
  });
  return seeds;
}

void ShardSearch::Tend() {
  if (!heard_.empty() && !map_.IsIsolated()) {
    for (const auto& [branch, record] : std::exchange(heard_, {})) map_.Learn({&record, 1});
  }
  const Micros now = around_.now().boot_us;
  if (now < ask_at_) return;
  ask_at_ = now + (members().group.Waits() ? kAskWhileWaitingUs : kAskSeedsEveryUs);
  is_unwanted_ = is_unwanted_ && !HasMetOtherShards();
  std::erase_if(callers_, [now](const auto& one) { return now - one.second.at > kCallerLastsUs; });
  if (std::vector<NodeAddress> seeds = ChooseSeeds(); seeds != seeds_) {
    seeds_ = std::move(seeds);
    ++version_;
  }
  std::set<NodeId> ids;
  for (const NodeAddress& seed : seeds_) ids.insert(seed.id);
  if (members().group.rejoining == raft::Rejoining::kClaims || map_.IsRetired()) {
    for (const auto& [id, far] : map_.far_nodes()) ids.insert(id);
  }
  for (const NodeId id : ids) Ask(id);
}

Micros ShardSearch::NextWakeup() const {
  return seeds_.empty() && !members().group.Waits() ? std::numeric_limits<Micros>::max() : ask_at_;
}

void ShardSearch::Ask(NodeId id) {
  if (around_.wire().IsConnected(id)) around_.wire().SendToPeer(id, kShardAbility);
}

// A majority without a leader is only in an election.
bool ShardSearch::IsRunning(const store::GroupRecord& shard) const {
  const bool is_own = shard.branch == map_.branch();
  if (is_own && map_.IsSuperseded()) return false;
  const auto is_reached = [this](const auto& member) {
    return member.first == around_.config().node_id || around_.wire().IsConnected(member.first);
  };
  return 2 * std::ranges::count_if(shard.members, is_reached) > std::ssize(shard.members) ||
         (is_own ? around_.member().core().leader() != NodeId() : map_.IsUp(shard));
}

void ShardSearch::OnQuestion(NodeId from, Branch branch) {
  ShardMap answer;
  if (!map_.IsIsolated()) {
    for (const auto& [name, record] : map_.all_records()) answer.records.push_back(record);
  }
  const auto record = map_.records().find(branch);
  answer.asker_is_running =
      !map_.IsIsolated() && record != map_.records().end() && IsRunning(record->second);
  const store::GroupRecords& logged = around_.machine().group().others;
  if (logged.contains(branch)) answer.logged = logged.at(branch).version;
  around_.wire().SendToPeer(from, std::move(answer));
}

void ShardSearch::OnAnswer(NodeId from, Branch branch, const ShardMap& answer) {
  const Micros now = around_.now().boot_us;
  answered_.insert(from);
  const auto own = std::ranges::find(answer.records, map_.branch(), &store::GroupRecord::branch);
  const auto is_here = [this](const auto& member) { return members().Contains(member.first); };
  const bool rival = members().group.IsRestored() && answer.asker_is_running &&
                     own != answer.records.end() && std::ranges::none_of(own->members, is_here);
  if (rival) {
    rival_since_ = RivalSince().value_or(now);
    rival_at_ = now;
    return;
  }
  if (branch != map_.branch()) logged_[branch] = std::max(logged_[branch], answer.logged);
  if (branch != map_.branch() || !answer.records.empty())
    first_answer_at_ = first_answer_at_.value_or(now);
  Keep(answer.records);
}

void ShardSearch::Keep(const std::vector<store::GroupRecord>& records) {
  if (!map_.IsIsolated()) return (void)map_.Learn(records);
  for (const store::GroupRecord& record : records) store::NoteRecord(heard_, record);
}

bool ShardSearch::OnNews(const GroupNews& news) {
  if (!members().group.IsRestored()) return true;
  if (map_.IsIsolated()) Keep(news.records);
  return !map_.IsIsolated();
}

void ShardSearch::CalledBy(const std::vector<NodeAddress>& addresses) {
  if (addresses.empty() || !members().group.IsRestored()) return;
  const NodeId id = addresses.front().id;
  if (!map_.far_nodes().contains(id) && (callers_.size() < kMostCallers || callers_.contains(id)))
    callers_[id] = {addresses, around_.now().boot_us};
}

void ShardSearch::RefusedBy(NodeId id) {
  if (std::ranges::count(seeds_, id, &NodeAddress::id) == 0) return;
  refuser_ = id;
  refused_at_ = around_.now().boot_us;
  if (is_unwanted_ || members().group.epoch != 1 || members().group.IsRestored() ||
      around_.config().first_groups.empty() || !map_.far_nodes().contains(id) ||
      HasMetOtherShards())
    return;
  is_unwanted_ = true;
  around_.host().Log(
      Host::Level::kWarning,
      "node " + std::to_string(id.value()) +
          " refuses this new shard, so it does not serve. If it was retired, stop it. "
          "Otherwise compare the cluster-shard lines, and see that node's log");
}

bool ShardSearch::HasMetOtherShards() const {
  return std::ranges::any_of(
      map_.far_nodes(), [this](const auto& far) { return around_.IncarnationOf(far.first) != 0; });
}

NodeId ShardSearch::Refuser() const {
  return around_.now().boot_us - refused_at_ < kSeedPatienceUs ? refuser_ : NodeId();
}

bool ShardSearch::IsInformed() const {
  const auto answered = [this](const NodeAddress& seed) { return HasAnswered(seed.id); };
  return first_answer_at_ && (around_.now().boot_us - *first_answer_at_ >= kSeedPatienceUs ||
                              std::ranges::all_of(ChooseSeeds(), answered));
}

std::optional<Micros> ShardSearch::RivalSince() const {
  return around_.now().boot_us - rival_at_ < kRivalLastsUs ? rival_since_ : std::nullopt;
}

}  // namespace kvorum::server
