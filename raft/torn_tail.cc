// SPDX-License-Identifier: Apache-2.0
#include "raft/torn_tail.h"

#include <algorithm>

#include "raft/limits.h"
#include "raft/quorum.h"

namespace kvorum::raft {

TornTail::TornTail(Micros found_at) : until_(found_at + kTornTailUs) {}

void TornTail::NoteLog(NodeId peer, LogEnd end, Micros now) {
  if (!Matters(now)) return;
  if (std::ranges::find(seen_, peer) == seen_.end()) seen_.push_back(peer);
  best_ = std::max(best_, end);
}

bool TornTail::MaySupport(LogEnd candidate, const Configuration& members, Micros now) const {
  return !Matters(now) || (IsBlocked(members, seen_) && candidate >= best_);
}

}  // namespace kvorum::raft
