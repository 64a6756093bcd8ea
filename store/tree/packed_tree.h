// SPDX-License-Identifier: Apache-2.0
//
// The data structure behind every collection: a sequence of byte strings ("elements") in a counted
// B+tree (Bayer and McCreight, 1972; the counts are the "order statistics" of Cormen et al.). Its
// leaves are small blocks, packed without gaps.
//
//   tree ---> | inner node: for each child its key, its number of elements, its address |
//                  |                     |
//                  v                     v
//             | leaf: header 8 | length, bytes | length, bytes | ... |    allocated to the byte
//
// A small collection is one leaf. Finding an element by key or by rank, inserting one and removing
// one are O(log n).
//
// Copy on write. Every node counts its owners. Share() returns a second tree with the same content
// in O(1). A later change of either tree copies those nodes on its path that belong to both. So
// neither a snapshot nor COPY walks through a whole collection, and a write during a snapshot pays
// for one path.
//
// There are two kinds of order:
//
// - Sorted by a 64-bit key that a function computes from an element (the hash of a field, a score).
//   The caller compares elements with equal keys. For each child a parent keeps a separating key:
//   not greater than the key of the child's first element, and not less than that of the element
//   before. Where these are equal, the children's first elements are compared. So many equal keys
//   do not make a leaf grow.
// - A sequence, by position alone. The parent's key for a child is then a hash of the child's
//   content.
//
// Why not a hash table for each collection: it needs a second structure for ranks and random picks,
// its order depends on its history, and it cannot be shared (docs/decisions/0011-trees.md).
//
// Half of the time of a search in a large tree is the wait for the leaf. With equal keys, a search
// would also wait for each first element that it compares. So an inner node with equal keys can
// keep the beginnings of these elements (KeepBeginnings). A search fills them in, and a change
// clears them.
//
// A tree does not know its heap. The caller passes the same heap each time, and calls Free before
// the tree is destroyed. One thread uses it.
//
// packed_tree.cc reads a tree, packed_tree_changes.cc changes one, and packed_tree_invariants.cc
// checks one.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/prefetch.h"
#include "store/tree/compaction_budget.h"
#include "store/tree/record_heap.h"

namespace kvorum::store {

class PackedTree {
 public:
  // Computes the key of an element in a sorted tree; kSequence for a tree that is ordered by
  // position. All calls for one tree pass the same.
  using Key = uint64_t (*)(std::string_view element);
  static constexpr Key kSequence = nullptr;

  // The size limit of a leaf with several elements, its header included. It is the largest block
  // that the record heap allocates to the byte.
  static constexpr size_t kLeafBytes = block_sizes::kMostFineBytes;
  // Children of an inner node. It then has 1528 bytes.
  static constexpr size_t kFanout = 63;
  static constexpr size_t kMaxHeight = 12;
  static constexpr size_t kMaxElementBytes = size_t{1} << 31;

  // The place of an element, or the end. Invalid after any change of its tree.
  class Cursor;
  // Makes a tree of elements that come in order (store/tree/tree_builder.h).
  class Builder;

  [[nodiscard]] bool empty() const { return root_ == nullptr; }
  // Asks the processor to fetch the beginning of the root, without waiting.
  void PrefetchRoot() const {
    constexpr size_t kLineBytes = 64;
    constexpr size_t kMostBytes = 4 * kLineBytes;
    for (size_t at = 0; at < std::min<size_t>(bytes_ + kLineBytes - 1, kMostBytes) && !empty();
         at += kLineBytes)
      PrefetchLine(reinterpret_cast<const char*>(root_) + at);
  }
  [[nodiscard]] size_t size() const;
  // The bytes of all nodes, as asked of the heap. A node with two owners counts for both.
  [[nodiscard]] size_t MemoryBytes() const { return bytes_; }
  // The bytes of all elements with their lengths. Unlike MemoryBytes, it depends on the content
  // alone, so it is equal on all replicas. O(1).
  [[nodiscard]] size_t DataBytes() const {
    if (root_ == nullptr) return 0;
    return height_ == 0 ? root_->size : static_cast<const Inner*>(root_)->data_bytes;
  }

  // New inner nodes with equal keys get room for the beginnings of their children. A search uses
  // them if its `before` has the method Suffices(beginning). True means that `before` and the key
  // give the same for all elements with this beginning.
  void KeepBeginnings() { keeps_beginnings_ = 1; }

