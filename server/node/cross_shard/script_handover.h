// SPDX-License-Identifier: Apache-2.0
//
// Copies this shard's cached scripts to another shard before it retires. It may have the only copy
// of a script that a client has sent with EVAL. One heir is enough, because EVALSHA finds a script
// in any shard (server/node/cross_shard/script_spread.h).
#pragma once

#include <deque>
#include <string>

#include "server/node/session/inner_clients.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

// The node's thread.
class ScriptHandover {
 public:
  ScriptHandover(Surroundings& around, const ShardMapCache& shards, InnerClients& inner)
      : around_(around), shards_(shards), inner_(inner) {}

  // Call it until it returns true. Then the heir has the scripts that were cached at the first
  // call.
  bool Advance();

 private:
  [[nodiscard]] bool CanInherit(Branch shard) const;
  // False: no shard can take the scripts now.
  bool Begin();
  void SendSome();

  Surroundings& around_;
  const ShardMapCache& shards_;
  InnerClients& inner_;
  Branch heir_;
  InnerClients::Handle session_{};  // null: no handover is under way
  std::deque<std::string> unsent_;  // SHA-1s
  Micros advanced_at_ = 0;
};

}  // namespace kvorum::server
