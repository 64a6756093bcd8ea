// SPDX-License-Identifier: Apache-2.0
#include "server/node/topology/shard_map_cache.h"

#include <algorithm>

#include "server/config/cluster_nodes.h"
#include "server/config/first_groups.h"
#include "server/config/limits.h"

namespace kvorum::server {
namespace {

// About a second (server/node/topology/shard_gossip.h).
constexpr uint32_t kUnhealthyAfterTicks = 4;

}  // namespace

bool ShardMapCache::IsMember() const {
  const raft::Core& core = around_.member().core();
  return core.configuration().Contains(core.id()) ||
         core.ConfigurationAt(core.commit()).Contains(core.id());
}

bool ShardMapCache::IsSuperseded() const {
  if (records_.empty()) return false;
  const raft::Group& group = around_.member().core().configuration().group;
  const auto own = records_.find(branch());
  return own != records_.end() && own->second.generation() > group.generation && !group.Waits() &&
         !own->second.members.contains(around_.config().node_id) && IsMember();
}

bool ShardMapCache::IsIsolated() const {
  const raft::Core& core = around_.member().core();
  if (!core.configuration().group.IsRestored()) return false;
  const raft::Rejoining logged = core.configuration().group.rejoining;
  const raft::Group& applied = core.ConfigurationAt(around_.machine().applied()).group;
  return logged == raft::Rejoining::kRefused ||
         (applied.Waits() && applied.rejoining != raft::Rejoining::kClaims);
}

void ShardMapCache::AdoptIfNew(Branch branch) {
  if (!IsMember()) adopted_ = branch;
}

bool ShardMapCache::IsLeftBehind(Branch other) const {
  const raft::Configuration& logged = around_.member().core().configuration();
  const NodeId self = around_.config().node_id;
  const auto record = records_.find(other);
  return logged.IsLearner(self) && other != logged.group.branch && record != records_.end() &&
         record->second.epoch > logged.group.epoch && record->second.members.contains(self);
}

bool ShardMapCache::AdoptIfLeftBehind(Branch other) {
  if (other == branch() || around_.member().core().leader() != NodeId() || !IsLeftBehind(other))
    return false;
  adopted_ = other;
  return true;
}

void ShardMapCache::FollowLog() {
  if (adopted_ && IsMember() && !IsLeftBehind(*adopted_)) adopted_.reset();
  if (around_.machine().group().own.version != followed_ || built_for_ != branch()) ReadMachine();
  followed_level_ = around_.machine().feature_level();
}

// The terms of a restored shard begin anew.
bool ShardMapCache::Note(const store::GroupRecord& record) {
  if (!store::IsNews(all_records_, record)) return false;
  store::GroupRecord& known = all_records_[record.branch];
  if (known.generation() != record.generation()) leaders_.erase(record.branch);
  known = record;
  records_[record.branch] = record;
  if (record.retired && record.branch != branch()) records_.erase(record.branch);
  return true;
}

// Lines that did not bootstrap this shard would invent other shards. A snapshot knows better.
void ShardMapCache::NoteFirstRecords() {
  const store::GroupRecords first = FirstRecordsOf(around_.config());
  if (first.contains(branch()) && around_.machine().applied() == Index())
    all_records_ = records_ = first;
}

void ShardMapCache::ReadMachine() {
  if (!built_for_) NoteFirstRecords();
  const store::GroupState& state = around_.machine().group();
  followed_ = state.own.version;
  epoch_ = state.own.epoch;
  bool news = state.own.epoch != 0 && Note(state.own);
  for (const auto& [branch, record] : state.others) news |= Note(record);
  if (news || built_for_ != branch()) Rebuild();
  followed_members_ = state.own.members;
}

bool ShardMapCache::Learn(std::span<const store::GroupRecord> records) {
  bool changed = false;
  for (const store::GroupRecord& record : records) changed |= Note(record);
  if (changed) Rebuild();
  return changed;
}

bool ShardMapCache::OnNews(NodeId from, Branch branch, const GroupNews& news) {
  bool changed = Learn(news.records);
  if (!far_nodes_.contains(from) && branch != this->branch() && IsOfRetiredShard(from)) {
    far_nodes_[from].branch = branch;
    Rebuild();
  }
  // A survivor of a lost shard has higher terms than the restored one.
  const auto record = records_.find(branch);
  if (record != records_.end() && record->second.generation() != 0 &&
      !record->second.members.contains(from))
    return changed;
  if (const auto far = far_nodes_.find(from); far != far_nodes_.end()) {
    far->second.hosts = news.hosts && far->second.branch == branch;
    changed |= std::exchange(far->second.silent_s, 0) >= kSilentAfterS;
  }
  changed |= TakeReport(from, branch, news);
  Leadership& known = leaders_[branch];
  if (news.leader == NodeId() || news.term < known.term) return changed;
  known.term = news.term;
  known.leader = news.leader;
  if (news.leader != from) return changed;
  known.shared = news.shared;
  if (news.report && news.report->level != 0) known.stamped = news.report->stamped;
  return changed;
}

// True: commands may go to that node now, or should no longer.
bool ShardMapCache::TakeReport(NodeId from, Branch branch, const GroupNews& news) {
  const auto far = far_nodes_.find(from);
  if (far == far_nodes_.end() || far->second.branch != branch) return false;
  const auto use = [&] { return std::pair(IsHealthy(from), TokenOf(from).has_value()); };
  const auto before = use();
  far->second.silent_ticks = 0;
  std::optional<store::FeatureLevel>& level = leaders_[branch].level;
  if (news.report) {
    far->second.report = news.report;
    news.report->wants_events ? (void)event_listeners_.insert(from)
                              : (void)event_listeners_.erase(from);
    if (news.report->level != 0) level = std::max(level.value_or(0), news.report->level);
  }
  return use() != before;
}

void ShardMapCache::OnKeyCounts(NodeId from, Branch branch, KeyCounts counts) {
  if (LeadershipOf(branch).leader == from) leaders_[branch].keys = std::move(counts);
}

void ShardMapCache::Heard(NodeId from) {
  const auto far = far_nodes_.find(from);
  if (far != far_nodes_.end()) far->second.silent_s = far->second.silent_ticks = 0;
}

void ShardMapCache::TickPassed() {
  for (auto& [id, far] : far_nodes_) ++far.silent_ticks;
}

void ShardMapCache::SecondPassed() {
  for (auto& [id, far] : far_nodes_) ++far.silent_s;
  const auto has_left = [this](const auto& far) {
    return far.second.silent_s >= kSilentAfterS && !records_.contains(far.second.branch);
  };
  if (std::erase_if(far_nodes_, has_left) > 0) Rebuild();
  ReadMachine();
}

void ShardMapCache::Rebuild() {
  built_for_ = branch();
  if (records_.empty()) return;
  ++version_;
  // A new node may have taken a retired shard for its own.
  std::erase_if(records_,
                [this](const auto& one) { return one.second.retired && one.first != branch(); });
  std::vector<const store::GroupRecord*> by_epoch;
  by_epoch.reserve(records_.size());
  for (const auto& [name, record] : records_) by_epoch.push_back(&record);
  for (const auto& [name, record] : all_records_) {
    if (!records_.contains(name)) by_epoch.push_back(&record);
  }
  is_retired_ = all_records_.contains(branch()) && all_records_.at(branch()).retired;
  std::ranges::sort(by_epoch, {}, [](const store::GroupRecord* one) {
    return std::pair(one->epoch, one->branch);
  });

  owners_.assign(kLastHashSlot + 1, nullptr);
  for (auto& [id, far] : far_nodes_) far.inherited_level = LevelAt(id);
  std::map<NodeId, FarNode> before = std::exchange(far_nodes_, {});
  for (const auto& [id, address] : followed_members_) before[id].inherited_level = followed_level_;
  for (const store::GroupRecord* record : by_epoch) {
    for (const SlotRange range : record->slots.ranges)
      std::fill_n(owners_.begin() + range.first, range.size(), record);
    for (const auto& [id, address] : record->members) {
      if (record->retired && !before.contains(id)) continue;
      FarNode& far = far_nodes_[id] = before[id];
      far.branch = record->branch;
      if (const std::optional<MemberPlace> place = ParsePlace(id, address))
        far.place = place->address;
    }
  }
  far_nodes_.erase(around_.config().node_id);
  std::erase_if(far_nodes_, [this](const auto& one) { return one.second.branch == branch(); });
  std::erase_if(event_listeners_, [this](NodeId id) { return !far_nodes_.contains(id); });
}

const ShardMapCache::Leadership& ShardMapCache::LeadershipOf(Branch branch) const {
  static const Leadership unknown{};
  const auto found = leaders_.find(branch);
  return found == leaders_.end() ? unknown : found->second;
}

std::optional<store::FeatureLevel> ShardMapCache::LevelAt(NodeId id) const {
  const auto far = far_nodes_.find(id);
  if (far == far_nodes_.end()) {
    if (around_.member().core().configuration().Contains(id))
      return around_.machine().feature_level();
    return followed_members_.contains(id) ? std::optional(followed_level_) : std::nullopt;
  }
  const std::optional<store::FeatureLevel> told = LeadershipOf(far->second.branch).level;
  // A lower one may be from a replay, and long out of date.
  return !told && far->second.inherited_level >= store::kMinimumLevel ? far->second.inherited_level
                                                                      : told;
}

bool ShardMapCache::IsOfRetiredShard(NodeId id) const {
  return std::ranges::any_of(all_records_, [id](const auto& shard) {
    return shard.second.retired && shard.second.members.contains(id);
  });
}

std::string ShardMapCache::LevelRefusal(store::FeatureLevel needed,
                                        std::optional<uint16_t> slot) const {
  const std::string need = "this needs feature level " + std::to_string(needed) + " (release " +
                           std::string(store::ReleaseOf(needed)) + ") in every shard, and ";
  if (around_.machine().feature_level() < needed) return "ERR " + need + "this one lacks it";
  for (const auto& [name, record] : records_) {
    const std::optional<store::FeatureLevel> level = LevelAt(record.members.begin()->first);
    if (name == branch() || record.slots.empty() || level >= needed) continue;
    if (!level && slot && !record.slots.Has(*slot)) continue;
    const std::string shard = need + "the one with slots " + record.slots.Text();
    return level ? "ERR " + shard + " lacks it" : "TRYAGAIN " + shard + " has not answered";
  }
  return {};
}

bool ShardMapCache::Reaches(NodeId far) const {
  const auto found = far_nodes_.find(far);
  return found != far_nodes_.end() && found->second.silent_s < kSilentAfterS &&
         around_.wire().IsConnected(far);
}

bool ShardMapCache::IsUp(const store::GroupRecord& group) const {
  const NodeId host = HostIn(group);
  return host != NodeId() && far_nodes_.at(host).hosts;
}

NodeId ShardMapCache::MasterOf(const store::GroupRecord& group) const {
  const NodeId leader = LeadershipOf(group.branch).leader;
  const auto rank = [&](const auto& member) {
    return std::pair(Reaches(member.first), member.first == leader);
  };
  return std::ranges::max_element(group.members, {}, rank)->first;
}

bool ShardMapCache::IsHealthy(NodeId far) const {
  if (!Reaches(far)) return false;
  const FarNode& node = far_nodes_.at(far);
  return node.hosts && node.report && node.report->healthy &&
         node.silent_ticks < kUnhealthyAfterTicks;
}

std::optional<Index> ShardMapCache::TokenOf(NodeId far) const {
  const FarNode& node = far_nodes_.at(far);
  const std::optional<store::FeatureLevel> level = LeadershipOf(node.branch).level;
  if (!level || !node.report || node.report->token == Index()) return std::nullopt;
  return node.report->token;
}

// A follower learns the outcome of a write when its leader dies. Nodes choose different followers.
NodeId ShardMapCache::HostIn(const store::GroupRecord& group) const {
  const NodeId leader = LeadershipOf(group.branch).leader;
  const auto rank = [&](const auto& member) {
    const NodeId id = member.first;
    const bool reached = Reaches(id);
    const bool speaks = reached && far_nodes_.at(id).silent_ticks < kUnhealthyAfterTicks;
    const bool healthy = IsHealthy(id);
    return std::tuple(reached, healthy, healthy || speaks, reached && far_nodes_.at(id).hosts,
                      id != leader, id.value() ^ around_.config().node_id.value());
  };
  const NodeId best = std::ranges::max_element(group.members, {}, rank)->first;
  return Reaches(best) ? best : NodeId();
}

}  // namespace kvorum::server
