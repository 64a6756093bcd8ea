// SPDX-License-Identifier: Apache-2.0
//
// All that changes a PackedTree. A change makes new leaves, and then repairs the path to the root.
#include <bit>
#include <cstring>
#include <new>
#include <vector>

#include "base/check.h"
#include "store/tree/packed_tree.h"

namespace kvorum::store {

namespace {

// A leaf that becomes smaller than kSmallLeafBytes joins a neighbour, if both together have at most
// kJoinedLeafBytes.
constexpr size_t kSmallLeafBytes = PackedTree::kLeafBytes / 4;
constexpr size_t kJoinedLeafBytes = PackedTree::kLeafBytes * 3 / 4;
// The same for inner nodes, in children.
constexpr size_t kSmallInner = PackedTree::kFanout / 4;
constexpr size_t kJoinedInner = PackedTree::kFanout * 3 / 4;
// A smaller tree is freed at once.
constexpr size_t kFreeAtOnceBytes = size_t{16} << 10;
constexpr uint16_t kMaxOwners = UINT16_MAX;

// Inner nodes have room for so many children. These sizes are just below those of the allocators.
constexpr uint32_t kRooms[] = {2, 4, 8, 14, 20, 26, 31, 36, 42, 52, PackedTree::kFanout};

// With its length, which takes a byte for every seven bits.
size_t StoredBytes(std::string_view element) {
  return (std::bit_width(element.size() | 1) + 6) / 7 + element.size();
}

}  // namespace

// The content of new leaves, in pieces: the rest of the old leaf, the new element with its length,
// perhaps a neighbour. Nothing is copied before it is known where the leaves are cut.
struct PackedTree::Parts {
  std::array<std::string_view, 5> parts;
  size_t used = 0;
  size_t bytes = 0;
  size_t count = 0;  // elements
  std::array<char, 10> length{};

  void Add(std::string_view part) {
    if (part.empty()) return;
    parts[used++] = part;
    bytes += part.size();
  }
  void AddElement(std::string_view element) {
    KV_CHECK(element.size() <= kMaxElementBytes);
    size_t digits = 0;
    size_t rest = element.size();
    for (; rest >= 0x80; rest >>= 7) length[digits++] = static_cast<char>(rest | 0x80);
    length[digits++] = static_cast<char>(rest);
    Add({length.data(), digits});
    Add(element);
    ++count;
  }
  void AddLeaf(const Leaf& leaf, bool in_front) {
    count += leaf.count;
    Add({leaf.begin(), leaf.size});
    if (in_front) std::rotate(parts.begin(), parts.begin() + used - 1, parts.begin() + used);
  }
  // The size of the element at `offset`, with its length.
  [[nodiscard]] size_t SizeAt(size_t offset) const {
    size_t i = 0;
    for (; offset >= parts[i].size(); ++i) offset -= parts[i].size();
    const char* const place = parts[i].data() + offset;
    const std::string_view element = ElementAt(place);
    return static_cast<size_t>(element.data() - place) + element.size();
  }
  void Copy(size_t from, size_t to, char* out) const {
    size_t start = 0;
    for (size_t i = 0; i < used && start < to; start += parts[i++].size()) {
      const size_t first = std::max(from, start);
      const size_t last = std::min(to, start + parts[i].size());
      if (first < last) {
        std::memcpy(out + (first - from), parts[i].data() + (first - start), last - first);
      }
    }
  }
};

// The new leaves of a change. They replace one or two old ones.
struct PackedTree::Pieces {
  enum class Side : uint8_t { kMiddle, kFront, kBack };
  // Where a tree that grows at one end is cut, so that the other leaves are full.
  Side side = Side::kMiddle;
  std::array<Child, 6> children{};
  size_t count = 0;

  [[nodiscard]] std::span<const Child> All() const { return {children.data(), count}; }
};

// The children of a node while some of them are replaced.
struct PackedTree::Children {
  std::array<Child, kFanout + kJoinedInner + 6> list;
  size_t count = 0;

