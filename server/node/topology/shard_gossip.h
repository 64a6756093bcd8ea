// SPDX-License-Identifier: Apache-2.0
//
// Tells the nodes of other groups what this node knows: at each change, over each new link, and
// without the records four times a second (a tick). So the traffic between groups does not grow
// with keys or requests. A leader also writes what it hears into its log.
#pragma once

#include <set>
#include <string>

#include "server/node/context/own_entries.h"
#include "server/node/context/surroundings.h"
#include "server/node/topology/host_health.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

// The node's thread.
class ShardGossip {
 public:
  ShardGossip(Surroundings& around, ShardMapCache& map, const HostHealth& health,
              OwnEntries& entries)
      : around_(around), map_(map), health_(health), entries_(entries) {}

  // Call it once a turn, between two batches.
  void NoteInLog();
  // Call it once a turn. True: another node is reached now, or a tick has passed.
  bool Tell(bool stops, bool wants_events);
  // Sends that node the newest token.
  void TellAgain(NodeId id) { Send(id, /*with_records=*/false); }
  // Sends the records to a node that is in none of them. So it learns that it was replaced.
  void TellStranger(NodeId id);
  void OnLinkReset(NodeId peer) {
    if (map_.far_nodes().contains(peer)) untold_.insert(peer);
    greeted_.erase(peer);
  }
  [[nodiscard]] Micros NextTelling() const;
  // A node of another shard is connected, so it may choose this one as its relay host.
  [[nodiscard]] bool HasListeners() const;

  // "users", "functions", "settings", or several of them: that group has had others than this one
  // for some seconds.
  [[nodiscard]] std::string DifferencesOf(Branch branch) const;

 private:
  struct Told {
    uint64_t version = 0;
    Term term;
    NodeId leader;
    bool hosts = false;
    HostReport report;  // without its token
    friend bool operator==(const Told&, const Told&) = default;
  };
  struct Difference {
    std::string what;
    uint32_t seconds = 0;
  };

  void Compare();
  void Send(NodeId id, bool with_records);

  Surroundings& around_;
  ShardMapCache& map_;
  const HostHealth& health_;
  OwnEntries& entries_;
  Told told_;
  std::set<NodeId> untold_;
  std::set<NodeId> greeted_;  // they have had kShardAbility
  Micros tell_at_ = 0;
  uint64_t ticks_ = 0;
  GroupNews::Shared shared_{};
  std::map<Branch, Difference> differences_;
  replica::ProposalId noting_ = 0;
  uint64_t noted_ = 0;  // the log has all records of this version of the map
};

}  // namespace kvorum::server
