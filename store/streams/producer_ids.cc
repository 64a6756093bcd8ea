// SPDX-License-Identifier: Apache-2.0
#include "store/streams/producer_ids.h"

#include <xxhash.h>

#include <algorithm>
#include <tuple>

#include "base/coding.h"
#include "store/tree/collection.h"

namespace kvorum::store {
namespace {

constexpr size_t kExpiredIdsPerWrite = 16;

std::string BytesOf(const ProducerIds::Item& item) {
  std::string bytes;
  PutVarint(bytes, item.entry.ms);
  PutVarint(bytes, item.entry.sequence);
  PutString(bytes, item.producer);
  bytes += item.id;
  return bytes;
}

ProducerIds::Item ProducerItemOf(std::string_view element) {
  Reader reader(element);
  return {{reader.Varint(), reader.Varint()}, reader.String(), reader.Take(reader.remaining())};
}

uint64_t AgeKey(std::string_view element) { return Reader(element).Varint(); }

uint64_t ProducerKey(std::string_view element) {
  const std::string_view producer = ProducerItemOf(element).producer;
  return XXH3_64bits(producer.data(), producer.size());
}

uint64_t ProducerAndIdKey(std::string_view element) {
  const std::string_view id = ProducerItemOf(element).id;
  return XXH3_64bits_withSeed(id.data(), id.size(), ProducerKey(element));
}

constexpr PackedTree::Key kProducerTreeKeys[] = {AgeKey, ProducerAndIdKey, ProducerKey};

}  // namespace

PackedTree::Cursor ProducerIds::Seek(Order order, const Item& item) const {
  const PackedTree::Key key_of = kProducerTreeKeys[order];
  return trees_[order].Seek(key_of, key_of(BytesOf(item)), [&](std::string_view element) {
    const auto [entry, producer, id] = ProducerItemOf(element);
    if (order == kByAge)
      return std::tie(entry, producer, id) < std::tie(item.entry, item.producer, item.id);
    if (order == kByName) return std::tie(producer, id) < std::tie(item.producer, item.id);
    return std::tie(producer, entry, id) < std::tie(item.producer, item.entry, item.id);
  });
}

std::optional<StreamId> ProducerIds::FindEvenExpired(const Item& named) const {
  const PackedTree::Cursor at = Seek(kByName, named);
  if (at.AtEnd()) return std::nullopt;
  const Item found = ProducerItemOf(*at);
  if (found.producer != named.producer || found.id != named.id) return std::nullopt;
  return found.entry;
}

size_t ProducerIds::CountOf(std::string_view producer) const {
  const PackedTree& tree = trees_[kByProducer];
  const Item first{{}, producer, {}};
  const auto behind = tree.Seek(ProducerKey, ProducerKey(BytesOf(first)), [&](auto element) {
    return ProducerItemOf(element).producer <= producer;
  });
  return tree.RankOf(behind) - tree.RankOf(Seek(kByProducer, first));
}

uint64_t ProducerIds::FirstUnexpiredMs(UnixMs now) const {
  return static_cast<uint64_t>(std::max<UnixMs>(now - UnixMs{1000} * limits_.duration_s + 1, 0));
}

std::optional<StreamId> ProducerIds::Find(std::string_view producer, std::string_view id,
                                          UnixMs now) const {
  const std::optional<StreamId> entry = FindEvenExpired({{}, producer, id});
  return entry && entry->ms >= FirstUnexpiredMs(now) ? entry : std::nullopt;
}

size_t ProducerIds::CountUnexpired(UnixMs now) const {
  const PackedTree& tree = trees_[kByAge];
  return tree.size() - tree.RankOf(Seek(kByAge, {{FirstUnexpiredMs(now), 0}, {}, {}}));
}

void ProducerIds::Insert(RecordHeap& heap, const Item& item) {
  if (CountOf(item.producer) == 0) ++producers_;
  const std::string bytes = BytesOf(item);
  for (const Order order : {kByAge, kByName, kByProducer})
    trees_[order].Insert(heap, kProducerTreeKeys[order], Seek(order, item), bytes);
}

void ProducerIds::Remove(RecordHeap& heap, const Item& item) {
  const std::string bytes = BytesOf(item);  // `item` may point into a tree
  const Item copy = ProducerItemOf(bytes);
  for (const Order order : {kByAge, kByName, kByProducer})
    trees_[order].Erase(heap, kProducerTreeKeys[order], Seek(order, copy));
  if (CountOf(copy.producer) == 0) --producers_;
}

void ProducerIds::Add(RecordHeap& heap, const Item& item) {
  if (const std::optional<StreamId> old = FindEvenExpired(item))
    Remove(heap, {*old, item.producer, item.id});
  if (CountOf(item.producer) >= limits_.per_producer)
    Remove(heap, ProducerItemOf(*Seek(kByProducer, {{}, item.producer, {}})));
  Insert(heap, item);
  ++counts_.added;
}

size_t ProducerIds::RemoveSomeExpired(RecordHeap& heap, UnixMs now) {
  size_t removed = 0;
  for (; removed < kExpiredIdsPerWrite && !trees_[kByAge].empty(); ++removed) {
    const Item oldest = ProducerItemOf(*trees_[kByAge].Begin());
    if (oldest.entry.ms >= FirstUnexpiredMs(now)) break;
    Remove(heap, oldest);
  }
  return removed;
}

void ProducerIds::SetLimits(RecordHeap& heap, Limits limits) {
  if (limits != limits_) Free(heap);
  limits_ = limits;
}

size_t ProducerIds::MemoryBytes() const {
  size_t bytes = 0;
  for (const PackedTree& tree : trees_) bytes += tree.MemoryBytes();
  return bytes;
}

std::string ProducerIds::Header() const {
  std::string header;
  PutVarint(header, limits_.duration_s);
  PutVarint(header, limits_.per_producer);
  PutVarint(header, counts_.added);
  PutVarint(header, counts_.duplicates);
  return header;
}

uint64_t ProducerIds::Fingerprint() const {
  if (!in_use()) return 0;
  const std::string header = Header();
  return XXH3_64bits_withSeed(header.data(), header.size(), trees_[kByAge].Fingerprint(AgeKey));
}

uint64_t ProducerIds::Save(uint64_t from, size_t budget, std::string& out) const {
  if (from == 0) PutString(out, Header());
  return SaveTree(trees_[kByAge], from, budget, out);
}

bool ProducerIds::Load(RecordHeap& heap, std::string_view element) {
  if (in_use()) {
    const Item item = ProducerItemOf(element);
    if (item.id.empty() || FindEvenExpired(item)) return false;
    Insert(heap, item);
    return true;
  }
  Reader reader(element);
  const uint64_t duration_s = reader.Varint();
  const uint64_t per_producer = reader.Varint();
  counts_ = {reader.Varint(), reader.Varint()};
  limits_ = {static_cast<uint32_t>(duration_s), static_cast<uint32_t>(per_producer)};
  return reader.Done() && duration_s - 1 < kMostLimits.duration_s &&
         per_producer - 1 < kMostLimits.per_producer;
}

ProducerIds ProducerIds::Share(RecordHeap& heap) {
  ProducerIds copy = *this;
  for (size_t i = 0; i < trees_.size(); ++i) copy.trees_[i] = trees_[i].Share(heap);
  return copy;
}

void ProducerIds::Free(RecordHeap& heap) {
  for (PackedTree& tree : trees_) tree.Free(heap);
  producers_ = 0;
}

}  // namespace kvorum::store
