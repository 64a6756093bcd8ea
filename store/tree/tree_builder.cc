// SPDX-License-Identifier: Apache-2.0
#include "store/tree/tree_builder.h"

#include <algorithm>
#include <new>

#include "base/check.h"

namespace kvorum::store {

void PackedTree::Builder::Add(std::string_view head, std::string_view rest) {
  size_t length = head.size() + rest.size();
  KV_CHECK(length <= kMaxElementBytes);
  size_t bytes = length + 1;
  for (size_t left = length; left >= 0x80; left >>= 7) ++bytes;
  if (open_bytes_ + bytes > open_.size()) Flush();
  const bool alone = bytes > open_.size();
  char* out = alone ? NewLeaf(bytes, 1) : open_.data() + open_bytes_;
  for (; length >= 0x80; length >>= 7) *out++ = static_cast<char>(length | 0x80);
  *out++ = static_cast<char>(length);
  std::copy(rest.begin(), rest.end(), std::copy(head.begin(), head.end(), out));
  if (alone) return SealLeaf();
  open_bytes_ += bytes;
  ++open_count_;
}

char* PackedTree::Builder::NewLeaf(size_t bytes, size_t count) {
  auto* const leaf = new (heap_.Allocate(sizeof(Node) + bytes)) Leaf();
  tree_.CountBytes(sizeof(Node) + bytes);
  leaf->owners = 1;
  leaf->count = static_cast<uint16_t>(count);
  leaf->size = static_cast<uint32_t>(bytes);
  nodes_.push_back({0, count, leaf});
  return reinterpret_cast<char*>(leaf + 1);
}

void PackedTree::Builder::SealLeaf() {
  if (key_of_ == kSequence) return;
  const auto& leaf = *static_cast<const Leaf*>(nodes_.back().node);
  nodes_.back().key = key_of_(ElementAt(leaf.begin()));
  for (const char* place = leaf.begin(); place < leaf.end();) {
    const std::string_view element = ElementAt(place);
    tree_.sum_ += HashOf(element);
    place = element.data() + element.size();
  }
}

void PackedTree::Builder::Flush() {
  if (open_count_ == 0) return;
  std::copy_n(open_.data(), open_bytes_, NewLeaf(open_bytes_, open_count_));
  SealLeaf();
  open_bytes_ = open_count_ = 0;
}

PackedTree PackedTree::Builder::Finish() {
  Flush();
  const size_t data_bytes = tree_.MemoryBytes() - nodes_.size() * sizeof(Node);
  size_t height = 0;
  for (; nodes_.size() > kFanout; ++height) {
    size_t parents = 0;
    for (size_t first = 0; first < nodes_.size(); first += kFanout) {
      const size_t count = std::min(kFanout, nodes_.size() - first);
      nodes_[parents++] = tree_.MakeInner(heap_, key_of_, {&nodes_[first], count});
    }
    nodes_.resize(parents);
  }
  tree_.SetRoot(heap_, key_of_, nodes_, height);
  tree_.SetDataBytes(data_bytes);
  return tree_;
}

}  // namespace kvorum::store