  // --- Positions.
  [[nodiscard]] Cursor Begin() const;
  // The element number `rank`, or the end.
  [[nodiscard]] Cursor At(size_t rank) const;
  // How many elements come before the cursor.
  [[nodiscard]] size_t RankOf(const Cursor& cursor) const;
  // For a sorted tree: the first element that does not come before the sought one. `key` is the
  // sought element's key. before(element) is called for elements with the same key.
  template <class Before>
  [[nodiscard]] Cursor Seek(Key key_of, uint64_t key, const Before& before) const;
  // For a sorted tree: the element for which is(element) is true, or an end that only AtEnd may be
  // asked about. Faster than Seek.
  template <class Before, class Is>
  [[nodiscard]] Cursor Find(Key key_of, uint64_t key, const Before& before, const Is& is) const;
  // For a sequence that its owner keeps in order: the first element for which before(element) is
  // false.
  template <class Before>
  [[nodiscard]] Cursor SeekInSequence(const Before& before) const;

  // The first element for which is(element) is true, or the end. O(n).
  template <class Is>
  [[nodiscard]] Cursor FindFromFront(const Is& is) const;

  // --- Changes. `element` may be a view into the tree.
  // Inserts before the cursor's element; at the end, behind the last one.
  void Insert(RecordHeap& heap, Key key_of, const Cursor& at, std::string_view element) {
    Splice(heap, key_of, at, 0, &element);
  }
  void Append(RecordHeap& heap, Key key_of, std::string_view element);
  // The new element must belong at the same place as the old one.
  void Replace(RecordHeap& heap, Key key_of, const Cursor& at, std::string_view element);
  // For a sorted tree: replaces the cursor's element by one with another key, without a new leaf.
  // False: nothing was done. True also means that no other element has the new key. Here `element`
  // must be no view into the tree.
  bool MoveInLeaf(Key key_of, const Cursor& at, std::string_view element);
  void Erase(RecordHeap& heap, Key key_of, const Cursor& at) {
    Splice(heap, key_of, at, 1, nullptr);
  }
  // Removes `count` elements from number `first` on, which must be there. Costs O(log n) for each
  // leaf.
  void EraseRange(RecordHeap& heap, Key key_of, size_t first, size_t count);

  // --- The tree as a whole.
  // A second tree with the same content, in O(1).
  [[nodiscard]] PackedTree Share(RecordHeap& heap);
  // Leaves the tree empty. FreeSome frees a large one later, node by node.
  void Free(RecordHeap& heap);
  // Frees about `budget` nodes of trees that were given back. True: there are more.
  static bool FreeSome(RecordHeap& heap, size_t budget);
  // Moves nodes out of draining slabs: those above element number `rank`, and the leaves of its
  // parent. `rank` moves on behind them. True: that was the end of the tree.
  bool CompactSome(RecordHeap& heap, size_t& rank, CompactionBudget& budget);

  // Equal for equal contents, whatever the nodes look like. For a sorted tree it is the sum of the
  // elements' hashes, O(1). For a sequence it is a polynomial of them, and only nodes that have
  // changed since the last call are hashed again.
  [[nodiscard]] uint64_t Fingerprint(Key key_of) const;

  // For tests: ends the process if an invariant is broken. O(n).
  void CheckInvariants(Key key_of) const;

 private:
  // Both kinds of node begin with this.
  struct Node {
    uint16_t owners;  // trees and inner nodes that point here
    uint16_t count;   // elements of a leaf, children of an inner node
    uint32_t size;    // a leaf's bytes behind this header; an inner node's room for children
  };
  static_assert(sizeof(Node) == 8);
  struct Leaf : Node {
    [[nodiscard]] const char* begin() const { return reinterpret_cast<const char*>(this + 1); }
    [[nodiscard]] const char* end() const { return begin() + size; }
  };
  // The first bytes of a child's first element.
  struct Beginning {
    std::array<char, 15> bytes;
    uint8_t size;  // 0: not known

    [[nodiscard]] std::string_view view() const { return {bytes.data(), size}; }
  };
  // A flag in the size of an inner node.
  static constexpr uint32_t kHasBeginnings = 1U << 8;
  // The keys lie together, because a search reads little else.
  struct Inner : Node {
    uint64_t data_bytes;  // of all leaves below it; valid only in a root

