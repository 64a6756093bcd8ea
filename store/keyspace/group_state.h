// SPDX-License-Identifier: Apache-2.0
//
// The slots of this group, and its knowledge of the other groups. This is replicated state. The
// configurations of the log change it (replica/divider.h), and so do the leader's notes on other
// groups. A cluster that never divides has none of it in its snapshots and digests.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/slots.h"

namespace kvorum::store {

inline constexpr size_t kMaxGroups = 32;
// An entry removes about so many keys of another group.
inline constexpr size_t kSweptPerEntry = 1024;

// A group as one of its committed configurations describes it.
struct GroupRecord {
  Branch branch;
  uint64_t epoch = 0;
  Index version;  // see VersionOf
  SlotSet slots;
  NodeId removed_up_to;
  std::map<NodeId, std::string> members;  // with their addresses; "": not known
  bool retired = false;                   // a tombstone; it has no slots

  // The index of that configuration in the group's own log. A restored log is shorter than the
  // lost one, so the generation stands above the index, where every release compares it.
  static constexpr int kIndexBits = 48;
  static Index VersionOf(uint16_t generation, Index index) {
    return Index(uint64_t{generation} << kIndexBits | index.value());
  }
  [[nodiscard]] uint16_t generation() const {
    return static_cast<uint16_t>(version.value() >> kIndexBits);
  }
  [[nodiscard]] Index index() const {
    return Index(version.value() & ((uint64_t{1} << kIndexBits) - 1));
  }

  // A source's GIVE has made this record. The shard itself has not adopted the new slots yet.
  [[nodiscard]] bool IsGift() const { return index() == Index(); }

  void Save(std::string& out) const;
  // Fails the reader if the bytes are malformed.
  static GroupRecord Load(Reader& in);
  friend bool operator==(const GroupRecord&, const GroupRecord&) = default;
};

using GroupRecords = std::map<Branch, GroupRecord>;

// Whether `known` lacks this group, or has an older record of it.
[[nodiscard]] bool IsNews(const GroupRecords& known, const GroupRecord& record);
// Keeps the record if it is news, and returns whether it was.
bool NoteRecord(GroupRecords& known, const GroupRecord& record);

struct GroupState {
  GroupRecord own;
  std::optional<GroupRecord> child;  // of an open division: its slots are closed
  GroupRecords others;
  // Slots from here on may still hold keys of another group. No command sees those keys.
  uint16_t sweep = kLastHashSlot + 1;

  [[nodiscard]] bool InUse() const { return own.epoch != 0 || child.has_value(); }
  // All other shards are retired, so this one is an ordinary cluster again. A shard that was
  // configured with all slots has epoch 1, and keeps the rules of a sharded cluster.
  [[nodiscard]] bool IsLast() const {
    return own.epoch > 1 && !child && own.slots.Covers({}) &&
           std::ranges::all_of(others, [](const auto& other) { return other.second.retired; });
  }
  [[nodiscard]] bool IsSharded() const { return InUse() && !IsLast(); }
  // The closed slots go to an existing shard.
  [[nodiscard]] bool HandsOver() const { return child && child->members.empty(); }
  [[nodiscard]] bool Serves(uint32_t slot) const {
    return own.slots.Has(slot) && !(child && child->slots.Has(slot));
  }
  [[nodiscard]] bool sweeps() const { return sweep <= kLastHashSlot; }

  // The next configuration of the log. True: the group has other slots now.
  bool Follow(GroupRecord next, std::optional<GroupRecord> next_child);

  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view bytes);
};

}  // namespace kvorum::store
