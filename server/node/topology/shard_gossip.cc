// SPDX-License-Identifier: Apache-2.0
#include "server/node/topology/shard_gossip.h"

#include <algorithm>
#include <limits>

#include "base/crc64.h"
#include "disk/files.h"
#include "server/node/topology/key_counts.h"
#include "store/command/opcode.h"
#include "store/entry/envelope.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kTicksPerSecond = 4;
constexpr Micros kTickUs = 1'000'000 / kTicksPerSecond;
// A change needs a moment to reach all groups, and the news of it needs another.
constexpr uint32_t kDiffersAfterS = 3;
constexpr std::string_view kSharedNames[] = {"users", "functions", "settings"};

GroupNews::Shared SharedOf(const store::Machine& machine) {
  std::string users;
  for (const auto& [name, user] : machine.users().users) {
    PutString(users, name);
    PutString(users, user.rules);
  }
  std::string settings;
  for (size_t i = 0; i < store::kSettingCount; ++i) {
    const store::SettingRow& row = store::RowOf(static_cast<store::Setting>(i));
    const int64_t value = machine.settings().Get(row.setting);
    // Shards of two releases must get the same hash while the newer settings have defaults.
    const bool newer = row.level > store::kGroupsLevel;
    if (newer && value == row.by_default) continue;
    if (newer) PutString(settings, row.name);
    PutFixed(settings, value);
  }
  return {Crc64Jones(users), machine.FunctionsHash(), Crc64Jones(settings)};
}

}  // namespace

void ShardGossip::NoteInLog() {
  if (noted_ == map_.version() || !around_.member().Serves() || entries_.IsUnderWay(noting_))
    return;
  const store::GroupState& state = around_.machine().group();
  if (state.own.epoch == 0 || state.child || !around_.member().KnowsFeatureLevel()) return;
  store::EnvelopeWriter writer;
  for (const auto& [branch, record] : map_.all_records()) {
    if (branch == state.own.branch || !store::IsNews(state.others, record)) continue;
    std::string bytes;
    record.Save(bytes);
    const std::string_view argv[] = {"note-group", bytes};
    writer.Add(store::Opcode::kNoteGroup, 0, nullptr, argv);
  }
  if (writer.count() == 0) {
    noted_ = map_.version();
  } else {
    noting_ = entries_.ProposeOwn(writer).value_or(noting_);
  }
}

void ShardGossip::Send(NodeId id, bool with_records) {
  PeerWire& wire = around_.wire();
  if (!wire.IsConnected(id)) return;
  if (greeted_.insert(id).second) wire.SendToPeer(id, kShardAbility);
  GroupNews news{told_.term, told_.leader, told_.hosts, shared_, {}, told_.report};
  news.report->token = around_.machine().applied();
  if (with_records) {
    for (const auto& [branch, record] : map_.all_records()) news.records.push_back(record);
  }
  wire.SendToPeer(id, std::move(news));
}

bool ShardGossip::Tell(bool stops, bool wants_events) {
  if (map_.far_nodes().empty() || map_.IsIsolated()) return false;
  const bool due = around_.now().boot_us >= tell_at_;
  if (due) {
    tell_at_ = around_.now().boot_us + kTickUs;
    map_.TickPassed();
  }
  if (due && ticks_++ % kTicksPerSecond == 0) {
    map_.SecondPassed();
    Compare();
  }
  const raft::Core& core = around_.member().core();
  const store::Machine& machine = around_.machine();
  const bool hosts = !stops && !map_.IsSuperseded() && core.leader() != NodeId() &&
                     core.configuration().IsVoter(core.id()) && machine.meets_minimum();
  const HostReport report{health_.has_caught_up() ? machine.feature_level() : uint16_t{0}, Index(),
                          health_.IsHealthy(), wants_events, machine.shared_changes().Hashes()};
  const Told now{map_.version(), core.term(), core.leader(), hosts, report};
  const Told before = std::exchange(told_, now);
  if (before.version != now.version) untold_.clear();
  bool reached = false;
  std::optional<KeyCounts> keys;
  if (due && around_.member().Serves()) keys = OwnKeyCounts(machine);
  for (const auto& [id, far] : map_.far_nodes()) {
    if (before.version != now.version) untold_.insert(id);
    const bool untold = untold_.contains(id);
    const bool owed = untold || due || before != now;
    if (!owed || !around_.wire().IsConnected(id)) continue;
    Send(id, untold);
    if (keys && map_.LevelAt(id) >= store::kWholeClusterLevel) around_.wire().SendToPeer(id, *keys);
    reached |= untold_.erase(id) > 0;
  }
  return due || reached;
}

void ShardGossip::TellStranger(NodeId id) {
  if (map_.far_nodes().contains(id) || around_.member().core().configuration().Contains(id) ||
      map_.records().empty() || map_.IsIsolated())
    return;
  GroupNews news;
  for (const auto& [branch, record] : map_.all_records()) news.records.push_back(record);
  around_.wire().SendToPeer(id, std::move(news));
}

Micros ShardGossip::NextTelling() const {
  return map_.far_nodes().empty() || map_.IsIsolated() ? std::numeric_limits<Micros>::max()
                                                       : tell_at_;
}

bool ShardGossip::HasListeners() const {
  return std::ranges::any_of(map_.far_nodes(),
                             [this](const auto& far) { return map_.Reaches(far.first); });
}

void ShardGossip::Compare() {
  shared_ = SharedOf(around_.machine());
  const raft::Core& core = around_.member().core();
  if (core.leader() == NodeId() || !around_.member().KnowsFeatureLevel())
    return differences_.clear();  // this state is old
  for (const auto& [branch, record] : map_.records()) {
    const GroupNews::Shared theirs = map_.LeadershipOf(branch).shared.value_or(shared_);
    std::string what;
    // So is the last report of a shard that is down.
    const bool comparable = branch != map_.branch() && map_.IsUp(record);
    for (size_t i = 0; i < theirs.size() && comparable; ++i) {
      if (theirs[i] != shared_[i]) what += (what.empty() ? "" : " ") + std::string(kSharedNames[i]);
    }
    Difference& difference = differences_[branch];
    difference = {what, what.empty() ? 0 : difference.seconds + 1};
    if (difference.seconds != kDiffersAfterS) continue;
    around_.Happened(
        {"groups-differ", core.term(), {{"group", disk::Hex16(branch.value())}, {"in", what}}});
    around_.host().Log(Host::Level::kWarning, "the shard with slots " + record.slots.Text() +
                                                  " differs from this one in: " + what);
  }
}

std::string ShardGossip::DifferencesOf(Branch branch) const {
  const auto found = differences_.find(branch);
  return found != differences_.end() && found->second.seconds >= kDiffersAfterS ? found->second.what
                                                                                : "";
}

}  // namespace kvorum::server
