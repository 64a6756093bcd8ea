// SPDX-License-Identifier: Apache-2.0
//
// The nodes tell each other how much memory their machines have, how much of it their processes
// need beside the data, and with `maxmemory` which keys their clients have read.
//
// The leader chooses the keys to evict (server/node/capacity/room.h), so it must know the reads on
// followers. Any node may lead next, so all nodes tell all others. A report has room for a few
// thousand reads (store/keyspace/newcomers.h). The counts are estimates, so a lost message does no
// harm.
#pragma once

#include <map>
#include <optional>

#include "server/node/cluster/neighbours.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// Another node's last report of its memory.
struct PeerMemory {
  uint64_t limit = 0;      // 0: not known
  uint64_t overhead = 0;   // see MemoryOverhead
  int64_t own_common = 0;  // MemoryGuard::CommonOverhead when `overhead` came
  Micros overhead_holds_until = 0;
  Micros limit_holds_until = 0;
};

// The node's thread.
class UseExchange {
 public:
  UseExchange(Surroundings& around, const Neighbours& neighbours)
      : around_(around), neighbours_(neighbours) {}

  // Call it once a turn, with the bytes for MemoryOverhead if they are known. A node that has not
  // caught up tells nothing about its memory, because the data may not fit.
  void TellIfDue(bool caught_up, std::optional<uint64_t> overhead);
  void OnKeyUses(NodeId from, const KeyUses& usage);
  void OnOverhead(NodeId from, const MemoryOverhead& overhead, int64_t own_common);

  // Visits the other voters whose limit is known. A silent one counts too, so that it can return
  // after a restart, unless the data has outgrown its limit already.
  template <class Visit>
  void ForEachVoter(Visit visit) const {
    const raft::Configuration& configuration = around_.member().core().configuration();
    for (const auto& [node, memory] : memory_) {
      if (configuration.IsVoter(node) && Counts(memory)) visit(node, memory);
    }
  }

  // The smallest memory of this machine and those of the voters, in bytes. 0: this machine's is
  // unknown.
  [[nodiscard]] uint64_t SmallestMemory() const;

 private:
  [[nodiscard]] bool Counts(const PeerMemory& voter) const;

  Surroundings& around_;
  const Neighbours& neighbours_;
  Micros next_ = 0;
  std::map<NodeId, PeerMemory> memory_;
};

}  // namespace kvorum::server
