// SPDX-License-Identifier: Apache-2.0
#include "store/tree/packed_tree.h"

#include <xxhash.h>

namespace kvorum::store {

namespace {

// Powers of an odd number modulo 2^64. The hashes of a sequence are multiplied with them, so their
// order matters.
constexpr uint64_t kBase = 0x9E3779B97F4A7C15ULL;
uint64_t Power(uint64_t exponent) {
  uint64_t power = 1;
  for (uint64_t factor = kBase; exponent != 0; exponent >>= 1, factor *= factor) {
    if ((exponent & 1) != 0) power *= factor;
  }
  return power;
}

}  // namespace

size_t PackedTree::size() const {
  if (root_ == nullptr) return 0;
  if (height_ == 0) return root_->count;
  auto* const inner = static_cast<Inner*>(root_);
  size_t elements = 0;
  for (uint32_t i = 0; i < inner->count; ++i) elements += inner->counts()[i];
  return elements;
}

PackedTree::Cursor PackedTree::Begin() const { return At(0); }

PackedTree::Cursor PackedTree::At(size_t rank) const {
  Cursor cursor(*this);
  Node* node = root_;
  if (node == nullptr) return cursor;
  for (size_t level = 0; level < height_; ++level) {
    auto* const inner = static_cast<Inner*>(node);
    const uint64_t* const counts = inner->counts();
    uint32_t index = rank == SIZE_MAX ? inner->count - 1U : 0;
    // The end is behind the last element of the last leaf.
    for (; index + 1U < inner->count && rank >= counts[index]; ++index) rank -= counts[index];
    cursor.path_[level] = {inner, index};
    node = inner->children()[index];
  }
  cursor.Enter(node);
  cursor.Skip(std::min<size_t>(rank, node->count));
  return cursor;
}

size_t PackedTree::RankOf(const Cursor& cursor) const {
  size_t rank = cursor.index_;
  for (size_t level = 0; level < height_; ++level) {
    const Step& step = cursor.path_[level];
    for (uint32_t i = 0; i < step.index; ++i) rank += step.node->counts()[i];
  }
  return rank;
}

std::string_view PackedTree::FirstElement(Node* node, size_t height) {
  for (; height > 0; --height) node = static_cast<Inner*>(node)->children()[0];
  return ElementAt(static_cast<Leaf*>(node)->begin());
}

bool PackedTree::Cursor::AtBegin() const {
  if (index_ > 0) return false;
  for (size_t level = 0; level < height_; ++level) {
    if (path_[level].index > 0) return false;
  }
  return true;
}

size_t PackedTree::Cursor::LeastWithKey(uint64_t key) const {
  if (height_ == 0) return 0;
  Inner& parent = *path_[height_ - 1].node;
  size_t elements = 0;
  for (uint32_t i = 1; i + 1U < parent.count; ++i) {
    if (parent.keys()[i] == key && parent.keys()[i + 1] == key) elements += parent.counts()[i];
  }
  return elements;
}

void PackedTree::Cursor::Skip(size_t index) {
  if (index == leaf_->count) {
    place_ = leaf_->end();
    index_ = leaf_->count;
  }
  for (; index_ < index; ++index_) {
    const std::string_view element = ElementAt(place_);
    place_ = element.data() + element.size();
  }
}

void PackedTree::Cursor::NextLeaf() {
  for (size_t level = height_; level-- > 0;) {
    Step& step = path_[level];
    if (step.index + 1U == step.node->count) continue;
    Node* node = step.node->children()[++step.index];
    // A walk goes on, and the next leaf lies anywhere in memory.
    if (step.index + 1U < step.node->count) Prefetch(step.node->children()[step.index + 1]);
    while (++level < height_) {
      path_[level] = {static_cast<Inner*>(node), 0};
      node = path_[level].node->children()[0];
    }
    Enter(node);
    return;
  }
}

void PackedTree::Cursor::PreviousLeaf() {
  for (size_t level = height_; level-- > 0;) {
    Step& step = path_[level];
    if (step.index == 0) continue;
    Node* node = step.node->children()[--step.index];
    while (++level < height_) {
      auto* const inner = static_cast<Inner*>(node);
      path_[level] = {inner, inner->count - 1U};
      node = inner->children()[inner->count - 1U];
    }
    Enter(node);
    return;
  }
}

void PackedTree::Cursor::Previous() {
  size_t index = index_;
  if (index == 0) {
    PreviousLeaf();
    index = leaf_->count;
  } else {
    Enter(leaf_);
  }
  Skip(index - 1);
}

uint64_t PackedTree::HashOf(std::string_view element) {
  return XXH3_64bits(element.data(), element.size());
}

uint64_t PackedTree::HashOfSequence(Node* node, size_t height) {
  uint64_t hash = 0;
  if (height == 0) {
    const auto* const leaf = static_cast<Leaf*>(node);
    uint64_t power = 1;
    for (const char* place = leaf->begin(); place < leaf->end(); power *= kBase) {
      const std::string_view element = ElementAt(place);
      hash += HashOf(element) * power;
      place = element.data() + element.size();
    }
    return hash;
  }
  auto* const inner = static_cast<Inner*>(node);
  uint64_t before = 0;
  for (uint32_t i = 0; i < inner->count; ++i) {
    uint64_t& known = inner->keys()[i];
    if (known == 0) known = HashOfSequence(inner->children()[i], height - 1);
    hash += known * Power(before);
    before += inner->counts()[i];
  }
  return hash;
}

uint64_t PackedTree::Fingerprint(Key key_of) const {
  if (key_of != kSequence) return sum_;
  return root_ == nullptr ? 0 : HashOfSequence(root_, height_);
}

}  // namespace kvorum::store
