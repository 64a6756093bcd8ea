// SPDX-License-Identifier: Apache-2.0
//
// Chooses the name under which a shard archives. Clusters with the same node ids have the same
// cluster id, and a restored shard keeps its id. So CLUSTER-BRANCH belongs to the first timeline
// that claims it, and any other one writes TIMELINE-BRANCH.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "server/archive/archive_files.h"
#include "store/keyspace/timeline.h"

namespace kvorum::server {

class HistoryName {
 public:
  HistoryName(disk::Files& files, std::string dir, History usual)
      : files_(files), dir_(std::move(dir)), usual_(usual) {}

  // Nothing: the entries must wait until the shard has a timeline.
  Result<std::optional<History>> Choose(const store::Timeline& timeline);
  // The usual history has turned out to be that of another timeline.
  void Leave(const store::Timeline& timeline);
  [[nodiscard]] History usual() const { return usual_; }

 private:
  [[nodiscard]] std::string OwnerFileOf(const store::Timeline& timeline) const;

  disk::Files& files_;
  std::string dir_;
  History usual_;
  bool has_left_ = false;
};

}  // namespace kvorum::server
