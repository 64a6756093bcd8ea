// SPDX-License-Identifier: Apache-2.0
#include "raft/uncertain_tail.h"

#include <algorithm>

namespace kvorum::raft {

void UncertainTail::NoteLog(NodeId peer, LogEnd end, Micros now) {
  if (!Matters(now)) return;
  if (!HasSeen(peer)) seen_.push_back(peer);
  best_ = std::max(best_, end);
}

bool UncertainTail::MaySupport(LogEnd candidate, const Configuration& members, Micros now) const {
  if (!Matters(now)) return true;
  if (candidate < best_) return false;
  return now >= waits_until_ ||
         std::ranges::all_of(members.AllVoters(), [this](NodeId voter) { return HasSeen(voter); });
}

bool UncertainTail::HasSeen(NodeId peer) const { return std::ranges::count(seen_, peer) > 0; }

}  // namespace kvorum::raft
