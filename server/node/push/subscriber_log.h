// SPDX-License-Identifier: Apache-2.0
//
// The leader logs the cluster's subscriber counts just before a script that may read them
// (docs/decisions/0035-one-server.md).
#pragma once

#include "absl/container/flat_hash_set.h"
#include "server/node/context/own_entries.h"
#include "server/node/push/cluster_subscribers.h"

namespace kvorum::server {

// The node's thread.
class SubscriberLog {
 public:
  SubscriberLog(Surroundings& around, ClusterSubscribers& live) : around_(around), live_(live) {}

  // Call it before a write is added to the log. All entries of earlier terms must be applied.
  void BeforeWrite(const store::CommandRow& row, store::Argv argv, OwnEntries& entries);
  void FollowLeadership();

 private:
  [[nodiscard]] bool MayReadCounts(const store::CommandRow& row, store::Argv argv);
  [[nodiscard]] bool NamesPubsub(std::string_view id, std::string_view code);
  [[nodiscard]] ChangedCounts DifferenceFromState() const;

  Surroundings& around_;
  ClusterSubscribers& live_;
  Term term_;                                 // in which live_ tracks its changes for the log
  absl::flat_hash_set<uint64_t> plain_code_;  // hashes of the ids for which NamesPubsub is false
};

}  // namespace kvorum::server
