// SPDX-License-Identifier: Apache-2.0
#include "store/tree/collection.h"

#include <algorithm>

#include "store/tree/packed_tree.h"

namespace kvorum::store {

bool Collection::IsDraining() {
  return heap().IsDraining(this) ||
         std::ranges::any_of(trees(), [this](const auto* tree) { return heap().IsDraining(tree); });
}

bool Collection::CompactSome(Progress& progress, CompactionBudget& budget) {
  const TreeList all = trees();
  for (; progress.tree < all.size(); progress = {.tree = progress.tree + 1}) {
    if (!all[progress.tree]->CompactSome(heap(), progress.rank, budget)) return false;
  }
  return true;
}

uint64_t SaveTree(const PackedTree& tree, uint64_t from, size_t budget, std::string& out) {
  const size_t end = out.size() + budget;
  for (auto at = tree.At(from); !at.AtEnd();) {
    PutString(out, *at);
    at.Next();
    ++from;
    // At least one element: otherwise the next part would begin at the same place.
    if (out.size() >= end && !at.AtEnd()) return from;
  }
  return Collection::kSaved;
}

}  // namespace kvorum::store
