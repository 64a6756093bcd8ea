// SPDX-License-Identifier: Apache-2.0
//
// The hash slots of a group, as ranges.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/coding.h"

namespace kvorum {

inline constexpr uint16_t kLastHashSlot = 16383;
// A group's slots stand in the header of each log file, so they must be few ranges.
inline constexpr size_t kMaxSlotRanges = 16;

struct SlotRange {
  uint16_t first = 0;
  uint16_t last = kLastHashSlot;

  [[nodiscard]] bool Has(uint32_t slot) const { return slot >= first && slot <= last; }
  [[nodiscard]] bool IsValid() const { return first <= last && last <= kLastHashSlot; }
  [[nodiscard]] size_t size() const { return size_t{last} - first + 1; }
  // As CLUSTER NODES writes it.
  [[nodiscard]] std::string Text() const {
    return std::to_string(first) + (first == last ? "" : "-" + std::to_string(last));
  }
  friend bool operator==(const SlotRange&, const SlotRange&) = default;
};

// The range of a split whose new shard starts empty.
inline constexpr SlotRange kNoSlots{1, 0};

// All slots, unless others are given.
struct SlotSet {
  std::vector<SlotRange> ranges{SlotRange()};  // ascending

  static SlotSet Of(SlotRange range) {
    return {std::vector<SlotRange>(range.IsValid() ? 1 : 0, range)};
  }
  [[nodiscard]] bool empty() const { return ranges.empty(); }
  [[nodiscard]] bool Has(uint32_t slot) const {
    return std::ranges::any_of(ranges, [slot](SlotRange range) { return range.Has(slot); });
  }
  [[nodiscard]] bool Covers(SlotRange part) const {
    return part.IsValid() && std::ranges::any_of(ranges, [part](SlotRange range) {
             return range.Has(part.first) && range.Has(part.last);
           });
  }
  // Unlike in Covers, `part` may span adjacent ranges.
  [[nodiscard]] bool Contains(SlotRange part) const { return Of(part).Minus(*this).empty(); }
  [[nodiscard]] bool Overlaps(SlotRange part) const { return Without(part) != *this; }
  [[nodiscard]] SlotSet Without(SlotRange part) const {
    std::vector<SlotRange> rest;
    for (const SlotRange range : ranges) {
      if (std::max(range.first, part.first) > std::min(range.last, part.last)) {
        rest.push_back(range);
        continue;
      }
      if (range.first < part.first)
        rest.push_back({range.first, static_cast<uint16_t>(part.first - 1)});
      if (part.last < range.last)
        rest.push_back({static_cast<uint16_t>(part.last + 1), range.last});
    }
    return {rest};
  }
  // The result may have no ranges.
  [[nodiscard]] SlotSet Minus(const SlotSet& other) const {
    SlotSet rest = *this;
    for (const SlotRange theirs : other.ranges) rest = rest.Without(theirs);
    return rest;
  }
  // Joins all adjacent ranges.
  [[nodiscard]] SlotSet With(SlotRange part) const {
    return SlotSet().Minus(SlotSet().Minus(*this).Without(part));
  }
  [[nodiscard]] bool IsValid() const { return !empty() && IsValidOrEmpty(); }
  [[nodiscard]] bool IsValidOrEmpty() const {
    const auto overlap = [](SlotRange a, SlotRange b) { return a.last >= b.first; };
    return ranges.size() <= kMaxSlotRanges && std::ranges::all_of(ranges, &SlotRange::IsValid) &&
           std::ranges::adjacent_find(ranges, overlap) == ranges.end();
  }
  [[nodiscard]] size_t size() const {
    size_t slots = 0;
    for (const SlotRange range : ranges) slots += range.size();
    return slots;
  }
  [[nodiscard]] std::string Text() const {
    std::string text;
    for (const SlotRange range : ranges) text += (text.empty() ? "" : " ") + range.Text();
    return text;
  }

  void Save(std::string& out) const {
    PutU8(out, static_cast<uint8_t>(ranges.size()));
    for (const SlotRange range : ranges) {
      PutU16(out, range.first);
      PutU16(out, range.last);
    }
  }
  // Fails the reader if the ranges are not valid.
  void Load(Reader& in) {
    ranges.resize(in.U8());
    for (SlotRange& range : ranges) range = {in.U16(), in.U16()};
    if (!IsValidOrEmpty()) in.Fail();
  }
  friend bool operator==(const SlotSet&, const SlotSet&) = default;
};

// Names a shard in metrics and tables. `slots` is its SlotSet::Text.
[[nodiscard]] inline std::string ShardLabel(const std::string& slots, const std::string& id) {
  return slots.empty() ? "empty-" + id : slots;
}

}  // namespace kvorum
