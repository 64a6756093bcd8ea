// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/group_teller.h"

#include <limits>

#include "base/crc64.h"
#include "disk/files.h"
#include "store/command/opcode.h"
#include "store/entry/envelope.h"

namespace kvorum::server {
namespace {

constexpr Micros kTellGroupsEveryUs = 1'000'000;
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
    // A shard of an older release lacks the newer settings, and agrees while they have defaults.
    const bool newer = row.level > store::kGroupsLevel;
    if (newer && value == row.by_default) continue;
    if (newer) PutString(settings, row.name);
    PutFixed(settings, value);
  }
  return {Crc64Jones(users), machine.FunctionsHash(), Crc64Jones(settings)};
}

}  // namespace

void GroupTeller::NoteInLog() {
  if (noted_ == map_.version() || !around_.member().Serves() || entries_.IsUnderWay(noting_))
    return;
  const store::GroupState& state = around_.machine().group();
  if (state.own.epoch == 0 || state.child || !around_.member().KnowsFeatureLevel() ||
      around_.machine().feature_level() < store::kGroupsLevel)
    return;
  store::EnvelopeWriter writer;
  for (const auto& [branch, record] : map_.records()) {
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

bool GroupTeller::Tell(bool stops) {
  if (map_.far_nodes().empty() || map_.IsIsolated()) return false;
  const bool due = around_.now().boot_us >= tell_at_;
  if (due) {
    tell_at_ = around_.now().boot_us + kTellGroupsEveryUs;
    map_.SecondPassed();
    Compare();
  }
  const raft::Core& core = around_.member().core();
  const bool hosts = !stops && !map_.IsSuperseded() && core.leader() != NodeId() &&
                     core.configuration().IsVoter(core.id());
  const Told now{map_.version(), core.term(), core.leader(), hosts};
  const Told before = std::exchange(told_, now);
  if (before.version != now.version) {
    untold_.clear();
    for (const auto& [id, far] : map_.far_nodes()) untold_.insert(id);
  }
  PeerWire& wire = around_.wire();
  GroupNews news{now.term, now.leader, now.hosts, shared_, {}};
  if (due || before != now) {
    for (const auto& [id, far] : map_.far_nodes()) {
      if (!untold_.contains(id) && wire.IsConnected(id)) wire.SendToPeer(id, news);
    }
  }
  const size_t reached = std::erase_if(untold_, [&](NodeId id) {
    if (!wire.IsConnected(id)) return false;
    news.records.clear();
    for (const auto& [branch, record] : map_.records()) news.records.push_back(record);
    wire.SendToPeer(id, news);
    return true;
  });
  return due || reached > 0;
}

void GroupTeller::TellStranger(NodeId id) {
  if (map_.far_nodes().contains(id) || around_.member().core().configuration().Contains(id) ||
      map_.records().empty() || map_.IsIsolated())
    return;
  GroupNews news;
  for (const auto& [branch, record] : map_.records()) news.records.push_back(record);
  around_.wire().SendToPeer(id, std::move(news));
}

Micros GroupTeller::NextTelling() const {
  return map_.far_nodes().empty() || map_.IsIsolated() ? std::numeric_limits<Micros>::max()
                                                       : tell_at_;
}

void GroupTeller::Compare() {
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
                                                  " differs from this one in: " + what +
                                                  "; send the last change again");
  }
}

std::string GroupTeller::DifferencesOf(Branch branch) const {
  const auto found = differences_.find(branch);
  return found != differences_.end() && found->second.seconds >= kDiffersAfterS ? found->second.what
                                                                                : "";
}

}  // namespace kvorum::server
