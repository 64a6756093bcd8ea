// SPDX-License-Identifier: Apache-2.0
#include "server/config/cluster_id.h"

#include "server/config/first_groups.h"

namespace kvorum::server {

uint64_t ClusterIdOf(const Config& config) {
  if (config.cluster_id != 0) return config.cluster_id;
  if (!config.first_groups.empty()) return FirstRecordsOf(config).begin()->first.value();
  uint64_t hash = 0x6B766F72756D;  // "kvorum"
  for (const NodeAddress& node : config.cluster_nodes) hash = MixIntoId(hash, node.id.value());
  return hash == 0 ? 1 : hash;
}

}  // namespace kvorum::server
