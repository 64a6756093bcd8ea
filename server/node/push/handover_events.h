// SPDX-License-Identifier: Apache-2.0
//
// Announces a key that expires or is evicted during the handover of its slot once. The source goes
// on removing such keys after it has sent the last piece, but the target still has them. So each
// node of the source holds these events until the outcome is known. If the slots have moved, it
// drops the events behind the last piece.
#pragma once

#include <utility>
#include <vector>

#include "raft/types.h"
#include "server/node/context/peer_message.h"
#include "store/keyspace/group_state.h"
#include "store/migration/commands.h"

namespace kvorum::server {

// The node's thread.
class HandoverEvents {
 public:
  // For a key in a slot that is being handed over.
  void Add(uint16_t slot, Published event) { held_.emplace_back(slot, std::move(event)); }

  // Call it after each entry. Returns the events that are due.
  std::vector<Published> Follow(const store::GroupState& group, const raft::Entry& entry) {
    std::vector<Published> due;
    if (group.HandsOver()) {
      if (entry.type != raft::EntryType::kBatch) return due;
      exported_up_to_ = store::EndOfExportIn(entry.payload.view()).value_or(exported_up_to_);
      return due;
    }
    for (auto& [slot, event] : held_) {
      if (group.own.slots.Has(slot) || event.seen <= exported_up_to_)
        due.push_back(std::move(event));
    }
    held_.clear();
    exported_up_to_ = Index::Max();
    return due;
  }

 private:
  std::vector<std::pair<uint16_t, Published>> held_;
  Index exported_up_to_ = Index::Max();  // a leader of release 0.5.0 does not tell it
};

}  // namespace kvorum::server
