// SPDX-License-Identifier: Apache-2.0
//
// The checks of the watcher that concern divisions.
#include "store/command/families.h"
#include "store/command/opcode.h"
#include "store/entry/envelope.h"
#include "store/entry/slot_use.h"
#include "tests/sim/sim_node.h"
#include "tests/sim/watcher.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

Watcher::Watcher(const Watcher& parent, Index cut) : Watcher(parent.world_) {
  const auto inherit = [](auto& own, const auto& all, auto last) {
    own.insert(all.begin(), all.upper_bound(last));
  };
  inherit(entries_, parent.entries_, std::pair(cut, Term::Max()));
  inherit(committed_terms_, parent.committed_terms_, cut);
  inherit(committed_in_, parent.committed_in_, cut);
  inherit(digests_, parent.digests_, cut);
  inherit(log_, parent.log_, cut);
  damaged_ = parent.damaged_;
  for (const auto& [time, index] : parent.committed_at_) committed_at_[time] = std::min(index, cut);
  committed_ = cut;
  level_ = parent.level_;
}

void Watcher::TakeOver(NodeId node, Watcher& from) {
  lives_[node] = from.lives_[node];
  platters_[node] = from.platters_[node];
  hard_states_[node] = from.hard_states_[node];
}

void Watcher::SeeDecision(const raft::Core& core, const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kConfig) return;
  const raft::Group before = std::exchange(group_, core.ConfigurationAt(entry.index).group);
  if (const SlotSet gained = group_.slots.Minus(before.slots); !gained.empty())
    SeeAdoption(gained, entry.index);
  if (!before.division) return;
  const raft::Division& division = *before.division;
  const Term cut_term = committed_terms_[division.cut];
  if (division.IsMigration()) {
    if (group_.epoch == before.epoch)
      return Hit(entry.term == cut_term ? Mark::kHandoverKept : Mark::kHandoverKeptByAnother);
    if (world_.Leader(division.branch) == NodeId()) Hit(Mark::kGivenWithoutLeader);
    if (group_.slots.empty()) Hit(Mark::kShardDrained);
    return world_.slots().Given(division.range, division.branch, exported_to_[entry.term]);
  }
  if (entry.term != cut_term) Hit(Mark::kDecidedByAnother);
  if (group_.epoch == before.epoch) return Hit(Mark::kSlotsKept);
  Hit(Mark::kSlotsGiven);
  if (group_.branch != Branch()) Hit(Mark::kChildDivided);
  for (const NodeId id : division.founders) {
    if (!world_.node(id).alive()) Hit(Mark::kFounderDown);
    if (platters_[id].Holds(division.cut, cut_term) || IsDamaged(id)) continue;
    world_.Fail("slots are given, and the disk of " + world_.node(id).Name() + " lacks the cut");
  }
  world_.AddGroup(*this, division);
}

void Watcher::SeeAdoption(const SlotSet& slots, Index index) {
  Hit(Mark::kSlotsAdopted);
  world_.Trace("slots " + slots.Text() + " are adopted at " + std::to_string(index.value()));
  if (!world_.slots().Adopted(slots, group_.branch, index))
    world_.Fail("a shard adopts the slots " + slots.Text() + ", which nobody has given to it");
  const UnixMs time = log_.rbegin()->second.time_ms;
  log_[index] = {time, {{{check::kAdoption}, 0, Index()}}};
}

Index Watcher::CommittedAt(Micros time) const {
  return std::prev(committed_at_.upper_bound(time))->second;
}

void Watcher::ExpectNothingBehindCut(NodeId from, NodeId to, const raft::Message& message) {
  const raft::Core& core = world_.node(from).node().member().core();
  if (!group_.IsFounder(to) || core.ConfigurationAt(core.commit()).group != group_) return;
  Index sent;
  const auto* append = std::get_if<raft::Append>(&message);
  if (append != nullptr && !append->entries.empty()) sent = append->entries.back().index;
  if (const auto* piece = std::get_if<raft::InstallSnapshot>(&message)) sent = piece->meta.index;
  if (sent > group_.division->cut) world_.Fail("a founder is sent something from behind the cut");
}

void Watcher::SeeSlots(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kBatch || !group_.InUse()) return;
  store::EnvelopeReader reader(entry.payload.view());
  for (store::EnvelopeCommand command; reader.Next(command);) {
    store::SlotUse use;
    use.Add(*store::StoreIndex().Find(command.opcode), command.args);
    if (!use.slot || group_.Serves(*use.slot) || command.opcode == store::Opcode::kEvict) continue;
    world_.Fail("entry " + std::to_string(entry.index.value()) + " writes to slot " +
                std::to_string(*use.slot) + ", which its group does not serve");
  }
}

}  // namespace kvorum::sim
