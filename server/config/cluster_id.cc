// SPDX-License-Identifier: Apache-2.0
#include "server/config/cluster_id.h"

#include "base/rng.h"
#include "disk/files.h"
#include "server/config/first_groups.h"

namespace kvorum::server {
namespace {

uint64_t Mix(uint64_t hash, uint64_t value) {
  return Rng(hash * 0x9E3779B97F4A7C15ULL ^ value).Next();
}

}  // namespace

uint64_t ClusterIdOf(const Config& config) {
  if (config.cluster_id != 0) return config.cluster_id;
  if (!config.first_groups.empty()) return FirstRecordsOf(config).begin()->first.value();
  uint64_t hash = 0x6B766F72756D;  // "kvorum"
  for (const NodeAddress& node : config.cluster_nodes) hash = Mix(hash, node.id.value());
  return hash == 0 ? 1 : hash;
}

std::string ClusterNodeName(uint64_t cluster_id, NodeId node) {
  std::string name;
  uint64_t hash = Mix(cluster_id, node.value());
  while (name.size() < 40) {
    name += disk::Hex16(hash);
    hash = Mix(hash, node.value());
  }
  name.resize(40);
  return name;
}

}  // namespace kvorum::server
