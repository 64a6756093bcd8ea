// SPDX-License-Identifier: Apache-2.0
//
// If a power loss corrupts the last synced writes, they look like writes that were never finished.
// So after a reboot, a member may lack entries that it acknowledged, and its own log cannot judge a
// candidate's. It supports only the best log that it has seen, once it has seen one of every
// majority. Another voter may never return, so this rule ends after a while.
#pragma once

#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "raft/configuration.h"

namespace kvorum::raft {

class UncertainTail {
 public:
  using LogEnd = std::pair<Term, Index>;

  UncertainTail() = default;  // the log is whole
  explicit UncertainTail(Micros until) : until_(until) {}

  // The peer's log is at most as good as one with this end.
  void NoteLog(NodeId peer, LogEnd end, Micros now);
  [[nodiscard]] bool MaySupport(LogEnd candidate, const Configuration& members, Micros now) const;
  [[nodiscard]] bool Matters(Micros now) const { return now < until_; }

 private:
  Micros until_ = 0;
  std::vector<NodeId> seen_;
  LogEnd best_;
};

}  // namespace kvorum::raft