    uint64_t* keys() { return reinterpret_cast<uint64_t*>(this + 1); }
    uint64_t* counts() { return keys() + room(); }
    Node** children() { return reinterpret_cast<Node**>(counts() + room()); }
    Beginning* beginnings() { return reinterpret_cast<Beginning*>(children() + room()); }
    [[nodiscard]] uint32_t room() const { return size % kHasBeginnings; }
    [[nodiscard]] bool has_beginnings() const { return size >= kHasBeginnings; }
  };
  struct Child {
    uint64_t key;
    uint64_t count;  // of elements
    Node* node;
  };
  struct Step {
    Inner* node;
    uint32_t index;  // of the child that the path goes to
  };
  struct Parts;  // the content of a new leaf before it is copied together
  struct Pieces;
  struct Children;
  struct Invariants;

  static constexpr size_t InnerBytes(uint32_t size) {
    const size_t each = sizeof(Child) + (size >= kHasBeginnings ? sizeof(Beginning) : 0);
    return sizeof(Inner) + size % kHasBeginnings * each;
  }
  // Asks the processor to fetch a whole leaf, without waiting.
  static void Prefetch(const Node* leaf) {
    constexpr size_t kLineBytes = 64;
    for (size_t at = 0; at < kLeafBytes; at += kLineBytes) {
      PrefetchLine(reinterpret_cast<const char*>(leaf) + at);
    }
  }
  static uint64_t HashOf(std::string_view element);
  static std::string_view ElementAt(const char* place);
  static std::string_view FirstElement(Node* node, size_t height);
  static uint64_t HashOfSequence(Node* node, size_t height);

  // The first element of child number `index`, or a beginning of it that suffices for `before`.
  template <class Before>
  static std::string_view Separator(Inner& node, uint32_t index, size_t height,
                                    const Before& before);
  // The last child on the path may have another first element now.
  static void ForgetBeginnings(std::span<const Step> path);
  // The number of the child of `node` in which the sought element is or belongs. The children have
  // `height` levels below them.
  template <class Before>
  static uint32_t ChildFor(Inner& node, size_t height, Key key_of, uint64_t key,
                           const Before& before);
  // The first element of the leaf in which the sought element is or belongs.
  template <class Before>
  [[nodiscard]] Cursor LeafFor(Key key_of, uint64_t key, const Before& before) const;

  // Removes `removed` elements from the cursor on, all in its leaf, and puts `added` in their
  // place, unless it is null.
  void Splice(RecordHeap& heap, Key key_of, const Cursor& at, size_t removed,
              const std::string_view* added);
  // Splice without SetDataBytes. Returns the bytes of the removed elements.
  size_t SpliceNodes(RecordHeap& heap, Key key_of, const Cursor& at, size_t removed,
                     const std::string_view* added);
  // A root that is shared has the same content for all its owners, so any of them may write this.
  void SetDataBytes(size_t bytes) {
    if (height_ > 0) static_cast<Inner*>(root_)->data_bytes = bytes;
  }
  // The usual Splice: one leaf replaces one leaf. `behind` is the end of the removed elements.
  // False: nothing was done, because leaves may have to be cut or joined.
  bool SpliceOneLeaf(RecordHeap& heap, Key key_of, Cursor& path, const char* behind, size_t removed,
                     const std::string_view* added);
  void InsertBesideLeaf(RecordHeap& heap, Key key_of, Cursor& path, std::string_view element);
  Leaf* NewLeaf(RecordHeap& heap, size_t bytes, size_t count);
  void Cut(RecordHeap& heap, Key key_of, const Parts& parts, size_t from, size_t to, size_t count,
           Pieces& pieces);
  // Replaces `removed` children of the path's node at `level` by `with`.
  void ReplaceChildren(RecordHeap& heap, Key key_of, Cursor& path, size_t level, uint32_t first,
                       uint32_t removed, std::span<const Child> with);
  void ReplaceChild(Key key_of, Cursor& path, size_t level, const Child& with);
  void SetRoot(RecordHeap& heap, Key key_of, std::span<const Child> nodes, size_t height);
  // A leaf with `bytes` left should join this child of the node in `step`. Its own number: no
  // neighbour fits.
  static uint32_t NeighbourToJoin(const Step& step, size_t bytes);
  // Afterwards no other tree owns an inner node of the path.
  void OwnPath(RecordHeap& heap, Cursor& path);

  Child MakeInner(RecordHeap& heap, Key key_of, std::span<const Child> children);
  // Adds an owner to `node`, or returns a copy if the count of owners is full.
  static Node* AddOwner(RecordHeap& heap, Node* node, size_t height);
  static Node* Copy(RecordHeap& heap, Node* node, size_t height);
  static size_t BytesOf(const Node& node, size_t height) {
    return height == 0 ? sizeof(Node) + node.size : InnerBytes(node.size);
  }
  // `link` belongs to this tree alone. Afterwards its node does, too, and lies in another block.
  static void Relocate(RecordHeap& heap, Node*& link, size_t height, CompactionBudget& budget);
  // Takes away one owner. The last one frees the leaf.
  void ReleaseLeaf(RecordHeap& heap, Node* leaf);
  void FreeInner(RecordHeap& heap, Inner* node);
  // Counts modulo 2^43, so a subtraction is the addition of the complement.
  void CountBytes(size_t more) { bytes_ = (bytes_ + more) & ((uint64_t{1} << 43) - 1); }

