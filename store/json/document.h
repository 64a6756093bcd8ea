// SPDX-License-Identifier: Apache-2.0
//
// The value of a JSON key. A small document is one packed value in one leaf, and a change rewrites
// it. An array or object that outgrows kMaxPackedBytes is *spread*, and so are its ancestors: it
// gets the document's next number, its parent holds only that number, and each child becomes an
// item.
//
//   items   (0, root) (2, value) (2, value) (5, serial, name, value) ...    by container and place
//   names   (5, name) -> serial; (0, 5) -> depth of container 5             by hash
//
// So a change costs O(log n) for each level above it, and the trees provide sharing, snapshots in
// parts and freeing in slices. A container is never packed again. Its number is higher than its
// parent's, so each prefix of the items is a valid document. `names` follows from the items.
//
// document.cc reads and loads, and document_changes.cc changes.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "store/json/node.h"
#include "store/tree/collection.h"
#include "store/tree/name_tree.h"

namespace kvorum::store::json {

// The way from the root to a value: the Child::place at each level.
using Places = std::span<const uint64_t>;
using PlaceList = absl::InlinedVector<uint64_t, 4>;

// An element of `items`.
struct Item {
  uint64_t container = 0;
  uint64_t serial = 0;  // this and the name are for objects
  std::string_view name{};
  const char* value = nullptr;

  static Item Of(std::string_view element) {
    Item item{.value = element.data()};
    item.container = TakeVarint(item.value);
    if (!IsObjectNumber(item.container)) return item;
    item.serial = TakeVarint(item.value);
    item.name = TakeString(item.value);
    return item;
  }
  // Appends all but the value.
  void PutHead(std::string& out) const;
};

class Document final : public CollectionOf<Document> {
 public:
  static constexpr Type kType{7};

  [[nodiscard]] Node root() const { return Node(Item::Of(*items_.Begin()).value, this); }
  [[nodiscard]] Node At(Places places) const;
  [[nodiscard]] uint64_t text_bytes() const { return text_bytes_; }

  // --- For Node: the children of a spread container.
  // The child with this place, or else the next item.
  [[nodiscard]] PackedTree::Cursor Seek(uint64_t container, uint64_t place) const;
  [[nodiscard]] size_t SizeOf(uint64_t container) const;
  [[nodiscard]] std::optional<uint64_t> PlaceOf(uint64_t container, std::string_view name) const;

  // --- Changes. A `value` is packed, and no view into the document. The caller keeps the document
  // within kMaxDepth and kMaxTextBytes.
  // The bytes that a packed value takes beyond its DataBytes, while and after it is stored. They
  // are replicated behaviour.
  [[nodiscard]] static uint64_t BytesToSpread(Node value);
  // Replaces the root. `extent` is that of the value.
  void Assign(std::string_view value, const Extent& extent);
  void Replace(Places places, std::string_view value);
  // Replaces `removed` elements of an array from `index` on. `values` are any number in a row.
  void Splice(Places array, uint64_t index, uint64_t removed, std::string_view values);
  // The object must not have the name.
  void AddMember(Places object, std::string_view name, std::string_view value);
  // Not for the root.
  void Erase(Places places);

  // --- Collection.
  [[nodiscard]] std::string_view EncodingName() const override { return "raw"; }
  [[nodiscard]] size_t size() const override { return items_.size(); }
  [[nodiscard]] bool empty() const override { return items_.empty(); }
  [[nodiscard]] size_t MemoryBytes() const override {
    return sizeof(*this) + items_.MemoryBytes() +
           (spread_ == nullptr ? 0 : sizeof(SpreadState) + spread_->names.MemoryBytes());
  }
  [[nodiscard]] size_t DataBytes() const override {
    return Extent{text_bytes_, values_}.DataBytes();
  }
  [[nodiscard]] uint64_t Fingerprint() const override {
    return items_.Fingerprint(PackedTree::kSequence) + containers();
  }
  uint64_t Save(uint64_t from, size_t budget, std::string& out) const override;
  bool Load(std::string_view part) override;
  bool FinishLoad() override { return !empty(); }
  bool Extend(std::string_view part, bool /*is_first*/) override {
    return Load(part) && FinishLoad();
  }
  // `copy` may have had other content.
  void ShareTo(Document& copy);
  void FreeTrees();
  [[nodiscard]] TreeList trees() override {
    if (spread_ == nullptr) return {&items_};
    return {&items_, spread_->names.tree_to_compact()};
  }

 private:
  class Spreader;
  struct Spot;

  // An element of `names` is a key with its length, and then a number.
  static std::string_view KeyOfName(std::string_view element) {
    const char* at = element.data();
    return TakeString(at);
  }
  using Names = NameTree<KeyOfName>;
  // Most documents have no spread container, so this is a block of its own.
  struct SpreadState {
    Names names{PackedTree(), /*hashed=*/true};
    uint64_t containers = 0;  // so many numbers were given out
  };
  // Creates the block if the document has none.
  SpreadState& WritableSpread();
  [[nodiscard]] uint64_t containers() const { return spread_ == nullptr ? 0 : spread_->containers; }

  static std::string MemberKey(uint64_t container, std::string_view name);
  static std::string DepthKey(uint64_t container);
  static std::string NameElement(std::string_view key, uint64_t number);
  [[nodiscard]] std::optional<uint64_t> FindName(std::string_view key) const;
  // False: the key is there already.
  bool AddName(std::string_view key, uint64_t number);
  // The key must be there.
  void EraseName(std::string_view key) { spread_->names.Erase(heap(), spread_->names.Find(key)); }

  bool LoadItem(std::string_view element, std::optional<Item>& last);

  [[nodiscard]] Spot Walk(Places places) const;
  // Replaces some bytes of the packed value at `spot`.
  void Rewrite(const Spot& spot, std::string_view old_bytes, std::string_view new_bytes,
               int64_t more_children);
  // Removes children of the container at `places`, and adds others in their place.
  void ReplaceChildren(Places places, uint64_t place, uint64_t removed, std::string_view added);
  void ReplaceItems(Node parent, size_t depth, uint64_t place, uint64_t removed,
                    std::string_view added);
  // Removes items, but not their descendants. Appends the numbers of the spread ones.
  void EraseItems(uint64_t container, uint64_t place, uint64_t count, PlaceList& orphans);
  void EraseContainers(PlaceList orphans);
  void Count(const Extent& extent, int sign);

  PackedTree items_;
  SpreadState* spread_ = nullptr;
  uint32_t text_bytes_ = 0;
  uint32_t values_ = 0;
};

}  // namespace kvorum::store::json
