// SPDX-License-Identifier: Apache-2.0
//
// Makes a change of users, settings, functions, scripts or indexes in every shard.
//
//   1. Pull the changes that this shard lacks (server/node/cross_shard/metadata_sync.h).
//   2. Run the command in this shard, which stamps it.
//   3. Push the result to the other shards.
//
// Until all shards can keep stamps, and for SCRIPT, each shard gets the command itself instead. The
// client gets its reply when all have answered, or an error that names those that may lack the
// change (docs/decisions/0028-state-across-shards.md).
#pragma once

#include "server/node/execute/wait_list.h"
#include "server/node/session/inner_clients.h"
#include "server/node/topology/shard_gossip.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

// The node's thread.
class ShardBroadcast {
 public:
  ShardBroadcast(Surroundings& around, Sessions& sessions, const ShardMapCache& groups,
                 const ShardGossip& gossip, WaitList& waits, InnerClients& inner)
      : around_(around),
        sessions_(sessions),
        groups_(groups),
        gossip_(gossip),
        waits_(waits),
        inner_(inner) {}

  [[nodiscard]] bool IsFor(const Session& session, const Request& request,
                           const store::CommandRow& row) const;
  // `elsewhere`: its keys are in another shard.
  Verdict Run(Session& session, const Request& request, const store::CommandRow& row,
              bool elsewhere);
  // The same as a step of another wait, which must last for this time at most.
  [[nodiscard]] Wait::Check Begin(Session& session, const Request& request,
                                  const store::CommandRow& row, bool elsewhere);
  [[nodiscard]] Micros PatienceUs() const;

 private:
  class Change;

  // See store::SharedChanges::agreed. 0: the shards do not agree right now.
  [[nodiscard]] uint64_t AgreedTime() const;

  Surroundings& around_;
  Sessions& sessions_;
  const ShardMapCache& groups_;
  const ShardGossip& gossip_;
  WaitList& waits_;
  InnerClients& inner_;
};

}  // namespace kvorum::server
