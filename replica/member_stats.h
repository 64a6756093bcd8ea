// SPDX-License-Identifier: Apache-2.0
//
// The counters of a group member, for the metrics.
#pragma once

#include "base/stats.h"

namespace kvorum::replica {

struct MemberStats {
  Counter proposals_committed;
  Counter proposals_failed;  // lost or in doubt
  Counter pulses_proposed;
  Counter entries_applied;
  Counter reads_by_lease;
  Counter reads_by_quorum;
  Counter reads_by_leader;   // on a follower: at a read point that the leader named
  Counter leases_dropped;    // wall and boot clock disagreed
  Counter handed_over_disk;  // because this leader's disk stalled
  Counter handed_over_full;  // because its disk was full
  Counter handed_over_loop;  // because its turns began late
  Counter handed_over_link;  // because its followers had much faster links
  Counter handed_over_wish;  // because another member has a higher priority
  Counter log_read_bytes;    // payloads read from the disk
  Histogram commit_us;       // proposal to commit, as the turn sees it
  Histogram apply_us;        // one entry
};

}  // namespace kvorum::replica
