// SPDX-License-Identifier: Apache-2.0
//
// The place of a group in a cluster of several, as a part of its configuration. raft/division.cc
// has the protocol that changes it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "base/slots.h"
#include "raft/limits.h"

namespace kvorum::raft {

// A division that is not decided. Nobody serves its range.
struct Division {
  Index cut;      // the entry that began the division
  Branch branch;  // of the new group
  SlotRange range;
  std::vector<NodeId> founders;  // sorted; learners

  // The range goes to an existing shard, which `branch` names.
  [[nodiscard]] bool IsMigration() const { return founders.empty(); }

  friend bool operator==(const Division&, const Division&) = default;
};

// Where a restored group stands on its way back into a cluster (server/node/topology/rejoin.h).
// kvorum-tool chooses one of the first three. Append-only.
enum class Rejoining : uint8_t {
  kNo,           // it serves
  kAsCopy,       // it has a new cluster id, so it waits only for shards that its nodes are told of
  kUnsure,       // its backup had one shard, which may have been split since
  kAsks,         // it has other shards, and has not heard from them
  kClaims,       // it has published its record, and waits until the others have logged it
  kRefused,      // other nodes lead this branch, so it never serves
  kSawOriginal,  // other nodes have led this branch meanwhile, so only RAFT BEGIN lets it serve
};

// A generation stands above the log index in a record's version (store/keyspace/group_state.h).
inline constexpr uint16_t kMaxGeneration = (1U << 14) - 1;

struct Group {
  Branch branch;
  // Grows with each division, in both groups. So a slot's later owner has the higher epoch. 0: the
  // cluster has one group.
  uint64_t epoch = 0;
  SlotSet slots;  // with the range of an open division
  std::optional<Division> division;
  uint16_t generation = 0;  // grows with each restore
  Rejoining rejoining = Rejoining::kNo;

  [[nodiscard]] bool Waits() const { return rejoining != Rejoining::kNo; }
  [[nodiscard]] bool IsRestored() const { return generation != 0 || Waits(); }
  // False: the group is the only one, and does not divide.
  [[nodiscard]] bool InUse() const { return epoch != 0 || division.has_value(); }
  [[nodiscard]] bool Serves(uint32_t slot) const {
    return slots.Has(slot) && !(division && division->range.Has(slot));
  }
  [[nodiscard]] bool IsFounder(NodeId id) const {
    return division && std::ranges::binary_search(division->founders, id);
  }
  friend bool operator==(const Group&, const Group&) = default;
};

// Without the founders' ids.
inline constexpr size_t kMaxGroupBytes = 43 + 4 * kMaxSlotRanges;

// The name of the log that forks at this entry. Never 0.
inline Branch BranchBehind(Branch parent, Index cut, Term term) {
  uint64_t hash = parent.value();
  for (const uint64_t part : {cut.value(), term.value()})
    hash = Rng(Rng(hash).Next() ^ part).Next();
  return Branch(hash | 1);
}

// Stands in place of the number of founders.
inline constexpr uint8_t kMigrationMark = 0xFF;

inline void PutGroup(std::string& out, const Group& group) {
  PutU64(out, group.branch.value());
  PutU64(out, group.epoch);
  group.slots.Save(out);
  if (!group.division) return PutU8(out, 0);
  const Division& division = *group.division;
  PutU8(out,
        division.IsMigration() ? kMigrationMark : static_cast<uint8_t>(division.founders.size()));
  for (const NodeId id : division.founders) PutU64(out, id.value());
  PutU64(out, division.cut.value());
  PutU64(out, division.branch.value());
  PutU16(out, division.range.first);
  PutU16(out, division.range.last);
}

inline Group ReadGroup(Reader& in) {
  Group group{.branch = Branch(in.U64()), .epoch = in.U64()};
  group.slots.Load(in);
  const uint8_t count = in.U8();
  std::vector<NodeId> founders(count == kMigrationMark ? 0 : count);
  for (NodeId& id : founders) id = NodeId(in.U64());
  if (count != 0) {
    group.division =
        Division{Index(in.U64()), Branch(in.U64()), {in.U16(), in.U16()}, std::move(founders)};
  }
  return group;
}

inline bool MaySplit(const Group& group, SlotRange range) {
  return range == kNoSlots || (group.slots.Covers(range) && group.slots.Without(range).IsValid());
}

inline bool MayMigrate(const Group& group, SlotRange range) {
  return group.epoch != 0 && range.IsValid() && group.slots.Contains(range) &&
         group.slots.Without(range).IsValidOrEmpty();
}

// `learners` are sorted.
inline bool IsValid(const Group& group, const std::vector<NodeId>& learners) {
  if (!group.slots.IsValidOrEmpty()) return false;
  if (group.generation > kMaxGeneration || group.rejoining > Rejoining::kSawOriginal) return false;
  const bool is_whole = group.branch == Branch() && group.slots.Covers({});
  if (group.epoch == 0 && !is_whole && !group.Waits()) return false;
  if (!group.division) return true;
  const Division& division = *group.division;
  const bool fits =
      division.IsMigration() ? MayMigrate(group, division.range) : MaySplit(group, division.range);
  return fits && std::ranges::is_sorted(division.founders) &&
         std::ranges::includes(learners, division.founders) && division.branch != group.branch;
}

}  // namespace kvorum::raft
