// SPDX-License-Identifier: Apache-2.0
//
// Names in Redis Cluster's form, 40 hex digits. Scripts may store one, so they never change.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/rng.h"

namespace kvorum {

inline uint64_t MixIntoId(uint64_t hash, uint64_t value) {
  return Rng(hash * 0x9E3779B97F4A7C15ULL ^ value).Next();
}

// The same on every node. Node 0 stands for the whole cluster.
inline std::string ClusterNodeName(uint64_t cluster_id, NodeId node) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string name;
  uint64_t hash = cluster_id;
  for (size_t i = 0; i < 40; ++i) {
    if (i % 16 == 0) hash = MixIntoId(hash, node.value());
    name += kDigits[(hash >> (60 - 4 * (i % 16))) & 0xF];
  }
  return name;
}

}  // namespace kvorum
