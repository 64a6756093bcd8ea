// SPDX-License-Identifier: Apache-2.0
//
// Tells the nodes of other groups what this node knows: at each change, over each new link, and
// without the records once a second. So the traffic between groups does not grow with keys or
// requests. A leader also writes what it hears into its log.
#pragma once

#include <set>
#include <string>

#include "server/node/cluster/group_map.h"
#include "server/node/context/own_entries.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class GroupTeller {
 public:
  GroupTeller(Surroundings& around, GroupMap& map, OwnEntries& entries)
      : around_(around), map_(map), entries_(entries) {}

  // Call it once a turn, between two batches.
  void NoteInLog();
  // Call it once a turn. True: another node is reached now, or a second has passed.
  bool Tell(bool stops);
  // Sends the records to a node that is in none of them. So it learns that it was replaced.
  void TellStranger(NodeId id);
  void OnLinkReset(NodeId peer) {
    if (map_.far_nodes().contains(peer)) untold_.insert(peer);
  }
  [[nodiscard]] Micros NextTelling() const;

  // "users", "functions", "settings", or several of them: that group has had others than this one
  // for some seconds.
  [[nodiscard]] std::string DifferencesOf(Branch branch) const;

 private:
  struct Told {
    uint64_t version = 0;
    Term term;
    NodeId leader;
    bool hosts = false;
    friend bool operator==(const Told&, const Told&) = default;
  };
  struct Difference {
    std::string what;
    uint32_t seconds = 0;
  };

  void Compare();

  Surroundings& around_;
  GroupMap& map_;
  OwnEntries& entries_;
  Told told_;
  std::set<NodeId> untold_;
  Micros tell_at_ = 0;
  GroupNews::Shared shared_{};
  std::map<Branch, Difference> differences_;
  replica::ProposalId noting_ = 0;
  uint64_t noted_ = 0;  // the log has all records of this version of the map
};

}  // namespace kvorum::server
