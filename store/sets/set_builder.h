// SPDX-License-Identifier: Apache-2.0
//
// Fills an empty set without inserting. Shape and order are replicated state, so they are exactly
// those that SetValue::Add would give, member by member.
#pragma once

#include <string_view>
#include <vector>

#include "store/sets/set_value.h"
#include "store/tree/tree_builder.h"

namespace kvorum::store {

// Gives the members the order of a small set to which they were added: integers ascend until
// another member comes. True: that set is an intset.
bool OrderAsAdded(std::vector<std::string_view>& members);

class SetBuilder {
 public:
  // With kByHash, members come in the order of a hashtable. A large result then goes straight into
  // leaves, and needs no memory beside them.
  enum class Arrival : uint8_t { kAny, kByHash };
  SetBuilder(SetValue& set, Arrival arrival)
      : set_(set), arrival_(arrival), hashed_(set.heap(), SetValue::Members::KeyOf) {}

  // No member comes twice. Its bytes stay valid until Finish.
  void Add(std::string_view member);
  // Call it exactly once.
  void Finish();

 private:
  void HashWaiting();

  SetValue& set_;
  Arrival arrival_;
  std::vector<std::string_view> waiting_;  // until the shape is known
  PackedTree::Builder hashed_;
};

}  // namespace kvorum::store
