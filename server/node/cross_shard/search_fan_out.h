// SPDX-License-Identifier: Apache-2.0
//
// Runs a client's FT.* command in all shards (docs/decisions/0054-search.md).
//
//   a query    Each shard gives its part. If the parts do not have each slot once, all are asked
//              again. Then a read in this shard merges them, in slices like any query.
//   a cursor   Each shard is asked, and the one that has it answers.
//   DD         Each shard says whether it could delete. Then each deletes, once. Only then is the
//              index dropped, so a client can repeat a deletion that has run in part.
#pragma once

#include "server/node/cross_shard/shard_broadcast.h"

namespace kvorum::server {

// The node's thread.
class SearchFanOut {
 public:
  SearchFanOut(Surroundings& around, Sessions& sessions, const ShardMapCache& groups,
               WaitList& waits, InnerClients& inner, ShardBroadcast& broadcast)
      : around_(around),
        sessions_(sessions),
        groups_(groups),
        waits_(waits),
        inner_(inner),
        broadcast_(broadcast) {}

  // For a request with a store::search::Spread.
  Verdict Run(Session& session, const Request& request, const store::CommandRow& row);

 private:
  class Parts;
  class Query;
  class CursorLookup;
  class Deletion;
  using Askers = std::map<Branch, InnerClients::Handle>;

  [[nodiscard]] Micros now() const { return around_.now().boot_us; }
  // Whether the client has given up a request that began then.
  [[nodiscard]] bool HasLeft(const Session& client, Micros began_at) const;
  [[nodiscard]] size_t MostPartBytes() const;
  InnerClients::Handle Ask(const Session& client, std::optional<Branch> shard,
                           OwnedRequest request);
  // This node's shard is always among them.
  Askers AskShards(const Session& client, const OwnedRequest& request, bool also_empty_ones);

  Surroundings& around_;
  Sessions& sessions_;
  const ShardMapCache& groups_;
  WaitList& waits_;
  InnerClients& inner_;
  ShardBroadcast& broadcast_;
};

}  // namespace kvorum::server
