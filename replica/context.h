// SPDX-License-Identifier: Apache-2.0
//
// The things that all parts of a member use. The member owns these things, and no part knows the
// member.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "raft/core.h"
#include "raft/limits.h"
#include "replica/member_stats.h"
#include "replica/options.h"
#include "replica/seams.h"
#include "store/machine.h"

namespace kvorum::replica {

struct Context {
  const Options& options;
  raft::Core& core;
  store::Machine& machine;
  const Seams& seams;
  const Now& now;  // of this turn
  MemberStats& stats;

  // For the event log.
  void Tell(std::string_view name,
            std::vector<std::pair<std::string_view, Event::Value>> details) const {
    seams.clients.Happened({name, core.term(), std::move(details)});
  }
  // The follower has answered within an election timeout.
  [[nodiscard]] bool Hears(const raft::Progress& peer) const {
    return now.boot_us - peer.last_heard() <= core.election_timeout_us();
  }
  // The follower is more than one append behind the commit index.
  [[nodiscard]] bool Lags(const raft::Progress& peer) const {
    if (peer.match() >= core.commit()) return false;
    return peer.match() < core.log().base_index() ||
           seams.disk.stored().Size(peer.match(), core.commit()).payload > raft::kMaxAppendBytes;
  }
};

}  // namespace kvorum::replica
