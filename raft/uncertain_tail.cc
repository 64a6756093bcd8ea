// SPDX-License-Identifier: Apache-2.0
#include "raft/uncertain_tail.h"

#include <algorithm>

#include "raft/quorum.h"

namespace kvorum::raft {

void UncertainTail::NoteLog(NodeId peer, LogEnd end, Micros now) {
  if (!Matters(now)) return;
  if (std::ranges::find(seen_, peer) == seen_.end()) seen_.push_back(peer);
  best_ = std::max(best_, end);
}

bool UncertainTail::MaySupport(LogEnd candidate, const Configuration& members, Micros now) const {
  return !Matters(now) || (IsBlocked(members, seen_) && candidate >= best_);
}

}  // namespace kvorum::raft
