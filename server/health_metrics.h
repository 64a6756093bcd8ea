// SPDX-License-Identifier: Apache-2.0
//
// The series that say whether clients are served: problems, shards and their voters, and each limit
// beside its use.
#pragma once

#include <array>
#include <map>
#include <string>

#include "metrics/catalog.h"
#include "server/commands/diagnosis.h"
#include "server/commands/shards.h"

namespace kvorum::server {

class HealthMetrics {
 public:
  // Both must outlive this object.
  HealthMetrics(const Node& node, metrics::Catalog& catalog);

  // Reactor's thread.
  void Publish(const Diagnosis& diagnosis);

 private:
  void AddLimits();
  void PublishLimits();
  void PublishShards();
  void AddShards(const std::vector<Shard>& shards, const metrics::Labels& node_labels);

  const Node& node_;
  metrics::Catalog& catalog_;
  Gauge published_at_;
  Gauge ready_;
  std::array<Gauge, std::size(kProblems)> problems_;
  std::array<Gauge, replica::kLagCauses.size()> lag_us_;
  Gauge blocked_clients_;

  metrics::Labels node_labels_;
  std::map<std::string, Gauge> shards_up_;  // by slots
  Gauge voters_;
  Gauge voters_up_;

  Gauge maxmemory_;
  Gauge maxmemory_hard_;
  Gauge maxmemory_effective_;
  Gauge memory_limit_;
  Gauge reclaimable_;
  Gauge allocated_;
  Gauge evicts_;
  Gauge disk_free_;
  Gauge disk_reserved_;
  Gauge maxclients_;
  Gauge client_bytes_;
  Gauge maxmemory_clients_;
  Gauge script_work_limit_;
};

}  // namespace kvorum::server