  Node* root_ = nullptr;  // a Leaf when height_ is 0, otherwise an Inner
  uint64_t sum_ = 0;      // the sum of the hashes of a sorted tree's elements
  // These leave two bytes free. An owner with [[no_unique_address]] keeps its flags there.
  uint64_t bytes_ : 43 = 0;
  uint64_t keeps_beginnings_ : 1 = 0;
  uint64_t height_ : 4 = 0;  // levels of inner nodes
};

class PackedTree::Cursor {
 public:
  // A path is mostly short, so its unused steps are neither cleared nor copied.
  Cursor(const Cursor& other) { *this = other; }
  Cursor& operator=(const Cursor& other) {
    if (this == &other) return *this;
    leaf_ = other.leaf_;
    place_ = other.place_;
    index_ = other.index_;
    height_ = other.height_;
    std::copy_n(other.path_.begin(), height_, path_.begin());
    return *this;
  }

  [[nodiscard]] bool AtEnd() const { return leaf_ == nullptr || index_ == leaf_->count; }
  [[nodiscard]] bool AtBegin() const;
  // In a sorted tree, at least so many elements have this key. Only the leaf's parent is read.
  [[nodiscard]] size_t LeastWithKey(uint64_t key) const;
  // Must not be at the end. Valid until the tree changes.
  [[nodiscard]] std::string_view operator*() const { return ElementAt(place_); }
  void Next() {
    const std::string_view element = ElementAt(place_);
    place_ = element.data() + element.size();
    if (++index_ == leaf_->count) NextLeaf();
  }
  // Must not be at the first element.
  void Previous();

 private:
  friend class PackedTree;

  explicit Cursor(const PackedTree& tree) : height_(tree.height_) {}
  void Enter(const Node* leaf) {
    leaf_ = static_cast<const Leaf*>(leaf);
    place_ = leaf_->begin();
    index_ = 0;
  }
  // Moves on while before(element) is true, at most to the first element of the next leaf. True:
  // `before` has stopped the cursor.
  template <class Before>
  [[gnu::always_inline]] bool PassInLeaf(const Before& before) {
    if (leaf_ == nullptr) return false;
    // Local copies stay in registers.
    const char* place = place_;
    uint32_t index = index_;
    for (const uint32_t count = leaf_->count; index < count; ++index) {
      const std::string_view element = ElementAt(place);
      if (!before(element)) break;
      place = element.data() + element.size();
    }
    place_ = place;
    index_ = index;
    if (index < leaf_->count) return true;
    NextLeaf();
    return false;
  }
  // Whether another tree sees the leaf.
  [[nodiscard]] bool IsShared() const;
  void NextLeaf();
  void PreviousLeaf();
  // Moves to element number `index` of the leaf.
  void Skip(size_t index);

  const Leaf* leaf_ = nullptr;
  const char* place_ = nullptr;  // where the element's length stands
  uint32_t index_ = 0;           // of the element in the leaf
  uint32_t height_;
  std::array<Step, kMaxHeight> path_;
};

inline std::string_view PackedTree::ElementAt(const char* place) {
  size_t length = static_cast<uint8_t>(*place++);
  if (length < 0x80) return {place, length};
  length &= 0x7F;
  for (unsigned shift = 7;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*place++);
    length |= size_t{byte & 0x7FU} << shift;
    if (byte < 0x80) return {place, length};
  }
}

template <class Before>
std::string_view PackedTree::Separator(Inner& node, uint32_t index, size_t height,
                                       const Before& before) {
  if constexpr (requires { before.Suffices(std::string_view()); }) {
    if (node.has_beginnings()) {
      Beginning& kept = node.beginnings()[index];
      if (kept.size == 0) {
        const std::string_view first = FirstElement(node.children()[index], height);
        kept.size = static_cast<uint8_t>(first.copy(kept.bytes.data(), kept.bytes.size()));
      }
      if (kept.size < kept.bytes.size() || before.Suffices(kept.view())) return kept.view();
    }
  }
  return FirstElement(node.children()[index], height);
}

