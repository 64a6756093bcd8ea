// SPDX-License-Identifier: Apache-2.0
//
// Tells the leader which feature level this node can do (store/keyspace/feature.h,
// replica/feature_poll.h). On the leader it also checks the level of new nodes.
//
// A node repeats its level while the group could do more than is in force. So older releases, and a
// group at its highest level, send nothing.
#pragma once

#include <optional>
#include <string>

#include "server/node/context/surroundings.h"
#include "store/keyspace/feature.h"

namespace kvorum::server {

// The node's thread.
class FeatureTeller {
 public:
  FeatureTeller(Surroundings& around, Micros now) : around_(around), started_at_(now) {}

  // The highest level that this node may be raised to: its release's, or a lower one
  // (feature-level-max).
  [[nodiscard]] store::FeatureLevel Can() const;
  // In the first seconds of a node, its leader may be about to raise the level to this one.
  [[nodiscard]] bool MayRiseSoon(store::FeatureLevel level) const;
  // A new cluster begins at the first level, and raises it within moments.
  [[nodiscard]] bool AwaitsFirstRaise() const {
    return around_.machine().feature_level() == store::kFirstFeatureLevel &&
           MayRiseSoon(store::kFirstFeatureLevel + 1);
  }
  // Once a turn.
  void Tell();
  [[nodiscard]] Micros NextTelling() const;  // the greatest Micros: none

  // Why this leader does not add a node; "" if it does. `level` is the node's own word. Releases
  // without feature levels do not send one.
  std::string RefusalOf(NodeId id, std::optional<store::FeatureLevel> level);

 private:
  Surroundings& around_;
  Micros started_at_;
  struct Told {
    store::FeatureLevel level = 0;
    NodeId to;
    Micros at = 0;
  } told_;
};

}  // namespace kvorum::server
