// SPDX-License-Identifier: Apache-2.0
#include "server/node/topology/rejoin.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "disk/files.h"
#include "store/keyspace/migration_state.h"

namespace kvorum::server {
namespace {

using raft::Rejoining;

constexpr Micros kRejoinStepUs = 20'000;
constexpr Micros kAwaitCallUs = 10'000'000;
constexpr Micros kRefuseAfterUs = 10'000'000;
constexpr Micros kRemindEveryUs = 10'000'000;

// After `restore --group`, only another shard's answer can tell the slots.
bool HasPlace(const raft::Group& group) {
  return group.slots.IsValidOrEmpty() && (group.epoch != 0 || group.branch == Branch());
}

}  // namespace

store::GroupRecords Rejoin::Known() const {
  store::GroupRecords known = map_.all_records();
  for (const auto& [branch, record] : search_.heard()) store::NoteRecord(known, record);
  return known;
}

// The present configuration, with the epoch, slots and generation that the known records demand.
raft::Configuration Rejoin::Placed() const {
  raft::Configuration next = members();
  raft::Group& group = next.group;
  store::GroupRecords others = Known();
  const auto own = others.extract(group.branch);
  bool outbids = group.Waits() && group.rejoining != Rejoining::kClaims;
  const auto is_here = [&](const auto& member) { return next.Contains(member.first); };
  if (own && std::ranges::none_of(own.mapped().members, is_here)) {
    const store::GroupRecord& lost = own.mapped();
    if (lost.epoch > group.epoch) {
      group.epoch = lost.epoch;
      group.slots = lost.slots;
    }
    if (group.Waits() && lost.generation() >= group.generation) {
      outbids = true;
      group.generation = lost.generation();
      next.removed_up_to =
          std::max({next.removed_up_to, lost.removed_up_to, lost.members.rbegin()->first});
    }
  }
  if (outbids) group.generation = std::min<uint16_t>(group.generation + 1, raft::kMaxGeneration);
  if (!HasPlace(group)) return next;
  if (!others.empty() || !search_.logged().empty())
    group.epoch = std::max<uint64_t>(group.epoch, 1);
  for (const auto& [branch, record] : others) {
    if (std::tie(record.epoch, branch) > std::tie(group.epoch, group.branch))
      group.slots = group.slots.Minus(record.slots);
  }
  return next;
}

// The slots that have moved to this shard since its backup. A complete copy of them may be staged.
SlotSet Rejoin::Lacking() const {
  const SlotSet gained = Placed().group.slots.Minus(members().group.slots);
  const std::optional<store::Arrival>& arrival = around_.machine().migration().arrival;
  return arrival && arrival->IsReady() ? gained.Without(arrival->range()) : gained;
}

// This shard has given its slots away, and has not lost them to others.
bool Rejoin::IsDrained() const {
  const raft::Group& group = members().group;
  const auto own = Known().extract(group.branch);
  if (own && own.mapped().retired) return !group.Waits();
  return group.slots.empty() || (own && own.mapped().slots.empty());
}

bool Rejoin::IsAlone() const {
  if (!around_.config().first_groups.empty() || !search_.heard().empty() ||
      !search_.logged().empty())
    return false;
  const Rejoining stage = members().group.rejoining;
  return stage == Rejoining::kAsCopy ||
         (stage == Rejoining::kUnsure && around_.UptimeUs() >= kAwaitCallUs);
}

// Names the shard that is still awaited after the own record was published, or "".
std::string Rejoin::Missing() const {
  const raft::Group& group = members().group;
  for (const FirstGroup& line : around_.config().first_groups) {
    const auto is_heard = [this](const NodeAddress& node) {
      return members().Contains(node.id) || search_.HasAnswered(node.id) ||
             map_.IsOfRetiredShard(node.id);
    };
    if (std::ranges::none_of(line.nodes, is_heard))
      return "the shard of node " + std::to_string(line.nodes.front().id.value());
  }
  const Index version = around_.machine().group().own.version;
  SlotSet unowned = SlotSet().Minus(group.slots);
  for (const auto& [branch, record] : map_.records()) {
    if (branch == group.branch) continue;
    const auto logged = search_.logged().find(branch);
    if (logged == search_.logged().end() || logged->second < version)
      return "the shard with slots " + record.slots.Text();
    if (map_.LeadershipOf(branch).stamped != around_.machine().shared_changes().Hashes())
      return "the users, functions and settings of the shard with slots " + record.slots.Text();
    unowned = unowned.Minus(record.slots);
  }
  for (const auto& [branch, logged] : search_.logged()) {
    if (!map_.all_records().contains(branch)) return "shard " + disk::Hex16(branch.value());
  }
  return unowned.ranges.empty() ? "" : "a shard with slots " + unowned.Text();
}

raft::Configuration Rejoin::Next() const {
  raft::Configuration next = members();
  const Rejoining stage = next.group.rejoining;
  if (const std::optional<Micros> since = search_.RivalSince()) {
    // A shard that serves is the real one only if others have accepted it.
    const bool refused = stage == Rejoining::kNo ? around_.machine().group().others.empty()
                                                 : around_.now().boot_us - *since >= kRefuseAfterUs;
    if (stage != Rejoining::kNo && stage != Rejoining::kClaims)
      next.group.rejoining = Rejoining::kSawOriginal;
    if (refused) next.group.rejoining = Rejoining::kRefused;
    return next;
  }
  // The original may only be restarting.
  if (stage == Rejoining::kSawOriginal || (search_.HasSeenRival() && stage != Rejoining::kNo))
    return next;
  raft::Configuration placed = Placed();
  if (!placed.group.slots.IsValid() && !IsDrained()) {
    next.group.rejoining = Rejoining::kRefused;
    return next;
  }
  if (!HasPlace(placed.group) || (next.group.Waits() && !Lacking().empty())) return next;
  if (stage == Rejoining::kNo || stage == Rejoining::kClaims) {
    if (placed == next && stage == Rejoining::kClaims && Missing().empty())
      placed.group.rejoining = Rejoining::kNo;
    return placed;
  }
  if (!IsAlone() && !search_.IsInformed()) return next;
  placed.group.rejoining = IsAlone() ? Rejoining::kNo : Rejoining::kClaims;
  return placed;
}

void Rejoin::Tend() {
  if (!members().group.IsRestored() || around_.now().boot_us < step_at_) return;
  step_at_ = around_.now().boot_us + kRejoinStepUs;
  Report();
  replica::Member& member = around_.member();
  if (!member.Serves() || member.applied() < member.core().configuration_index() ||
      members().group.division || members().group.rejoining == Rejoining::kRefused ||
      map_.IsSuperseded())
    return;
  const raft::Configuration next = Next();
  if (next == members()) return;
  const bool unsure = members().group.rejoining == Rejoining::kUnsure && IsAlone();
  const SlotSet gained = members().group.Waits() ? SlotSet::Of(kNoSlots) : Lacking();
  if (!std::holds_alternative<raft::Proposed>(member.ProposeRevision(next))) return;
  if (unsure) {
    around_.host().Log(Host::Level::kWarning,
                       "no other shard has called, so this restored shard serves all slots. If the "
                       "cluster was split after the backup, restart it with cluster-shard lines");
  }
  if (!gained.ranges.empty()) {
    around_.host().Log(Host::Level::kWarning,
                       "the backup has no keys of this shard's slots " + gained.Text());
  }
}

void Rejoin::Report() {
  const Rejoining stage = members().group.rejoining;
  const Micros now = around_.now().boot_us;
  if (std::exchange(reported_, stage) == stage && (stage == Rejoining::kNo || now < report_at_))
    return;
  report_at_ = now + kRemindEveryUs;
  if (stage != Rejoining::kNo)
    return around_.host().Log(Host::Level::kWarning, "this shard was restored: " + Obstacle());
  const std::string slots = members().group.slots.Text();
  around_.Happened({"rejoined", around_.member().core().term(), {{"slots", slots}}});
  around_.host().Log(Host::Level::kNotice, "the restored shard serves slots " + slots);
}

std::string Rejoin::Obstacle() const {
  if (std::string why = BeginRefusal(); !why.empty()) return why;
  if (search_.HasSeenRival() || members().group.rejoining == Rejoining::kSawOriginal)
    return "the original shard was running; if it is stopped for good, send RAFT BEGIN";
  if (const SlotSet lacking = Lacking(); !lacking.empty()) {
    return "its backup has no keys of its slots " + lacking.Text() +
           ". Restore a backup of all shards with --slots and new node ids, or send RAFT BEGIN to "
           "serve those slots empty";
  }
  if (members().group.rejoining == Rejoining::kClaims) {
    const std::string missing = Missing();
    if (!missing.empty()) return "it waits for " + missing + "; RAFT BEGIN stops waiting";
  } else if (!search_.IsInformed() && !IsAlone()) {
    std::string ids;
    for (const NodeAddress& seed : search_.GivenSeeds()) {
      if (around_.config().Find(seed.id) == nullptr) ids += " " + std::to_string(seed.id.value());
    }
    return (ids.empty() ? "it waits for a call from another shard"
                        : "it waits for an answer from one of the nodes" + ids) +
           "; cluster-shard lines give addresses, and RAFT BEGIN stops waiting";
  }
  return "it waits for its leader";
}

std::string Rejoin::BeginRefusal() const {
  if (members().group.rejoining == Rejoining::kRefused) {
    return "it will never serve, because other nodes own its slots. Stop them and restore again "
           "with new node ids, or use a new cluster id for a copy";
  }
  if (search_.RivalSince()) return "the original shard is still running";
  if (search_.Refuser() != NodeId() && !search_.IsInformed() && !IsAlone()) {
    return "node " + std::to_string(search_.Refuser().value()) +
           " refuses it, and its log says why. A node id cannot be used twice";
  }
  if (HasPlace(Placed().group)) return {};
  return "no other shard has told it its slots: check --shard, and give cluster-shard lines";
}

raft::Configuration Rejoin::Begun() const {
  raft::Configuration next = Placed();
  next.group.rejoining = Rejoining::kNo;
  return next;
}

}  // namespace kvorum::server
