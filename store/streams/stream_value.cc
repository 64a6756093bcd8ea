// SPDX-License-Identifier: Apache-2.0
//
// The entries of a stream, and how a stream is saved and loaded.
#include "store/streams/stream_value.h"

#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "base/coding.h"

namespace kvorum::store {

namespace {

// A shorter stream saves too little by usual names.
constexpr size_t kUsualFromEntries = 3;
// Share copies the usual names, and must stay cheap.
constexpr size_t kMostUsualBytes = 1024;

uint64_t HashOf(std::string_view full) { return XXH3_64bits(full.data(), full.size()); }

StreamId IdOf(std::string_view element) {
  Reader reader(element);
  return {reader.Varint(), reader.Varint()};
}

}  // namespace

// The full form of an entry: ms, sequence, the number of names and values, then these, each with
// its length. Numbers are varints, so an id takes seven bytes. With the usual names, the number is
// 0 and only values follow.
StreamValue::Entry StreamValue::EntryOf(std::string_view element) const {
  Reader reader(element);
  Entry entry;
  entry.id.ms = reader.Varint();
  entry.id.sequence = reader.Varint();
  entry.field_count = static_cast<size_t>(reader.Varint());
  entry.fields = reader.Take(reader.remaining());
  if (entry.field_count == 0) {
    Reader usual(usual_);
    entry.field_count = static_cast<size_t>(usual.Varint());
    entry.names = usual.Take(usual.remaining());
  }
  return entry;
}

std::string_view StreamValue::FullForm(std::string_view element, std::string& room) const {
  const Entry entry = EntryOf(element);
  if (entry.names.empty()) return element;
  room.clear();
  PutVarint(room, entry.id.ms);
  PutVarint(room, entry.id.sequence);
  PutVarint(room, entry.field_count);
  ForEachField(entry, [&](std::string_view text) { PutString(room, text); });
  return room;
}

void StreamValue::AppendFull(std::string_view full) {
  entries_sum_ += HashOf(full);
  entry_bytes_ += full.size();
  if (entries_.empty()) usual_.clear();
  const Entry entry = EntryOf(full);
  most_entry_bytes_ = std::max(most_entry_bytes_, static_cast<uint32_t>(entry.fields.size()));
  std::string names;
  PutVarint(names, entry.field_count);
  std::string values;
  values.reserve(full.size());
  PutVarint(values, entry.id.ms);
  PutVarint(values, entry.id.sequence);
  PutVarint(values, 0);
  size_t number = 0;
  ForEachField(entry,
               [&](std::string_view text) { PutString(number++ % 2 == 0 ? names : values, text); });
  if (usual_.empty() && names.size() <= kMostUsualBytes && size() >= kUsualFromEntries)
    usual_ = names;
  // A foreign snapshot may have numbers with needless bytes. FullForm would not bring those back.
  const bool exact = names.size() + values.size() == full.size() + 1;
  entries_.Append(heap(), EntryKey, exact && names == usual_ ? values : full);
}

void StreamValue::Uncount(std::string_view element, std::string& room) {
  const std::string_view full = FullForm(element, room);
  entries_sum_ -= HashOf(full);
  entry_bytes_ -= full.size();
}

uint64_t StreamValue::EntryKey(std::string_view element) { return Reader(element).Varint(); }

PackedTree::Cursor StreamValue::SeekEntry(StreamId id) const {
  return entries_.Seek(EntryKey, id.ms,
                       [id](std::string_view element) { return IdOf(element) < id; });
}

// The tree must not be empty.
std::string_view StreamValue::Last(const PackedTree& tree) {
  PackedTree::Cursor at = tree.At(SIZE_MAX);
  at.Previous();
  return *at;
}

StreamId StreamValue::first_id() const {
  return entries_.empty() ? StreamId{} : EntryOf(*entries_.Begin()).id;
}

void StreamValue::Append(StreamId id, const std::vector<std::string_view>& fields) {
  constexpr size_t kUsualEntryBytes = 127;
  std::string element;
  element.reserve(kUsualEntryBytes);
  PutVarint(element, id.ms);
  PutVarint(element, id.sequence);
  PutVarint(element, fields.size());
  for (const std::string_view field : fields) PutString(element, field);
  AppendFull(element);
  last_id_ = id;
  ++entries_added_;
}

std::optional<StreamValue::Entry> StreamValue::Find(StreamId id) const {
  const PackedTree::Cursor at = SeekEntry(id);
  if (at.AtEnd() || EntryOf(*at).id != id) return std::nullopt;
  return EntryOf(*at);
}

bool StreamValue::TrimOne(StreamId id) {
  const PackedTree::Cursor at = SeekEntry(id);
  if (at.AtEnd() || EntryOf(*at).id != id) return false;
  std::string room;
  Uncount(*at, room);
  entries_.Erase(heap(), EntryKey, at);
  return true;
}

bool StreamValue::Delete(StreamId id) {
  if (!TrimOne(id)) return false;
  max_deleted_id_ = std::max(max_deleted_id_, id);
  return true;
}

size_t StreamValue::CountBefore(StreamId id) const { return entries_.RankOf(SeekEntry(id)); }

void StreamValue::Trim(size_t count) {
  std::string room;
  auto at = entries_.Begin();
  for (size_t i = 0; i < count; ++i, at.Next()) Uncount(*at, room);
  entries_.EraseRange(heap(), EntryKey, 0, count);
}

void StreamValue::SetLastId(StreamId last, std::optional<uint64_t> entries_added,
                            std::optional<StreamId> max_deleted) {
  // An id that is gone may come again, and its pending entry must be found then.
  if (last < last_id_ && std::exchange(keeps_idle_, false)) idle_.Free(heap());
  last_id_ = last;
  if (entries_added) entries_added_ = *entries_added;
  if (max_deleted) max_deleted_id_ = *max_deleted;
}

// ---- Collection -------------------------------------------------------------------------------

size_t StreamValue::MemoryBytes() const {
  size_t bytes = sizeof(*this) + usual_.size() + idle_.MemoryBytes() + producer_ids_.MemoryBytes();
  for (const PackedTree* const tree : Trees()) bytes += tree->MemoryBytes();
  return bytes;
}

uint64_t StreamValue::Fingerprint() const {
  std::string numbers;
  for (const StreamId id : {last_id_, max_deleted_id_}) {
    PutU64(numbers, id.ms);
    PutU64(numbers, id.sequence);
  }
  PutU64(numbers, entries_added_);
  PutU32(numbers, last_number_);
  // Each tree has a factor of its own, so an element that moved to another tree would be noticed.
  uint64_t sum = XXH3_64bits(numbers.data(), numbers.size()) + producer_ids_.Fingerprint();
  uint64_t factor = 1;
  for (const PackedTree* const tree : Trees()) {
    sum += (tree == &entries_ ? entries_sum_ : tree->Fingerprint(EntryKey)) * factor;
    factor = factor * 2 + 1;
  }
  return sum;
}

void StreamValue::ShareTo(StreamValue& copy) {
  copy.entries_ = entries_.Share(heap());
  copy.groups_ = groups_.Share(heap());
  copy.consumers_ = consumers_.Share(heap());
  copy.pending_ = pending_.Share(heap());
  copy.owned_ = owned_.Share(heap());
  copy.idle_ = idle_.Share(heap());
  copy.keeps_idle_ = keeps_idle_;
  copy.producer_ids_ = producer_ids_.Share(heap());
  copy.usual_ = usual_;
  copy.most_entry_bytes_ = most_entry_bytes_;
  copy.entries_sum_ = entries_sum_;
  copy.entry_bytes_ = entry_bytes_;
  copy.last_id_ = last_id_;
  copy.max_deleted_id_ = max_deleted_id_;
  copy.entries_added_ = entries_added_;
  copy.last_number_ = last_number_;
}

Collection::TreeList StreamValue::trees() {
  TreeList all{&entries_, &groups_, &consumers_, &pending_, &owned_, &idle_};
  for (PackedTree& tree : producer_ids_.trees_to_compact()) all.push_back(&tree);
  return all;
}

void StreamValue::FreeTrees() {
  for (PackedTree* const tree : {&entries_, &groups_, &consumers_, &pending_, &owned_, &idle_}) {
    tree->Free(heap());
  }
  producer_ids_.Free(heap());
}

namespace {
// A position in a snapshot: the tree in the upper bits, the number of an element below.
constexpr unsigned kTreeShift = 56;
constexpr uint64_t kElementMask = (uint64_t{1} << kTreeShift) - 1;
}  // namespace

// Like SaveTree.
uint64_t StreamValue::SaveEntries(uint64_t from, size_t budget, std::string& out) const {
  std::string room;
  const size_t end = out.size() + budget;
  for (auto at = entries_.At(from); !at.AtEnd();) {
    PutString(out, FullForm(*at, room));
    at.Next();
    ++from;
    // At least one element: otherwise the next part would begin at the same place.
    if (out.size() >= end && !at.AtEnd()) return from;
  }
  return kSaved;
}

// A part is the number of a tree and some of its elements. The first part begins with the stream's
// own numbers.
uint64_t StreamValue::Save(uint64_t from, size_t budget, std::string& out) const {
  if (from == 0) {
    for (const StreamId id : {last_id_, max_deleted_id_}) {
      PutVarint(out, id.ms);
      PutVarint(out, id.sequence);
    }
    PutVarint(out, entries_added_);
    PutVarint(out, last_number_);
  }
  const uint64_t tree = from >> kTreeShift;
  PutU8(out, static_cast<uint8_t>(tree));
  // owned_ is not saved: loading makes it again from the pending entries.
  const uint64_t element = from & kElementMask;
  uint64_t next = 0;
  if (tree == kProducersTree) {
    next = producer_ids_.Save(element, budget, out);
  } else {
    next = tree == 0 ? SaveEntries(element, budget, out)
                     : SaveTree(*Trees()[tree], element, budget, out);
  }
  if (next != kSaved) return tree << kTreeShift | next;
  const uint64_t last = producer_ids_.in_use() ? kProducersTree : kSavedTrees - 1;
  return tree == last ? kSaved : (tree + 1) << kTreeShift;
}

bool StreamValue::Load(std::string_view part) {
  Reader reader(part);
  if (!loading_.has_value()) {
    for (StreamId* const id : {&last_id_, &max_deleted_id_}) {
      id->ms = reader.Varint();
      id->sequence = reader.Varint();
    }
    entries_added_ = reader.Varint();
    last_number_ = static_cast<uint32_t>(reader.Varint());
    loading_ = 0;
  }
  const uint8_t tree = reader.U8();
  if (!reader.ok() || tree > kProducersTree || tree < *loading_ || tree > *loading_ + 1U) {
    return false;
  }
  loading_ = tree;
  return ForEachSaved(reader.Take(reader.remaining()), [&](std::string_view element) {
    switch (tree) {
      case 0:
        return LoadEntry(element);
      case 1:
        return LoadNamed(groups_, element);
      case 2:
        return LoadNamed(consumers_, element);
      case kProducersTree:
        return producer_ids_.Load(heap(), element);
      default:
        return LoadPending(element);
    }
  });
}

bool StreamValue::LoadEntry(std::string_view element) {
  Reader reader(element);
  const StreamId id{reader.Varint(), reader.Varint()};
  const uint64_t count = reader.Varint();
  for (uint64_t i = 0; i < count && reader.ok(); ++i) reader.String();
  if (!reader.Done() || count == 0 || count % 2 != 0 || id > last_id_) return false;
  if (!entries_.empty() && EntryOf(Last(entries_)).id >= id) return false;
  AppendFull(element);
  return true;
}

}  // namespace kvorum::store
