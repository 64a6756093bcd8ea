// SPDX-License-Identifier: Apache-2.0
//
// The entries that consumers got and have not acknowledged.
#include <algorithm>
#include <tuple>
#include <utility>

#include "base/coding.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

std::string StreamValue::PlaceBytes(const Place& place) {
  std::string bytes;
  PutU32(bytes, place.owner);
  PutVarint(bytes, place.id.ms);
  PutVarint(bytes, place.id.sequence);
  return bytes;
}

StreamValue::Place StreamValue::PlaceOf(std::string_view element) {
  Reader reader(element);
  Place place;
  place.owner = reader.U32();
  place.id.ms = reader.Varint();
  place.id.sequence = reader.Varint();
  return place;
}

// Orders places as far as 64 bits allow. Places beyond that have equal keys.
uint64_t StreamValue::PlaceKey(const Place& place) {
  constexpr unsigned kMsBits = 48;
  constexpr uint64_t kMostMs = (uint64_t{1} << kMsBits) - 1;
  return uint64_t{std::min<uint32_t>(place.owner, UINT16_MAX)} << kMsBits |
         std::min(place.id.ms, kMostMs);
}

PackedTree::Cursor StreamValue::Seek(const PackedTree& tree, const Place& place) {
  return tree.Seek(PendingKey, PlaceKey(place),
                   [&](std::string_view element) { return PlaceOf(element) < place; });
}

size_t StreamValue::CountOf(const PackedTree& tree, uint32_t owner) {
  return tree.RankOf(Seek(tree, {owner + 1, {}})) - tree.RankOf(Seek(tree, {owner, {}}));
}

StreamValue::Pending StreamValue::PendingFrom(std::string_view element) {
  Reader reader(element);
  const uint32_t group = reader.U32();
  Pending pending;
  pending.id.ms = reader.Varint();
  pending.id.sequence = reader.Varint();
  pending.consumer = static_cast<uint32_t>(reader.Varint());
  pending.delivered = static_cast<UnixMs>(reader.Varint());
  pending.deliveries = reader.Varint();
  pending.released = pending.consumer == group;
  return pending;
}

size_t StreamValue::PendingOf(const Group& group) const { return CountOf(pending_, group.number); }

size_t StreamValue::PendingOf(const Consumer& consumer) const {
  return CountOf(owned_, consumer.number);
}

StreamId StreamValue::LastPending(const Group& group) const {
  PackedTree::Cursor at = Seek(pending_, {group.number + 1, {}});
  at.Previous();
  return PlaceOf(*at).id;
}

std::optional<StreamValue::Pending> StreamValue::FindPending(const Group& group,
                                                             StreamId id) const {
  const Place place{group.number, id};
  const PackedTree::Cursor at = Seek(pending_, place);
  if (at.AtEnd() || PlaceOf(*at) != place) return std::nullopt;
  return PendingFrom(*at);
}

std::string StreamValue::PendingBytes(uint32_t group, const Pending& pending) {
  std::string element = PlaceBytes({group, pending.id});
  PutVarint(element, pending.consumer);
  PutVarint(element, static_cast<uint64_t>(pending.delivered));
  PutVarint(element, pending.deliveries);
  return element;
}

void StreamValue::SavePending(const Group& group, const Pending& pending) {
  const std::string element = PendingBytes(group.number, pending);
  const std::optional<Pending> old = FindPending(group, pending.id);
  if (old.has_value()) ForgetIdle(group.number, *old);
  NoteIdle(group.number, pending);
  const PackedTree::Cursor at = Seek(pending_, {group.number, pending.id});
  if (old.has_value()) {
    pending_.Replace(heap(), PendingKey, at, element);
    if (old->consumer == pending.consumer) return;
    owned_.Erase(heap(), PendingKey, Seek(owned_, {old->consumer, pending.id}));
  } else {
    pending_.Insert(heap(), PendingKey, at, element);
  }
  const Place place{pending.consumer, pending.id};
  owned_.Insert(heap(), PendingKey, Seek(owned_, place), PlaceBytes(place));
}

bool StreamValue::RemovePending(const Group& group, StreamId id) {
  const std::optional<Pending> pending = FindPending(group, id);
  if (!pending) return false;
  pending_.Erase(heap(), PendingKey, Seek(pending_, {group.number, id}));
  owned_.Erase(heap(), PendingKey, Seek(owned_, {pending->consumer, id}));
  ForgetIdle(group.number, *pending);
  return true;
}

