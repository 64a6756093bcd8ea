// SPDX-License-Identifier: Apache-2.0
//
// The slots of this group, and its knowledge of the other groups. This is replicated state. The
// configurations of the log change it (replica/divider.h), and so do the leader's notes on other
// groups. A cluster that never divides has none of it in its snapshots and digests.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/slots.h"

namespace kvorum::store {

inline constexpr size_t kMaxGroups = 32;
// An entry removes whole slots of another group, until so many keys are gone.
inline constexpr size_t kSweptPerEntry = 1024;

// A group as one of its committed configurations describes it.
struct GroupRecord {
  Branch branch;
  uint64_t epoch = 0;
  Index version;  // of that configuration, in the group's own log
  SlotSet slots;
  NodeId removed_up_to;
  std::map<NodeId, std::string> members;  // with their addresses; "": not known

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
  [[nodiscard]] bool Serves(uint32_t slot) const {
    return own.slots.Has(slot) && !(child && child->slots.Has(slot));
  }
  [[nodiscard]] bool sweeps() const { return sweep <= kLastHashSlot; }

  // The next configuration of the log. True: the group has just divided.
  bool Follow(GroupRecord next, std::optional<GroupRecord> next_child);

  void Save(std::string& out) const;
  [[nodiscard]] bool Load(std::string_view bytes);
};

}  // namespace kvorum::store
