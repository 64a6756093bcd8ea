// SPDX-License-Identifier: Apache-2.0
//
// Other shards know a member only by its address in the Raft configuration. So a member of a
// sharded cluster that has moved, or was restored, has its leader record the address from its own
// cluster-nodes.
#pragma once

#include <optional>
#include <string>

#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class OwnAddress {
 public:
  explicit OwnAddress(Surroundings& around) : around_(around) {}

  // Call it once a turn.
  void TellIfDue();
  void OnNewAddress(NodeId from, const NewAddress& address);

 private:
  // The text for the configuration. Nothing: the recorded one stays.
  [[nodiscard]] std::optional<std::string> Replacement(const NodeAddress& address) const;

  Surroundings& around_;
  Micros tell_at_ = 0;
};

}  // namespace kvorum::server
