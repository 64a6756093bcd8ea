// SPDX-License-Identifier: Apache-2.0
//
// The value of a stream: its entries in the order of their ids, and its consumer groups. It is all
// in trees. So a snapshot or a copy shares a stream in constant time, even with ten million
// entries and as many pending ones.
//
//   entries     id -> fields
//   groups      name -> its number, the last id delivered, how many entries were read
//   consumers   (group, name) -> its number, when it was last seen and last got something
//   pending     (group, id) -> consumer, when it was delivered, how often
//   owned       (consumer, id): finds a consumer's pending entries without reading the others'
//   idle        (group, when it was delivered, id): finds the entries that XREADGROUP may claim
//
// An entry that XNACK has released has the number of its group in place of a consumer's. The idle
// tree is made when a command first needs it, and is no part of the state.
//
// Groups and consumers have numbers that are never used again within a stream. Replies list them in
// the order of their names, as Redis does.
//
// Most entries of a stream have the same names. The stream keeps these *usual names* once, and such
// entries hold only their values. This is no part of the state: snapshots and the fingerprint have
// every entry in its full form.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "store/streams/producer_ids.h"
#include "store/streams/stream_id.h"
#include "store/tree/collection.h"
#include "store/tree/packed_tree.h"

namespace kvorum::store {

class StreamValue final : public CollectionOf<StreamValue> {
 public:
  static constexpr Type kType = Type::kStream;
  // The views point into the tree.
  struct Entry {
    StreamId id;
    std::string_view fields;  // packed: see ForEachField
    size_t field_count = 0;   // fields and values together
    std::string_view names;   // packed. If not empty, `fields` has only the values
  };
  struct Group {
    std::string name;
    uint32_t number = 0;
    StreamId last_delivered;
    int64_t entries_read = -1;  // -1: not known
  };
  struct Consumer {
    std::string name;
    uint32_t number = 0;
    UnixMs seen = 0;
    UnixMs active = -1;  // -1: it never got an entry
  };
  struct Pending {
    StreamId id;
    uint32_t consumer = 0;
    UnixMs delivered = 0;  // of a released entry: a number that orders the releases
    uint64_t deliveries = 0;
    bool released = false;  // SavePending looks only at `consumer`

    [[nodiscard]] UnixMs DeliveredAt() const { return released ? 0 : delivered; }
    [[nodiscard]] bool IsIdleFor(int64_t ms, UnixMs now) const {
      return released || now - delivered >= ms;
    }
  };

  // ---- entries
  [[nodiscard]] size_t size() const override { return entries_.size(); }
  [[nodiscard]] StreamId last_id() const { return last_id_; }
  [[nodiscard]] StreamId max_deleted_id() const { return max_deleted_id_; }
  [[nodiscard]] uint64_t entries_added() const { return entries_added_; }
  // The same on all nodes, unlike MemoryBytes.
  [[nodiscard]] uint64_t entry_bytes() const { return entry_bytes_; }
  // The id of the first entry; 0-0 if there is none.
  [[nodiscard]] StreamId first_id() const;
  // `id` > last_id(). `fields`: names and values in turn.
  void Append(StreamId id, const std::vector<std::string_view>& fields);
  // Visits entries from `first` to `last` in order (or backwards) until visit(entry) is false.
  template <class Visit>
  void ForEach(StreamId first, StreamId last, bool backwards, const Visit& visit) const;
  // Calls visit(bytes of all names and values, with their lengths) from the first entry on, until
  // it is false. Faster than ForEach.
  template <class Visit>
  void ForEachSize(const Visit& visit) const;
  // ForEachSize gives no larger size. The bound depends on the node, so it may only save work.
  [[nodiscard]] size_t most_entry_bytes() const { return most_entry_bytes_; }
  [[nodiscard]] std::optional<Entry> Find(StreamId id) const;
  bool Delete(StreamId id);
  // Like Delete, but counts as trimming: max_deleted_id stays.
  bool TrimOne(StreamId id);
  // How many entries have a smaller id.
  [[nodiscard]] size_t CountBefore(StreamId id) const;
  // Removes the `count` oldest entries.
  void Trim(size_t count);
  // XSETID.
  void SetLastId(StreamId last, std::optional<uint64_t> entries_added,
                 std::optional<StreamId> max_deleted);

  // ---- groups (stream_groups.cc)
  [[nodiscard]] std::optional<Group> FindGroup(std::string_view name) const;
  [[nodiscard]] std::vector<Group> Groups() const;
  // The share of groups and consumers in DataBytes.
  [[nodiscard]] size_t BytesOfGroups() const {
    return groups_.DataBytes() + consumers_.DataBytes();
  }
  // False: the name is taken.
  bool AddGroup(std::string_view name, StreamId last_delivered, int64_t entries_read);
  // The group must be there.
  void SaveGroup(const Group& group);
  void RemoveGroup(const Group& group);
  // How many entries the group has not been given yet. Nothing: this cannot be computed.
  [[nodiscard]] std::optional<uint64_t> LagOf(const Group& group) const;
  // The logical read counter of a group that has read up to `id`; -1: not known.
  [[nodiscard]] int64_t EntriesReadUpTo(StreamId id) const;
  // Whether an entry behind `id` was deleted.
  [[nodiscard]] bool HasTombstoneFrom(StreamId id) const;

