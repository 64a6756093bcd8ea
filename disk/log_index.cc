// SPDX-License-Identifier: Apache-2.0
#include "disk/log_index.h"

#include <algorithm>
#include <iterator>

namespace kvorum::disk {

void LogIndex::Add(const Extent& record, uint64_t payload_bytes) {
  if (record.first <= base_) return;
  const bool same_segment = !items_.empty() && items_.back().segment == record.segment;
  const bool extends = same_segment && items_.back().last + 1 == record.first &&
                       record.end - items_.back().offset <= extent_bytes_;
  const uint64_t disk_bytes = record.end - (same_segment ? items_.back().end : record.offset);
  if (!extends) {
    const LogSize total = TotalAt(record.first - 1);
    while (!items_.empty() && items_.back().first >= record.first) items_.pop_back();
    if (record.first == base_ + 1) items_.clear();
    if (!items_.empty()) {
      items_.back().last = record.first - 1;
      items_.back().after = total;
    }
    items_.push_back({record, total, total});
  }
  Item& item = items_.back();
  item.last = record.last;
  item.end = record.end;
  item.after.payload += payload_bytes;
  item.after.disk += disk_bytes;
}

void LogIndex::SetBase(Index base, bool reset) {
  base_ = std::max(base_, base);
  while (!items_.empty() && (reset || items_.front().last <= base_)) items_.pop_front();
}

std::optional<Extent> LogIndex::Find(Index index) const {
  const auto item = std::ranges::lower_bound(items_, index, {}, &Item::last);
  if (index <= base_ || item == items_.end() || index < item->first) return std::nullopt;
  return *item;
}

uint64_t LogIndex::OldestSegment() const {
  return items_.empty() ? UINT64_MAX : items_.front().segment;
}

Index LogIndex::SegmentEnd(Index index) const {
  const std::optional<Extent> extent = Find(index);
  if (!extent) return index;
  return std::prev(std::ranges::upper_bound(items_, extent->segment, {}, &Item::segment))->last;
}

LogSize LogIndex::TotalAt(Index index) const {
  if (items_.empty()) return {};
  if (index >= items_.back().last) return items_.back().after;
  const Item& item = *std::ranges::lower_bound(items_, index, {}, &Item::last);
  if (index < item.first) return item.before;
  const auto between = [&](uint64_t before, uint64_t after) {
    return before + (after - before) * (index + 1 - item.first) / (item.last + 1 - item.first);
  };
  return {between(item.before.payload, item.after.payload),
          between(item.before.disk, item.after.disk)};
}

LogSize LogIndex::Size(Index after, Index last) const {
  after = std::max(after, base_);
  if (last <= after) return {};
  const LogSize from = TotalAt(after);
  const LogSize to = TotalAt(last);
  return {to.payload - from.payload, to.disk - from.disk};
}

Index LogIndex::Back(Index last, uint64_t bytes, uint64_t LogSize::* measure) const {
  if (bytes == 0) return last;
  if (Size(base_, last).*measure < bytes) return base_;
  const uint64_t total = TotalAt(last).*measure - bytes;
  const Item& item = *std::ranges::upper_bound(
      items_, total, {}, [measure](const Item& one) { return one.after.*measure; });
  const uint64_t entries = (total - item.before.*measure) * (item.last + 1 - item.first) /
                           (item.after.*measure - item.before.*measure);
  return std::max(item.first - 1 + entries, base_);
}

}  // namespace kvorum::disk
