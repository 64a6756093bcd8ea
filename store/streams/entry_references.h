// SPDX-License-Identifier: Apache-2.0
//
// KEEPREF, DELREF and ACKED: what a deletion does with entries that consumer groups refer to.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>

#include "store/command/options.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

enum class References : uint8_t {
  kKeep,    // KEEPREF: pending entries stay pending
  kDelete,  // DELREF: they are acknowledged in all groups
  kAcked,   // ACKED: delete only what all groups have read and acknowledged
};

// Whether the current word is the first of these three.
inline bool TakeReferences(const Options& options, std::optional<References>& references) {
  if (references.has_value()) return false;
  if (options.Is("keepref")) references = References::kKeep;
  if (options.Is("delref")) references = References::kDelete;
  if (options.Is("acked")) references = References::kAcked;
  return references.has_value();
}

// Whether a group has yet to read or to acknowledge the entry.
inline bool IsReferenced(const StreamValue& stream, std::span<const StreamValue::Group> groups,
                         StreamId id) {
  return std::ranges::any_of(groups, [&](const StreamValue::Group& group) {
    return group.last_delivered < id || stream.FindPending(group, id).has_value();
  });
}

}  // namespace kvorum::store