template <class Before>
uint32_t PackedTree::ChildFor(Inner& node, size_t height, Key key_of, uint64_t key,
                              const Before& before) {
  const uint64_t* const keys = node.keys();
  // Counts the smaller keys, first one in each cache line. So no load waits for another one.
  constexpr uint32_t kKeysInLine = 8;
  uint32_t line = 0;
  for (uint32_t i = kKeysInLine; i < node.count; i += kKeysInLine)
    line += keys[i] < key ? kKeysInLine : 0;
  PrefetchLine(static_cast<const void*>(node.children() + line));
  uint32_t first = line + 1;
  const uint32_t line_end = std::min<uint32_t>(line + kKeysInLine, node.count);
  for (uint32_t i = line + 1; i < line_end; ++i) first += keys[i] < key ? 1 : 0;
  if (first == node.count || keys[first] != key) return first - 1;
  auto end = static_cast<uint32_t>(std::upper_bound(keys + first, keys + node.count, key) - keys);
  while (first < end) {
    const uint32_t middle = (first + end) / 2;
    // One of these two is compared next.
    PrefetchLine(node.children()[(first + middle) / 2]);
    PrefetchLine(node.children()[(middle + end) / 2]);
    const std::string_view element = Separator(node, middle, height, before);
    if (key_of(element) == key && before(element)) {
      first = middle + 1;
    } else {
      end = middle;
    }
  }
  return first - 1;
}

template <class Before>
PackedTree::Cursor PackedTree::LeafFor(Key key_of, uint64_t key, const Before& before) const {
  Cursor cursor(*this);
  Node* node = root_;
  for (size_t level = 0; level < height_; ++level) {
    auto* const inner = static_cast<Inner*>(node);
    const uint32_t index = ChildFor(*inner, height_ - level - 1, key_of, key, before);
    cursor.path_[level] = {inner, index};
    node = inner->children()[index];
  }
  if (height_ > 1) Prefetch(node);
  if (node != nullptr) cursor.Enter(node);
  return cursor;
}

// Inlined, so that key_of is not called through a pointer for each element.
template <class Before>
[[gnu::always_inline]] inline PackedTree::Cursor PackedTree::Seek(Key key_of, uint64_t key,
                                                                  const Before& before) const {
  Cursor cursor = LeafFor(key_of, key, before);
  cursor.PassInLeaf([&](std::string_view element) {
    const uint64_t its_key = key_of(element);
    return its_key < key || (its_key == key && before(element));
  });
  return cursor;
}

template <class Before, class Is>
PackedTree::Cursor PackedTree::Find(Key key_of, uint64_t key, const Before& before,
                                    const Is& is) const {
  // Inherits Suffices, if `before` has it.
  struct NotBehind : Before {
    const Is& is_sought;
    bool operator()(std::string_view element) const {
      return Before::operator()(element) || is_sought(element);
    }
  };
  Cursor cursor = LeafFor(key_of, key, NotBehind{before, is});
  if (cursor.leaf_ == nullptr) return cursor;
  for (; cursor.index_ < cursor.leaf_->count; ++cursor.index_) {
    const std::string_view element = *cursor;
    if (is(element)) return cursor;
    cursor.place_ = element.data() + element.size();
  }
  cursor.leaf_ = nullptr;
  return cursor;
}

template <class Before>
PackedTree::Cursor PackedTree::SeekInSequence(const Before& before) const {
  Cursor cursor(*this);
  Node* node = root_;
  for (size_t level = 0; level < height_; ++level) {
    auto* const inner = static_cast<Inner*>(node);
    Node** const children = inner->children();
    Node** const behind = std::partition_point(
        children + 1, children + inner->count,
        [&](Node* child) { return before(FirstElement(child, height_ - level - 1)); });
    cursor.path_[level] = {inner, static_cast<uint32_t>(behind - children - 1)};
    node = behind[-1];
  }
  if (node != nullptr) cursor.Enter(node);
  cursor.PassInLeaf(before);
  return cursor;
}

template <class Is>
PackedTree::Cursor PackedTree::FindFromFront(const Is& is) const {
  Cursor cursor = Begin();
  while (!cursor.AtEnd()) {
    if (cursor.PassInLeaf([&](std::string_view element) { return !is(element); })) break;
  }
  return cursor;
}

// Like ==. Names in one collection often begin alike, so the last byte saves most calls of memcmp.
inline bool SameName(std::string_view a, std::string_view b) {
  return a.size() == b.size() && (a.empty() || (a.back() == b.back() && a == b));
}

}  // namespace kvorum::store
