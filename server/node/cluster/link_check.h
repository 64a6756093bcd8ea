// SPDX-License-Identifier: Apache-2.0
//
// Whether this leader's own link slows the shard down. To a leader, that looks like slow links or
// disks at all followers. So when commits stay slow, it sends a probe:
//
//   leader --(behind the queued entries)--> follower --(with padding)--> another follower
//
// The first leg tells whether entries wait for the link. The second tells how fast the followers'
// links are. If they are much faster twice in a row, the leader hands over.
#pragma once

#include <cstdint>
#include <optional>

#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class LinkCheck {
 public:
  explicit LinkCheck(Surroundings& around) : around_(around) {}

  // Call it once a turn.
  void Tend();
  void OnProbe(NodeId from, const LinkProbe& probe);

 private:
  struct Probe {
    Micros sent_at;  // also its id
    NodeId first;
    size_t queued_bytes;  // in front of it, at most
    Micros first_at = 0;
    Micros second_at = 0;
  };

  void Send();
  void Judge(const Probe& probe);

  Surroundings& around_;
  std::optional<Probe> probe_;
  Index proposed_;      // at the last look
  Index probed_match_;  // of the first follower, at the last probe
  Micros look_at_ = 0;
  int slow_looks_ = 0;
  Micros suspected_until_ = 0;
};

}  // namespace kvorum::server
