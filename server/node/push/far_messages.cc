// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/far_messages.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {

void FarMessages::FollowLeadership() {
  constexpr size_t kMostTerms = 8;
  const raft::Core& core = around_.member().core();
  if (!core.IsLeader() || (!led_.empty() && led_.back() == core.term())) return;
  led_.push_back(core.term());
  if (led_.size() > kMostTerms) led_.pop_front();
}

bool FarMessages::HasProposed(Index index) const {
  return std::ranges::count(led_, around_.member().core().log().TermAt(index)) > 0;
}

// At most once: if a node's link is full, it misses messages, like a slow client.
void FarMessages::Send(NodeId to, const Published& message) {
  PeerWire& wire = around_.wire();
  if (wire.IsConnected(to) && wire.QueuedBytes(to) < kPublishedBytes) wire.SendToPeer(to, message);
}

// The map follows the entries only at the end of a turn, so the applied state has the last word.
void FarMessages::SendMessage(const Published& message) {
  const store::GroupState& state = around_.machine().group();
  if (!state.InUse() || !HasProposed(message.seen)) return;
  FollowSplit();
  std::set<NodeId> nodes;
  for (const auto& [id, far] : groups_.far_nodes()) nodes.insert(id);
  for (const auto& [branch, record] : state.others) {
    if (groups_.records().contains(branch)) continue;
    for (const auto& [id, address] : record.members) nodes.insert(id);
  }
  for (const NodeId id : nodes) {
    if (!state.own.members.contains(id)) Send(id, message);
  }
  if (!state.child || withheld_bytes_ >= kPublishedBytes) return;
  founders_.clear();
  for (const auto& [id, address] : state.child->members) founders_.push_back(id);
  withheld_.push_back(message);
  withheld_bytes_ += sizeof(message) + message.channel.size() + message.text.size();
}

void FarMessages::FollowSplit() {
  const store::GroupState& state = around_.machine().group();
  if (withheld_.empty() || state.child) return;
  withheld_bytes_ = 0;
  for (const Published& message : std::exchange(withheld_, {})) {
    for (const NodeId id : founders_) {
      if (!state.own.members.contains(id)) Send(id, message);
    }
  }
}

void FarMessages::SendEvent(const Published& event) {
  if (has_listeners() && HasProposed(event.seen)) SendToListeners(event);
}

void FarMessages::SendToListeners(Published event) {
  event.far_event = true;
  for (const NodeId id : groups_.event_listeners()) Send(id, event);
}

}  // namespace kvorum::server
