// SPDX-License-Identifier: Apache-2.0
//
// The interface of every value but a string: hashes, lists, sets, sorted sets and streams. Each
// keeps its content in PackedTrees. They give it what would be hard otherwise: a second collection
// with the same content in O(1), a fingerprint in O(1), and memory that is given back in slices.
//
// A collection lives in its keyspace's heap. It belongs to one record, or to the caller of Share.
// Handlers read one through Call::Want and change one through Call::Edit (store/command/call.h).
// Those tell the snapshot, count the memory and remove a collection that has become empty.
//
// A small collection has up to 56 bytes beside its elements: the record's pointer, this object, and
// the header of a leaf. Valkey has a pointer and a header only. A record that pointed at the leaf
// itself would need a second form of each type, without a fingerprint in O(1).
//
// A new type is a class that derives from CollectionOf<itself>, and a row
// (store/command/type_row.h).
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/time.h"
#include "store/tree/compaction_budget.h"
#include "store/tree/record_heap.h"
#include "store/tree/type.h"

namespace kvorum::store {

class PackedTree;

class Collection {
 public:
  Collection() = default;
  Collection(const Collection&) = delete;
  Collection& operator=(const Collection&) = delete;
  virtual ~Collection() = default;

  // The reply of OBJECT ENCODING.
  [[nodiscard]] virtual std::string_view EncodingName() const = 0;
  // How many elements, fields, members or entries. O(1).
  [[nodiscard]] virtual size_t size() const = 0;
  // True: the key is removed at the end of the command.
  [[nodiscard]] virtual bool empty() const = 0;
  // The bytes that Free gives back. O(1).
  [[nodiscard]] virtual size_t MemoryBytes() const = 0;
  // The size that memory limits count. Equal for equal contents, whatever the history. The formula
  // is replicated behaviour (docs/limits.md). O(1).
  [[nodiscard]] virtual size_t DataBytes() const = 0;
  // Equal for equal contents, whatever the history; the result of OBJECT ENCODING counts as
  // content. O(1), or O(what has changed since the last call).
  [[nodiscard]] virtual uint64_t Fingerprint() const = 0;
  // --- Elements with a deadline of their own: the fields of a hash. Each call is O(log n).
  // The earliest deadline, which may have passed.
  [[nodiscard]] virtual std::optional<UnixMs> NextDeadline() const { return std::nullopt; }
  // Whether all elements have expired at `now`: then the key is absent.
  [[nodiscard]] virtual bool ExpiredAt(UnixMs /*now*/) const { return false; }
  // Removes the elements with the earliest deadline, in the order of their names, at most `limit`.
  // Returns how many.
  virtual size_t RemoveFirstExpired(size_t /*limit*/) { return 0; }
  // Appends the names of these elements.
  virtual void ListFirstExpired(size_t /*limit*/, std::vector<std::string_view>& /*names*/) const {}

  // Another collection with the same content, in O(1). The caller gives it to a record or calls
  // Free.
  virtual Collection* Share() = 0;
  // Ends this collection. A large one is freed in slices.
  virtual void Free() = 0;

  // --- Compaction. Each block of a collection that is no node of a tree holds one of its trees.
  using TreeList = absl::InlinedVector<PackedTree*, 9>;
  [[nodiscard]] virtual TreeList trees() = 0;
  // The next element to look at. It stays valid, but not exact, while the content changes.
  struct Progress {
    size_t tree = 0;
    size_t rank = 0;
  };
  // Whether the collection's own blocks must move. Its owner does that with Share and Free.
  [[nodiscard]] bool IsDraining();
  // Moves some of the other blocks out of draining slabs. True: those were the last ones. A type
  // with blocks outside of trees overrides it.
  virtual bool CompactSome(Progress& progress, CompactionBudget& budget);

  // --- Snapshots. Saves the content in parts. Each call appends a part of about `budget` bytes,
  // and returns the `from` of the next call. The first `from` is 0; kSaved means that this was the
  // last part.
  static constexpr uint64_t kSaved = UINT64_MAX;
  virtual uint64_t Save(uint64_t from, size_t budget, std::string& out) const = 0;
  // Loads the parts in their order into an empty collection. Trusts nothing. False: malformed.
  virtual bool Load(std::string_view part) = 0;
  // Call it after the last part. False: something is missing, or the collection is empty and must
  // not be.
  virtual bool FinishLoad() = 0;
  // Like Load, but the collection is a valid value after each part. So it may be saved and loaded
  // between two parts. After false, it may only be freed.
  virtual bool Extend(std::string_view part, bool is_first) = 0;

 protected:
  [[nodiscard]] RecordHeap& heap() const { return RecordHeap::Of(this); }
};

// A collection that no record owns. It must not outlive its heap.
struct FreeCollection {
  void operator()(Collection* collection) const { collection->Free(); }
};
using OwnedCollection = std::unique_ptr<Collection, FreeCollection>;

// The part that all types share. `T` has
//   void ShareTo(T& copy);   gives an empty collection the same content
//   void FreeTrees();        gives back all trees
template <class T>
class CollectionOf : public Collection {
 public:
  static T* New(RecordHeap& heap) {
    static_assert(sizeof(T) <= RecordHeap::kMostSlabBytes, "or its heap cannot be found");
    return new (heap.Allocate(sizeof(T))) T();
  }
  Collection* Share() final {
    T* const copy = New(heap());
    static_cast<T*>(this)->ShareTo(*copy);
    return copy;
  }
  void Free() final {
    RecordHeap& heap = this->heap();
    T* const self = static_cast<T*>(this);
    self->FreeTrees();
    self->~T();
    heap.Free(self, sizeof(T));
  }

 private:
  friend T;
  CollectionOf() = default;
};

// An empty collection. Null for kString and for unknown numbers.
Collection* NewCollection(Type type, RecordHeap& heap);

// Save for a collection with one tree. `from` is the number of an element.
uint64_t SaveTree(const PackedTree& tree, uint64_t from, size_t budget, std::string& out);
// Calls take(element) for each element of a part that SaveTree wrote. False: malformed, or take
// returned false.
template <class Take>
bool ForEachSaved(std::string_view part, const Take& take) {
  Reader reader(part);
  while (reader.ok() && reader.remaining() > 0) {
    const std::string_view element = reader.String();
    if (!reader.ok() || !take(element)) return false;
  }
  return reader.ok();
}

}  // namespace kvorum::store