  void Add(std::span<const Child> more) {
    std::copy(more.begin(), more.end(), list.begin() + count);
    count += more.size();
  }
  void Take(Inner& node, size_t from, size_t to) {
    for (; from < to; ++from) {
      list[count++] = {node.keys()[from], node.counts()[from], node.children()[from]};
    }
  }
  void Join(Inner& node, bool in_front) {
    Take(node, 0, node.count);
    if (in_front) {
      std::rotate(list.begin(), list.begin() + (count - node.count), list.begin() + count);
    }
  }
  [[nodiscard]] std::span<const Child> From(size_t from, size_t to) const {
    return {list.data() + from, to - from};
  }
};

// ---- nodes --------------------------------------------------------------------------------------

PackedTree::Child PackedTree::MakeInner(RecordHeap& heap, Key key_of,
                                        std::span<const Child> children) {
  const uint32_t room = *std::lower_bound(std::begin(kRooms), std::end(kRooms), children.size());
  const bool beginnings = keeps_beginnings_ != 0 &&
                          std::ranges::adjacent_find(children, {}, &Child::key) != children.end();
  const uint32_t size = room + (beginnings ? kHasBeginnings : 0);
  auto* const node = new (heap.Allocate(InnerBytes(size))) Inner();
  CountBytes(InnerBytes(size));
  node->owners = 1;
  node->count = static_cast<uint16_t>(children.size());
  node->size = size;
  if (beginnings) std::fill_n(node->beginnings(), room, Beginning{});
  uint64_t elements = 0;
  for (size_t i = 0; i < children.size(); ++i) {
    node->keys()[i] = children[i].key;
    node->counts()[i] = children[i].count;
    node->children()[i] = children[i].node;
    elements += children[i].count;
  }
  return {key_of == kSequence ? 0 : children.front().key, elements, node};
}

PackedTree::Leaf* PackedTree::NewLeaf(RecordHeap& heap, size_t bytes, size_t count) {
  auto* const leaf = new (heap.Allocate(sizeof(Node) + bytes)) Leaf();
  CountBytes(sizeof(Node) + bytes);
  leaf->owners = 1;
  leaf->count = static_cast<uint16_t>(count);
  leaf->size = static_cast<uint32_t>(bytes);
  return leaf;
}

void PackedTree::ForgetBeginnings(std::span<const Step> path) {
  for (size_t level = path.size(); level-- > 0;) {
    const Step& step = path[level];
    if (step.node->has_beginnings()) step.node->beginnings()[step.index].size = 0;
    if (step.index > 0) return;
  }
}

void PackedTree::FreeInner(RecordHeap& heap, Inner* node) {
  CountBytes(0 - InnerBytes(node->size));
  heap.Free(node, InnerBytes(node->size));
}

void PackedTree::ReleaseLeaf(RecordHeap& heap, Node* leaf) {
  CountBytes(0 - (sizeof(Node) + leaf->size));
  if (--leaf->owners == 0) heap.Free(leaf, sizeof(Node) + leaf->size);
}

PackedTree::Node* PackedTree::AddOwner(RecordHeap& heap, Node* node, size_t height) {
  if (node->owners == kMaxOwners) return Copy(heap, node, height);
  ++node->owners;
  return node;
}

PackedTree::Node* PackedTree::Copy(RecordHeap& heap, Node* node, size_t height) {
  const size_t bytes = BytesOf(*node, height);
  auto* const copy = static_cast<Node*>(heap.Allocate(bytes));
  std::memcpy(static_cast<void*>(copy), node, bytes);
  copy->owners = 1;
  if (height == 0) return copy;
  Node** const children = static_cast<Inner*>(copy)->children();
  for (uint32_t i = 0; i < copy->count; ++i) {
    children[i] = AddOwner(heap, children[i], height - 1);
  }
  return copy;
}

void PackedTree::OwnPath(RecordHeap& heap, Cursor& path) {
  for (size_t level = 0; level < height_; ++level) {
    Inner*& node = path.path_[level].node;
    if (node->owners == 1) continue;
    --node->owners;
    node = static_cast<Inner*>(Copy(heap, node, height_ - level));
    if (level == 0) {
      root_ = node;
    } else {
      const Step& above = path.path_[level - 1];
      above.node->children()[above.index] = node;
    }
  }
}

// ---- changes ------------------------------------------------------------------------------------

void PackedTree::Append(RecordHeap& heap, Key key_of, std::string_view element) {
  Splice(heap, key_of, At(SIZE_MAX), 0, &element);
}

bool PackedTree::Cursor::IsShared() const {
  const auto shared = [](const Step& step) { return step.node->owners > 1; };
  return leaf_->owners > 1 || std::ranges::any_of(std::span(path_).first(height_), shared);
}

// The first element of the leaf stays, and its highest key does not grow, so no parent changes.
bool PackedTree::MoveInLeaf(Key key_of, const Cursor& at, std::string_view element) {
  const std::string_view old = *at;
  if (at.index_ == 0 || old.size() != element.size() || at.IsShared()) return false;
  const uint64_t key = key_of(element);
  const char* const old_end = old.data() + old.size();
  const bool rises = key > key_of(old);
  const char* greater = rises ? old_end : at.leaf_->begin();
  for (;;) {
    if (greater == at.leaf_->end()) return false;
    const std::string_view other = ElementAt(greater);
    const uint64_t other_key = key_of(other);
    if (other_key == key) return false;
    if (other_key > key) break;
    greater = other.data() + other.size();
  }
  const auto length_bytes = static_cast<size_t>(old.data() - at.place_);
  if (greater == at.leaf_->begin() || length_bytes != 1) return false;
  sum_ += HashOf(element) - HashOf(old);
  char* const place = rises ? std::copy(old_end, greater, const_cast<char*>(at.place_))
                            : const_cast<char*>(greater);
  if (!rises) std::copy_backward(greater, at.place_, const_cast<char*>(old_end));
  place[0] = static_cast<char>(element.size());
  std::ranges::copy(element, place + 1);
  return true;
}

void PackedTree::Replace(RecordHeap& heap, Key key_of, const Cursor& at, std::string_view element) {
  // An element of the same size is overwritten, unless another tree sees it.
  const std::string_view old = *at;
  const auto path = std::span(at.path_).first(height_);
  if (at.IsShared() || old.empty() || old.size() != element.size() ||
      (key_of != kSequence && key_of(old) != key_of(element))) {
    return Splice(heap, key_of, at, 1, &element);
  }
  if (key_of == kSequence) {
    for (const Step& step : path) step.node->keys()[step.index] = 0;
  } else {
    sum_ += HashOf(element) - HashOf(old);
    ForgetBeginnings(path);
  }
  std::memmove(const_cast<char*>(old.data()), element.data(), element.size());
}

void PackedTree::EraseRange(RecordHeap& heap, Key key_of, size_t first, size_t count) {
  while (count > 0) {
    const Cursor at = At(first);
    KV_CHECK(!at.AtEnd());
    const size_t here = std::min<size_t>(count, at.leaf_->count - at.index_);
    Splice(heap, key_of, at, here, nullptr);
    count -= here;
  }
}

uint32_t PackedTree::NeighbourToJoin(const Step& step, size_t bytes) {
  if (bytes == 0 || bytes >= kSmallLeafBytes || step.node->count == 1) return step.index;
  const uint32_t neighbour = step.index == 0 ? 1 : step.index - 1;
  const size_t together = step.node->children()[neighbour]->size + bytes;
  return together <= kJoinedLeafBytes ? neighbour : step.index;
}

bool PackedTree::SpliceOneLeaf(RecordHeap& heap, Key key_of, Cursor& path, const char* behind,
                               size_t removed, const std::string_view* added) {
  constexpr size_t kMostOneByteLength = 0x7F;
  const Leaf& old = *path.leaf_;
  const size_t kept = old.size - static_cast<size_t>(behind - path.place_);
  const size_t bytes = added == nullptr ? kept : kept + 1 + added->size();
  const bool usual =
      added == nullptr ? bytes >= kSmallLeafBytes : added->size() <= kMostOneByteLength;
  if (!usual || sizeof(Node) + bytes > kLeafBytes) return false;
  Leaf* const leaf = NewLeaf(heap, bytes, old.count - removed + (added == nullptr ? 0 : 1));
  char* out = std::copy(old.begin(), path.place_, reinterpret_cast<char*>(leaf + 1));
  if (added != nullptr) {
    *out++ = static_cast<char>(added->size());
    out = std::copy(added->begin(), added->end(), out);
  }
  std::copy(behind, old.end(), out);
  ReleaseLeaf(heap, const_cast<Leaf*>(&old));
  if (height_ == 0) {
    root_ = leaf;
  } else {
    const uint64_t key = key_of == kSequence ? 0 : key_of(ElementAt(leaf->begin()));
    ReplaceChild(key_of, path, height_ - 1, {key, leaf->count, leaf});
  }
  return true;
}

// A large element has a leaf to itself, which need not be copied.
void PackedTree::InsertBesideLeaf(RecordHeap& heap, Key key_of, Cursor& path,
                                  std::string_view element) {
  auto* const leaf = const_cast<Leaf*>(path.leaf_);
  const Step* const step = height_ == 0 ? nullptr : &path.path_[height_ - 1];
  Pieces pieces;
  uint64_t key = key_of == kSequence ? 0 : key_of(ElementAt(leaf->begin()));
  if (key_of == kSequence && step != nullptr) key = step->node->keys()[step->index];
  pieces.children[pieces.count++] = {key, 1, leaf};
  Parts parts;
  parts.AddElement(element);
  Cut(heap, key_of, parts, 0, parts.bytes, 1, pieces);
  if (path.place_ == leaf->begin()) std::swap(pieces.children[0], pieces.children[1]);
  if (step == nullptr) return SetRoot(heap, key_of, pieces.All(), 0);
  ReplaceChildren(heap, key_of, path, height_ - 1, step->index, 1, pieces.All());
}

void PackedTree::Splice(RecordHeap& heap, Key key_of, const Cursor& at, size_t removed,
                        const std::string_view* added) {
  size_t bytes = DataBytes();
  if (added != nullptr) bytes += StoredBytes(*added);
  bytes -= SpliceNodes(heap, key_of, at, removed, added);
  SetDataBytes(bytes);
}

size_t PackedTree::SpliceNodes(RecordHeap& heap, Key key_of, const Cursor& at, size_t removed,
                               const std::string_view* added) {
  if (added != nullptr && key_of != kSequence) sum_ += HashOf(*added);
  if (root_ == nullptr) {
    Parts parts;
    Pieces pieces;
    parts.AddElement(*added);
    Cut(heap, key_of, parts, 0, parts.bytes, parts.count, pieces);
    SetRoot(heap, key_of, pieces.All(), 0);
    return 0;
  }
  Cursor path = at;
  OwnPath(heap, path);
  const Leaf& leaf = *path.leaf_;
  if (leaf.size > kLeafBytes && removed == 0) [[unlikely]] {
    InsertBesideLeaf(heap, key_of, path, *added);
    return 0;
  }
  const char* behind = path.place_;
  for (size_t i = 0; i < removed; ++i) {
    const std::string_view element = ElementAt(behind);
    if (key_of != kSequence) sum_ -= HashOf(element);
    behind = element.data() + element.size();
  }
  const auto removed_bytes = static_cast<size_t>(behind - path.place_);
  if (SpliceOneLeaf(heap, key_of, path, behind, removed, added)) return removed_bytes;

  Parts parts;
  Pieces pieces;
  parts.count = leaf.count - removed;
  parts.Add({leaf.begin(), static_cast<size_t>(path.place_ - leaf.begin())});
  if (added != nullptr) parts.AddElement(*added);
  parts.Add({behind, static_cast<size_t>(leaf.end() - behind)});
  if (removed == 0 && path.AtEnd()) pieces.side = Pieces::Side::kBack;
  if (removed == 0 && path.AtBegin()) pieces.side = Pieces::Side::kFront;

  // `added` and `parts` are views into these leaves until the new ones are made.
  std::array<Node*, 2> old = {const_cast<Leaf*>(&leaf), nullptr};
  uint32_t first = 0;
  if (height_ > 0) {
    const Step& step = path.path_[height_ - 1];
    first = step.index;
    const uint32_t neighbour = added != nullptr ? first : NeighbourToJoin(step, parts.bytes);
    if (neighbour != first) {
      old[1] = step.node->children()[neighbour];
      parts.AddLeaf(*static_cast<Leaf*>(old[1]), neighbour < first);
      first = std::min(first, neighbour);
    }
  }
  if (parts.count > 0) Cut(heap, key_of, parts, 0, parts.bytes, parts.count, pieces);
  ReleaseLeaf(heap, old[0]);
  if (old[1] != nullptr) ReleaseLeaf(heap, old[1]);
  if (height_ == 0) {
    SetRoot(heap, key_of, pieces.All(), 0);
  } else {
    ReplaceChildren(heap, key_of, path, height_ - 1, first, old[1] == nullptr ? 1 : 2,
                    pieces.All());
  }
  return removed_bytes;
}

void PackedTree::Cut(RecordHeap& heap, Key key_of, const Parts& parts, size_t from, size_t to,
                     size_t count, Pieces& pieces) {
  const size_t bytes = to - from;
  if (count == 1 || sizeof(Node) + bytes <= kLeafBytes) {
    Leaf* const leaf = NewLeaf(heap, bytes, count);
    parts.Copy(from, to, reinterpret_cast<char*>(leaf + 1));
    KV_CHECK(pieces.count < pieces.children.size());
    // In a sequence, a single new leaf will soon change again, so its hash is computed later.
    const bool one_of_several = from > 0 || to < parts.bytes;
    uint64_t key = 0;
    if (key_of != kSequence) {
      key = key_of(ElementAt(leaf->begin()));
    } else if (one_of_several) {
      key = HashOfSequence(leaf, 0);
    }
    pieces.children[pieces.count++] = {key, count, leaf};
    return;
  }
  // Keep at least one element on each side.
  size_t middle = from + parts.SizeAt(from);
  size_t left = 1;
  if (pieces.side != Pieces::Side::kFront) {
    const bool at_back = pieces.side == Pieces::Side::kBack;
    while (left + 1 < count && (at_back || 2 * middle < from + to)) {
      middle += parts.SizeAt(middle);
      ++left;
    }
  }
  Cut(heap, key_of, parts, from, middle, left, pieces);
  Cut(heap, key_of, parts, middle, to, count - left, pieces);
}

void PackedTree::SetRoot(RecordHeap& heap, Key key_of, std::span<const Child> nodes,
                         size_t height) {
  height_ = height & 0xF;
  if (nodes.empty()) {
    root_ = nullptr;
    height_ = 0;
  } else if (nodes.size() == 1) {
    root_ = nodes[0].node;
    while (height_ > 0 && root_->count == 1) {
      auto* const inner = static_cast<Inner*>(root_);
      if (inner->owners > 1) break;
      root_ = inner->children()[0];
      --height_;
      FreeInner(heap, inner);
    }
  } else {
    KV_CHECK(height < kMaxHeight);
    root_ = MakeInner(heap, key_of, nodes).node;
    ++height_;
  }
}

// The usual change: only the content of one leaf is new.
void PackedTree::ReplaceChild(Key key_of, Cursor& path, size_t level, const Child& with) {
  ForgetBeginnings(std::span(path.path_).first(level + 1));
  Step step = path.path_[level];
  const uint64_t more = with.count - step.node->counts()[step.index];  // modulo 2^64
  step.node->keys()[step.index] = with.key;
  step.node->counts()[step.index] = with.count;
  step.node->children()[step.index] = with.node;
  while (level-- > 0) {
    step = path.path_[level];
    step.node->counts()[step.index] += more;
    uint64_t& key = step.node->keys()[step.index];
    key = key_of == kSequence ? 0 : std::min(key, with.key);
  }
}

void PackedTree::ReplaceChildren(RecordHeap& heap, Key key_of, Cursor& path, size_t level,
                                 uint32_t first, uint32_t removed, std::span<const Child> with) {
  path.path_[level].index = first;
  if (removed == 1 && with.size() == 1) return ReplaceChild(key_of, path, level, with[0]);
  Children all;
  Inner* const node = path.path_[level].node;
  all.Take(*node, 0, first);
  all.Add(with);
  all.Take(*node, first + removed, node->count);
  const bool grows_at_back = first + removed == node->count;
  FreeInner(heap, node);

  uint32_t above_first = 0;
  uint32_t above_removed = 1;
  if (level > 0) {
    const Step& above = path.path_[level - 1];
    above_first = above.index;
    if (all.count > 0 && all.count < kSmallInner && above.node->count > 1) {
      const uint32_t neighbour = above.index == 0 ? 1 : above.index - 1;
      auto* const joined = static_cast<Inner*>(above.node->children()[neighbour]);
      if (joined->owners == 1 && joined->count + all.count <= kJoinedInner) {
        all.Join(*joined, neighbour < above.index);
        FreeInner(heap, joined);
        above_first = std::min(above_first, neighbour);
        above_removed = 2;
      }
    }
  }
  std::array<Child, 2> made;
  size_t nodes = 0;
  const size_t left = all.count <= kFanout ? all.count : (grows_at_back ? kFanout : all.count / 2);
  if (left > 0) made[nodes++] = MakeInner(heap, key_of, all.From(0, left));
  if (left < all.count) made[nodes++] = MakeInner(heap, key_of, all.From(left, all.count));
  const std::span<const Child> result(made.data(), nodes);
  if (level == 0) return SetRoot(heap, key_of, result, height_);
  ReplaceChildren(heap, key_of, path, level - 1, above_first, above_removed, result);
}

// ---- the tree as a whole ------------------------------------------------------------------------

PackedTree PackedTree::Share(RecordHeap& heap) {
  PackedTree shared = *this;
  if (root_ != nullptr) shared.root_ = AddOwner(heap, root_, height_);
  return shared;
}

void PackedTree::Free(RecordHeap& heap) {
  std::vector<RecordHeap::Waiting>& waiting = heap.waiting();
  const size_t before = waiting.size();
  // A root that waits would make the other owner copy its nodes at the next change.
  if (root_ != nullptr && root_->owners > 1) {
    --root_->owners;
  } else if (root_ != nullptr) {
    waiting.push_back({root_, height_});
  }
  // Nodes are freed from the back. When only those are left that waited before, this tree is freed.
  while (bytes_ <= kFreeAtOnceBytes && waiting.size() > before) FreeSome(heap, 1);
  *this = {};
}

bool PackedTree::FreeSome(RecordHeap& heap, size_t budget) {
  std::vector<RecordHeap::Waiting>& waiting = heap.waiting();
  for (; budget > 0 && !waiting.empty(); --budget) {
    auto* const node = static_cast<Node*>(waiting.back().node);
    const size_t height = waiting.back().height;
    waiting.pop_back();
    if (--node->owners > 0) continue;
    if (height == 0) {
      heap.Free(node, sizeof(Node) + node->size);
      continue;
    }
    auto* const inner = static_cast<Inner*>(node);
    for (uint32_t i = 0; i < inner->count; ++i) {
      waiting.push_back({inner->children()[i], height - 1});
    }
    heap.Free(inner, InnerBytes(inner->size));
  }
  return !waiting.empty();
}

void PackedTree::Relocate(RecordHeap& heap, Node*& link, size_t height, CompactionBudget& budget) {
  const size_t bytes = BytesOf(*link, height);
  budget.Moved(bytes);
  if (link->owners == 1) {
    link = static_cast<Node*>(heap.Resize(link, bytes, bytes));
  } else {
    --link->owners;
    link = Copy(heap, link, height);
  }
}

bool PackedTree::CompactSome(RecordHeap& heap, size_t& rank, CompactionBudget& budget) {
  const auto drains = [&heap](const Node* node) { return heap.IsDraining(node); };
  if (height_ == 0) {
    if (root_ != nullptr && drains(root_)) Relocate(heap, root_, 0, budget);
    return true;
  }
  Cursor cursor = At(rank);
  const std::span<Step> path = std::span(cursor.path_).first(height_);
  const auto leaves = [&] {
    return std::span(path.back().node->children(), path.back().node->count);
  };
  budget.Visited(path.size() + leaves().size() / 4);
  if (std::ranges::any_of(path, drains, &Step::node) || std::ranges::any_of(leaves(), drains)) {
    OwnPath(heap, cursor);
    Node** link = &root_;
    for (size_t level = 0; level < path.size(); ++level) {
      if (drains(*link)) Relocate(heap, *link, height_ - level, budget);
      path[level].node = static_cast<Inner*>(*link);
      link = &path[level].node->children()[path[level].index];
    }
    for (Node*& leaf : leaves()) {
      if (drains(leaf)) Relocate(heap, leaf, 0, budget);
    }
  }
  path.back().index = path.back().node->count;
  cursor.index_ = 0;
  rank = RankOf(cursor);
  return rank == size();
}

}  // namespace kvorum::store
