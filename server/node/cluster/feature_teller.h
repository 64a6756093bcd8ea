// SPDX-License-Identifier: Apache-2.0
//
// Tells the leader which feature level this node can do (store/keyspace/feature.h,
// replica/feature_poll.h). On the leader it also checks the level of new nodes.
//
// A node repeats its level while the group could do more than is in force. So older releases, and a
// group at its highest level, send nothing.
//
// An operator may hold the level, to keep a rollback possible. The log cannot carry that, because
// older members must read it. So each node has the hold in a file, and passes it to members that
// are known to understand it (docs/decisions/0036-cluster-jobs.md).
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
  FeatureTeller(Surroundings& around, Micros now);

  // The highest level that this node may be raised to: its release's, or a lower one
  // (feature-level-max, or a hold).
  [[nodiscard]] store::FeatureLevel Can() const;
  // In the first seconds of a node, its leader may be about to raise the level to this one.
  [[nodiscard]] bool MayRiseSoon(store::FeatureLevel level) const;
  // A new cluster begins at the first level, and raises it within moments.
  [[nodiscard]] bool AwaitsFirstRaise() const {
    return around_.machine().feature_level() == store::kFirstFeatureLevel &&
           (MayRiseSoon(store::kFirstFeatureLevel + 1) || HasJustFormed());
  }
  // Once a turn.
  void Tell();
  [[nodiscard]] Micros NextTelling() const;  // the greatest Micros: none

  // Why this leader does not add a node; "" if it does. `level` is the node's own word. Releases
  // without feature levels do not send one.
  std::string RefusalOf(NodeId id, std::optional<store::FeatureLevel> level);

  [[nodiscard]] UpgradeHold hold() const { return hold_; }
  // Durable when it returns. An outdated order is an error.
  Status SetHold(UpgradeHold hold);
  // A member has said which level it supports.
  void OnAbility(NodeId from, store::FeatureLevel level);
  // Call it often.
  void ShareHoldIfDue();

 private:
  [[nodiscard]] bool HasJustFormed() const;

  Surroundings& around_;
  NumberFile<2> hold_file_;
  UpgradeHold hold_;
  Micros share_at_ = 0;
  Micros started_at_;
  std::optional<Micros> first_led_at_;
  struct Told {
    store::FeatureLevel level = 0;
    NodeId to;
    Micros at = 0;
  } told_;
};

}  // namespace kvorum::server
