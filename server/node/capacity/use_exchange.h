// SPDX-License-Identifier: Apache-2.0
//
// The nodes tell each other how much memory their machines have, and with `maxmemory` which keys
// their clients have read.
//
// The leader chooses the keys to evict (server/node/capacity/room.h), so it must know the reads on
// followers. Any node may lead next, so all nodes tell all others. A report has room for a few
// thousand reads (store/keyspace/newcomers.h). The counts are estimates, so a lost message does no
// harm.
#pragma once

#include <map>

#include "server/node/cluster/neighbours.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class UseExchange {
 public:
  UseExchange(Surroundings& around, const Neighbours& neighbours)
      : around_(around), neighbours_(neighbours) {}

  // Call it once a turn.
  void TellIfDue();
  void OnKeyUses(NodeId from, const KeyUses& usage);

  // The smallest memory of this machine and those of the voters, in bytes. 0: this machine's is
  // unknown.
  [[nodiscard]] uint64_t SmallestMemory() const;

 private:
  Surroundings& around_;
  const Neighbours& neighbours_;
  Micros next_ = 0;
  std::map<NodeId, uint64_t> memory_;
};

}  // namespace kvorum::server
