// SPDX-License-Identifier: Apache-2.0
//
// Tells the leader which feature level this node can do (store/keyspace/feature.h,
// replica/feature_poll.h). On the leader it also checks the level of new nodes.
//
// A node repeats its level while the shard could do more than is in force, or is below the minimum.
//
// An operator may hold the level, to keep a rollback possible. Each node has the hold in a file,
// and passes it to the other members (docs/decisions/0036-cluster-jobs.md).
#pragma once

#include <optional>
#include <string>

#include "server/node/context/number_file.h"
#include "server/node/context/surroundings.h"
#include "store/keyspace/feature.h"

namespace kvorum::server {

// The node's thread.
class FeatureTeller {
 public:
  explicit FeatureTeller(Surroundings& around);

  // The highest level that this node may be raised to: its release's, or a lower one
  // (feature-level-max, or a hold).
  [[nodiscard]] store::FeatureLevel Can() const;
  // Once a turn.
  void Tell();
  // Call it often. `awaits_conversion`: see CatchUp. True: the shard is stuck from now on.
  bool WatchConversion(bool awaits_conversion);
  // The shard stays below the minimum.
  [[nodiscard]] bool is_stuck() const { return is_stuck_ && !around_.machine().meets_minimum(); }
  // The step that an operator must take then, or "".
  [[nodiscard]] std::string ConversionObstacle() const;
  [[nodiscard]] Micros NextTelling() const;  // the greatest Micros: none

  // Why this leader does not add a node; "" if it does. `level` is the node's own word.
  std::string RefusalOf(NodeId id, std::optional<store::FeatureLevel> level);

  [[nodiscard]] UpgradeHold hold() const { return hold_; }
  // Durable when it returns. An outdated order is an error.
  Status SetHold(UpgradeHold hold);
  // Call it often.
  void ShareHoldIfDue();

 private:
  [[nodiscard]] bool HasNews() const;

  Surroundings& around_;
  NumberFile<2> hold_file_;
  UpgradeHold hold_;
  Micros share_at_ = 0;
  std::optional<Micros> awaits_conversion_since_;
  bool is_stuck_ = false;
  struct Told {
    store::FeatureLevel level = 0;
    NodeId to;
    Micros at = 0;
  } told_;
};

}  // namespace kvorum::server