size_t StreamValue::RemoveOwned(const Group& group, uint32_t owner) {
  const size_t first = owned_.RankOf(Seek(owned_, {owner, {}}));
  const size_t count = CountOf(owned_, owner);
  for (size_t i = 0; i < count; ++i) {
    const PackedTree::Cursor at = Seek(pending_, {group.number, PlaceOf(*owned_.At(first + i)).id});
    ForgetIdle(group.number, PendingFrom(*at));
    pending_.Erase(heap(), PendingKey, at);
  }
  owned_.EraseRange(heap(), PendingKey, first, count);
  return count;
}

// ---- by idle time ------------------------------------------------------------------------------

uint64_t StreamValue::IdleKey(std::string_view element) {
  const UnixMs delivered = std::max<UnixMs>(PendingFrom(element).DeliveredAt(), 0);
  constexpr unsigned kSecondShift = 10;
  return uint64_t{PlaceOf(element).owner} << 32 |
         std::min<uint64_t>(static_cast<uint64_t>(delivered) >> kSecondShift, UINT32_MAX);
}

PackedTree::Cursor StreamValue::SeekIdle(uint32_t group, const Pending& pending) const {
  const auto order = [group](const Pending& one) {
    return std::tuple(one.consumer != group, one.delivered, one.id);
  };
  return idle_.Seek(IdleKey, IdleKey(PendingBytes(group, pending)), [&](std::string_view element) {
    return order(PendingFrom(element)) < order(pending);
  });
}

void StreamValue::NoteIdle(uint32_t group, const Pending& pending) {
  if (keeps_idle_)
    idle_.Insert(heap(), IdleKey, SeekIdle(group, pending), PendingBytes(group, pending));
}

void StreamValue::ForgetIdle(uint32_t group, const Pending& pending) {
  if (!keeps_idle_) return;
  const PackedTree::Cursor at = SeekIdle(group, pending);
  if (!at.AtEnd() && PlaceOf(*at) == Place{group, pending.id}) idle_.Erase(heap(), IdleKey, at);
}

std::vector<StreamValue::Pending> StreamValue::FindIdle(const Group& group, int64_t ms, UnixMs now,
                                                        size_t count) {
  if (!std::exchange(keeps_idle_, true)) {
    for (auto at = pending_.Begin(); !at.AtEnd(); at.Next())
      NoteIdle(PlaceOf(*at).owner, PendingFrom(*at));
  }
  std::vector<Pending> found;
  auto at = SeekIdle(group.number, {.consumer = group.number});
  while (found.size() < count && !at.AtEnd() && PlaceOf(*at).owner == group.number) {
    const Pending pending = PendingFrom(*at);
    if (!pending.IsIdleFor(ms, now)) break;
    const bool there = Find(pending.id).has_value();
    if (there) found.push_back(pending);
    // XADD may yet bring an id above the last one. No search has to pass any other one again.
    if (there || pending.id > last_id_) {
      at.Next();
    } else {
      idle_.Erase(heap(), IdleKey, at);
      at = SeekIdle(group.number, pending);
    }
  }
  return found;
}

int64_t StreamValue::MsUntilIdle(const Group& group, int64_t ms, UnixMs now) const {
  if (!keeps_idle_) return 0;
  for (auto at = SeekIdle(group.number, {.consumer = group.number});
       !at.AtEnd() && PlaceOf(*at).owner == group.number; at.Next()) {
    const Pending first = PendingFrom(*at);
    if (!first.IsIdleFor(ms, now)) return ms - std::max<int64_t>(now - first.delivered, 0);
    if (first.id <= last_id_) return 0;
  }
  return INT64_MAX;
}

bool StreamValue::LoadPending(std::string_view element) {
  Reader reader(element);
  (void)reader.U32();
  for (int i = 0; i < 5; ++i) (void)reader.Varint();
  if (!reader.Done()) return false;
  const Place place = PlaceOf(element);
  if (!pending_.empty() && PlaceOf(Last(pending_)) >= place) return false;
  pending_.Append(heap(), PendingKey, element);
  const Place owned{PendingFrom(element).consumer, place.id};
  const PackedTree::Cursor at = Seek(owned_, owned);
  // All consumers of a stream have different numbers, whatever their groups are.
  if (!at.AtEnd() && PlaceOf(*at) == owned) return false;
  owned_.Insert(heap(), PendingKey, at, PlaceBytes(owned));
  return true;
}

}  // namespace kvorum::store