  [[nodiscard]] std::optional<Consumer> FindConsumer(const Group& group,
                                                     std::string_view name) const;
  [[nodiscard]] std::map<uint32_t, std::string> ConsumerNames(const Group& group) const;
  [[nodiscard]] std::vector<Consumer> Consumers(const Group& group) const;
  Consumer AddConsumer(const Group& group, std::string_view name, UnixMs now);
  void SaveConsumer(const Group& group, const Consumer& consumer);
  // Also removes its pending entries. Returns how many.
  size_t RemoveConsumer(const Group& group, const Consumer& consumer);

  // ---- pending entries (stream_pending.cc)
  [[nodiscard]] size_t PendingOf(const Group& group) const;
  [[nodiscard]] size_t PendingOf(const Consumer& consumer) const;
  [[nodiscard]] size_t ReleasedOf(const Group& group) const {
    return CountOf(owned_, group.number);
  }
  // The group must have pending entries.
  [[nodiscard]] StreamId LastPending(const Group& group) const;
  [[nodiscard]] std::optional<Pending> FindPending(const Group& group, StreamId id) const;
  // Adds the entry, or gives it to another consumer.
  void SavePending(const Group& group, const Pending& pending);
  bool RemovePending(const Group& group, StreamId id);
  // Visits pending entries of all consumers, or of one, in order from `first` on, until
  // visit(pending) is false.
  template <class Visit>
  void ForEachPending(const Group& group, StreamId first, const Visit& visit) const;
  template <class Visit>
  void ForEachPending(const Group& group, const Consumer& consumer, StreamId first,
                      const Visit& visit) const;
  // At most `count` pending entries that are still in the stream and idle for so long. Released
  // ones come first, then those that have been idle longest.
  std::vector<Pending> FindIdle(const Group& group, int64_t ms, UnixMs now, size_t count);
  // FindIdle finds nothing for at least so many milliseconds, unless the stream changes.
  [[nodiscard]] int64_t MsUntilIdle(const Group& group, int64_t ms, UnixMs now) const;

  // ---- idempotent ids. Pass heap() to change them.
  [[nodiscard]] const ProducerIds& producer_ids() const { return producer_ids_; }
  [[nodiscard]] ProducerIds& producer_ids() { return producer_ids_; }
  using Collection::heap;

  // ---- Collection.
  [[nodiscard]] std::string_view EncodingName() const override { return "stream"; }
  [[nodiscard]] bool empty() const override { return false; }  // a stream stays without entries
  [[nodiscard]] size_t MemoryBytes() const override;
  [[nodiscard]] size_t DataBytes() const override {
    constexpr size_t kWeight = 200;  // of the object, beyond that of other collections
    return kWeight + entry_bytes_ + BytesOfGroups() + pending_.DataBytes() + owned_.DataBytes() +
           producer_ids_.DataBytes();
  }
  [[nodiscard]] uint64_t Fingerprint() const override;
  uint64_t Save(uint64_t from, size_t budget, std::string& out) const override;
  bool Load(std::string_view part) override;
  bool FinishLoad() override { return loading_ >= kSavedTrees - 1; }
  bool Extend(std::string_view part, bool is_first) override {
    if (!is_first) loading_ = Reader(part).U8();
    return Load(part);
  }
  void ShareTo(StreamValue& copy);
  void FreeTrees();
  [[nodiscard]] TreeList trees() override;

 private:
  static constexpr size_t kTrees = 5;
  static constexpr uint32_t kSavedTrees = 4;     // without owned_
  static constexpr uint32_t kProducersTree = 4;  // saved only if it is in use

  // The common part of pending_ and owned_: a number, then an id.
  struct Place {
    uint32_t owner = 0;
    StreamId id;
    friend auto operator<=>(const Place&, const Place&) = default;
  };
  static std::string_view Last(const PackedTree& tree);
  bool LoadEntry(std::string_view element);
  bool LoadNamed(PackedTree& tree, std::string_view element);
  bool LoadPending(std::string_view element);

