// SPDX-License-Identifier: Apache-2.0
//
// The masters of a Redis Cluster, and how far an import has followed each of them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/slots.h"
#include "base/status.h"

namespace kvorum::server {

struct RedisMaster {
  std::string address;  // host:port
  SlotSet slots;        // with any number of ranges

  // A hash of the slots. It stays in a failover, and changes in a resharding.
  [[nodiscard]] uint32_t Name() const;
};

struct RedisCluster {
  std::vector<RedisMaster> masters;  // by their first slots
  std::vector<std::string> nodes;    // the addresses of masters and replicas

  // From the reply of `host` to CLUSTER SLOTS. All slots must have a master.
  static Result<RedisCluster> Parse(std::string_view reply, const std::string& host);
};

// Whether a master's reply to CLUSTER NODES lists a slot that is on its way from or to it.
[[nodiscard]] bool HasOpenSlot(std::string_view cluster_nodes);

// store::ImportState::masters: the words "name/replication id/offset/database" and "@host:port".
struct ClusterPosition {
  struct Stream {
    std::string id;
    uint64_t offset = 0;
    uint8_t database = 0;
  };
  std::map<uint32_t, Stream> streams;  // by RedisMaster::Name
  std::vector<std::string> nodes;      // to be asked if the configured one is down

  static ClusterPosition Parse(const std::string& text);
  [[nodiscard]] std::string Text() const;
  [[nodiscard]] uint64_t SumOfOffsets() const;
};

}  // namespace kvorum::server
