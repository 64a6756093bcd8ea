// SPDX-License-Identifier: Apache-2.0
//
// An operator who lets groups divide and slots migrate, and bad luck right then. A division takes
// some milliseconds, so the faults of the plan would rarely meet one.
#pragma once

#include "base/rng.h"
#include "raft/configuration.h"

namespace kvorum::sim {

class World;

class Growth {
 public:
  explicit Growth(World& world);

  // Adds learners to some group, and tries to divide it until that is done.
  void Begin();
  // Now and then it starts or cancels a migration at some shard, or retires an empty one.
  void KeepMigrating();
  void HandoverBegins(NodeId leader, Branch target);
  void Stop() { stopped_ = true; }

 private:
  void Try(Branch branch, const raft::Configuration::Ids& founders);
  void Migrate(NodeId leader, Branch target);
  void SlowDownCopy(NodeId leader);
  SlotRange DrawRange(const SlotSet& slots);
  void Disturb(NodeId leader, const raft::Configuration::Ids& founders);

  World& world_;
  Rng rng_;
  bool stopped_ = false;
};

}  // namespace kvorum::sim
