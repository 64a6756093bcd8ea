// SPDX-License-Identifier: Apache-2.0
//
// If a power loss corrupts the last synced writes, they look like writes that were never finished.
// So after a reboot, a member may lack entries that it acknowledged, and its own log cannot judge a
// candidate's. It waits to see the logs of all other voters, since some may have the same damage,
// and supports only the best. A voter may never return, so the wait is limited. The best log then
// has as long again to win, because its member may have begun to wait later.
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
  UncertainTail(NodeId self, Micros now, Micros wait_us)
      : waits_until_(now + wait_us), until_(waits_until_ + wait_us), seen_{self} {}

  // The peer's log is at most as good as one with this end.
  void NoteLog(NodeId peer, LogEnd end, Micros now);
  [[nodiscard]] bool MaySupport(LogEnd candidate, const Configuration& members, Micros now) const;
  [[nodiscard]] bool Matters(Micros now) const { return now < until_; }

 private:
  [[nodiscard]] bool HasSeen(NodeId peer) const;

  Micros waits_until_ = 0;
  Micros until_ = 0;
  std::vector<NodeId> seen_;
  LogEnd best_;
};

}  // namespace kvorum::raft
