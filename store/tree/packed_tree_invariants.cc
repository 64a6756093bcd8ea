// SPDX-License-Identifier: Apache-2.0
//
// The invariants of every PackedTree. Tests check them after their changes.

#include "base/check.h"
#include "store/tree/packed_tree.h"

namespace kvorum::store {

// The sums that CheckInvariants collects from the first leaf to the last.
struct PackedTree::Invariants {
  Key key_of;
  size_t bytes = 0;
  size_t data_bytes = 0;
  uint64_t sum = 0;
  uint64_t last_key = 0;

  // Returns how many elements are below `node`.
  size_t Check(Node* node, size_t height) {
    KV_CHECK(node->owners > 0 && node->count > 0);
    if (height == 0) return CheckLeaf(*static_cast<Leaf*>(node));
    auto* const inner = static_cast<Inner*>(node);
    KV_CHECK(inner->count <= inner->room() && inner->room() <= kFanout);
    bytes += InnerBytes(inner->size);
    size_t elements = 0;
    for (uint32_t i = 0; i < inner->count; ++i) {
      Node* const child = inner->children()[i];
      const uint64_t key = inner->keys()[i];
      if (key_of != kSequence) {
        KV_CHECK(i == 0 || key >= last_key);
        KV_CHECK(key <= key_of(FirstElement(child, height - 1)));
      } else {
        KV_CHECK(key == 0 || key == HashOfSequence(child, height - 1));
      }
      if (inner->has_beginnings()) {
        const Beginning& kept = inner->beginnings()[i];
        KV_CHECK(kept.size == 0 ||
                 kept.view() == FirstElement(child, height - 1).substr(0, kept.bytes.size()));
      }
      const size_t below = Check(child, height - 1);
      KV_CHECK(below == inner->counts()[i]);
      elements += below;
    }
    return elements;
  }
  size_t CheckLeaf(const Leaf& leaf) {
    bytes += sizeof(Node) + leaf.size;
    data_bytes += leaf.size;
    KV_CHECK(leaf.count == 1 || sizeof(Node) + leaf.size <= kLeafBytes);
    size_t elements = 0;
    for (const char* place = leaf.begin(); place < leaf.end(); ++elements) {
      const std::string_view element = ElementAt(place);
      place = element.data() + element.size();
      if (key_of == kSequence) continue;
      KV_CHECK(key_of(element) >= last_key);
      last_key = key_of(element);
      sum += HashOf(element);
    }
    KV_CHECK(elements == leaf.count);
    return elements;
  }
};

void PackedTree::CheckInvariants(Key key_of) const {
  Invariants invariants{key_of};
  if (root_ != nullptr) KV_CHECK(invariants.Check(root_, height_) == size());
  KV_CHECK(invariants.bytes == bytes_ && invariants.sum == sum_);
  KV_CHECK(invariants.data_bytes == DataBytes());
}

}  // namespace kvorum::store