  [[nodiscard]] Entry EntryOf(std::string_view element) const;
  // Adds an entry that has its full form.
  void AppendFull(std::string_view full);
  // Takes an element of entries_ out of the sums.
  void Uncount(std::string_view element, std::string& room);
  // The full form of an element. It may be a view into `room`.
  [[nodiscard]] std::string_view FullForm(std::string_view element, std::string& room) const;
  uint64_t SaveEntries(uint64_t from, size_t budget, std::string& out) const;
  static uint64_t EntryKey(std::string_view element);
  static Place PlaceOf(std::string_view element);
  static uint64_t PlaceKey(const Place& place);
  static uint64_t PendingKey(std::string_view element) { return PlaceKey(PlaceOf(element)); }
  static Pending PendingFrom(std::string_view element);
  static std::string PendingBytes(uint32_t group, const Pending& pending);
  static std::string PlaceBytes(const Place& place);
  [[nodiscard]] static PackedTree::Cursor Seek(const PackedTree& tree, const Place& place);
  [[nodiscard]] static size_t CountOf(const PackedTree& tree, uint32_t owner);
  [[nodiscard]] PackedTree::Cursor SeekIdle(uint32_t group, const Pending& pending) const;
  void NoteIdle(uint32_t group, const Pending& pending);
  void ForgetIdle(uint32_t group, const Pending& pending);
  static uint64_t IdleKey(std::string_view element);
  // Removes the pending entries of a consumer, or the released ones of the group.
  size_t RemoveOwned(const Group& group, uint32_t owner);
  [[nodiscard]] PackedTree::Cursor SeekEntry(StreamId id) const;
  // Groups and consumers: an owner's number (0 for groups), a name, and the other data.
  struct Named {
    uint32_t owner = 0;
    std::string_view name;
    std::string_view rest;
  };
  static Named NamedOf(std::string_view element);
  static uint64_t NamedKey(std::string_view element);
  static uint64_t NamedKey(uint32_t owner, std::string_view name);
  [[nodiscard]] static PackedTree::Cursor SeekNamed(const PackedTree& tree, uint32_t owner,
                                                    std::string_view name);
  // Replaces the element with that name, or adds it.
  void SaveNamed(PackedTree& tree, uint32_t owner, std::string_view name, std::string_view rest);
  [[nodiscard]] std::array<const PackedTree*, kTrees> Trees() const {
    return {&entries_, &groups_, &consumers_, &pending_, &owned_};
  }

  PackedTree entries_;
  PackedTree groups_;
  PackedTree consumers_;
  PackedTree pending_;
  PackedTree owned_;
  PackedTree idle_;  // elements as in pending_; may lack those whose entries are gone
  ProducerIds producer_ids_;
  // The usual names: the number of names and values, then the names. Empty: there are none.
  std::string usual_;
  uint64_t entries_sum_ = 0;  // of the hashes of all entries in their full form
  uint64_t entry_bytes_ = 0;  // of all entries in their full form
  StreamId last_id_;
  StreamId max_deleted_id_;
  uint64_t entries_added_ = 0;
  uint32_t last_number_ = 0;         // the last one given to a group or consumer
  std::optional<uint32_t> loading_;  // the tree of the last elements that were loaded
  uint32_t most_entry_bytes_ = 0;
  bool keeps_idle_ = false;
};

// Calls visit(text) for each name and value.
template <class Visit>
void ForEachField(const StreamValue::Entry& entry, const Visit& visit) {
  Reader reader(entry.fields);
  Reader usual(entry.names);
  Reader& names = entry.names.empty() ? reader : usual;
  for (size_t i = 0; i < entry.field_count; i += 2) {
    visit(names.String());
    visit(reader.String());
  }
}

template <class Visit>
void StreamValue::ForEachSize(const Visit& visit) const {
  Reader usual(usual_);
  usual.Varint();
  for (auto at = entries_.Begin(); !at.AtEnd(); at.Next()) {
    const std::string_view element = *at;
    size_t head = 0;
    const auto pass_number = [&] {
      while (static_cast<uint8_t>(element[head]) >= 0x80) ++head;
      ++head;
    };
    pass_number();
    pass_number();
    const size_t names = element[head] == 0 ? usual.remaining() : 0;
    pass_number();
    if (!visit(element.size() - head + names)) return;
  }
}

template <class Visit>
void StreamValue::ForEach(StreamId first, StreamId last, bool backwards, const Visit& visit) const {
  if (first > last) return;
  if (!backwards) {
    for (auto at = SeekEntry(first); !at.AtEnd(); at.Next()) {
      const Entry entry = EntryOf(*at);
      if (entry.id > last || !visit(entry)) return;
    }
    return;
  }
  const std::optional<StreamId> behind = last.Next();
  auto at = behind ? SeekEntry(*behind) : entries_.At(SIZE_MAX);
  while (!entries_.empty() && !at.AtBegin()) {
    at.Previous();
    const Entry entry = EntryOf(*at);
    if (entry.id < first || !visit(entry)) return;
  }
}

template <class Visit>
void StreamValue::ForEachPending(const Group& group, StreamId first, const Visit& visit) const {
  for (auto at = Seek(pending_, {group.number, first}); !at.AtEnd(); at.Next()) {
    if (PlaceOf(*at).owner != group.number || !visit(PendingFrom(*at))) return;
  }
}

template <class Visit>
void StreamValue::ForEachPending(const Group& group, const Consumer& consumer, StreamId first,
                                 const Visit& visit) const {
  for (auto at = Seek(owned_, {consumer.number, first}); !at.AtEnd(); at.Next()) {
    const Place place = PlaceOf(*at);
    if (place.owner != consumer.number) return;
    const std::optional<Pending> pending = FindPending(group, place.id);
    if (pending && !visit(*pending)) return;
  }
}

}  // namespace kvorum::store
