// SPDX-License-Identifier: Apache-2.0
//
// The fields of a hash that have a deadline, in two trees:
//
//   by name       length of the name | name | deadline 8 | value     ordered as NameTree::Hash does
//   by deadline   deadline 8 | name                                  ordered by (deadline, name)
//
// An expired field is absent for every command, but stays here until an entry of the log removes
// it: a few at a time, in the order of the second tree. Even if ten million fields expire together,
// no command has to walk through them: their number is the rank of the first field that has not
// expired.
//
// Why these fields have trees of their own: most hashes have no deadlines and pay only for a null
// pointer. And a random choice must find living fields by rank, however many have expired.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/time.h"
#include "store/hashes/hash_field.h"
#include "store/tree/name_tree.h"

namespace kvorum::store {

class ExpiringFields {
 public:
  using ByName = NameTree<HashField::NameOf>;

  ExpiringFields() { by_name_.LoadOrder(true); }

  [[nodiscard]] const ByName& by_name() const { return by_name_; }
  [[nodiscard]] static HashField FieldOf(std::string_view element) {
    HashField field = HashField::Of(element);
    field.deadline = static_cast<UnixMs>(DeadlineOf(field.value));
    field.value.remove_prefix(sizeof(UnixMs));
    return field;
  }

  [[nodiscard]] size_t size() const { return by_name_.size(); }
  [[nodiscard]] size_t CountExpired(UnixMs now) const;
  // Finds expired fields, too.
  [[nodiscard]] std::optional<HashField> Find(std::string_view name) const;
  // The field at this rank in the order of (deadline, name).
  [[nodiscard]] HashField At(size_t rank) const;
  [[nodiscard]] UnixMs first_deadline() const { return ToDeadline(*by_deadline_.Begin()); }

  // The field must have a deadline. It replaces one with the same name.
  void Set(RecordHeap& heap, const HashField& field);
  // False: it was not there.
  bool Remove(RecordHeap& heap, std::string_view name);
  // Adds the next element of a snapshot. False: it does not belong here.
  bool Load(RecordHeap& heap, std::string_view element);

  [[nodiscard]] size_t MemoryBytes() const {
    return sizeof(*this) + by_name_.MemoryBytes() + by_deadline_.MemoryBytes();
  }
  [[nodiscard]] size_t DataBytes() const {
    constexpr size_t kWeight = 72;  // of the object
    return (size() == 0 ? 0 : kWeight) + by_name_.DataBytes() + by_deadline_.DataBytes();
  }
  // The second tree follows from the first, so it need not count.
  [[nodiscard]] uint64_t Fingerprint() const { return by_name_.Fingerprint(); }
  void ShareTo(RecordHeap& heap, ExpiringFields& copy) {
    copy.by_name_ = by_name_.Share(heap);
    copy.by_deadline_ = by_deadline_.Share(heap);
  }
  void Free(RecordHeap& heap) {
    by_name_.Free(heap);
    by_deadline_.Free(heap);
  }
  [[nodiscard]] std::array<PackedTree*, 2> trees() {
    return {by_name_.tree_to_compact(), &by_deadline_};
  }

 private:
  // Reads the deadline of an element of the second tree, or of the bytes behind a name in the
  // first.
  static uint64_t DeadlineOf(std::string_view bytes) {
    uint64_t deadline = 0;
    std::memcpy(&deadline, bytes.data(), sizeof(deadline));
    return deadline;
  }
  static UnixMs ToDeadline(std::string_view bytes) {
    return static_cast<UnixMs>(DeadlineOf(bytes));
  }
  void AddDeadline(RecordHeap& heap, const HashField& field);
  void RemoveDeadline(RecordHeap& heap, const HashField& field);
  [[nodiscard]] PackedTree::Cursor PlaceOf(const HashField& field) const;

  ByName by_name_;
  PackedTree by_deadline_;
};

}  // namespace kvorum::store
