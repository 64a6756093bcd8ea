// SPDX-License-Identifier: Apache-2.0
//
// The leader's decision on an open division (raft/division.cc), and the way of configurations into
// the machine.
#pragma once

#include <optional>

#include "replica/context.h"

namespace kvorum::replica {

// Applies a no-op or a configuration.
void ApplyWithoutCommands(store::Machine& machine, const raft::Entry& entry);

// Whether this leader may append GIVE or KEEP. The cut must be applied, because the decision
// depends on the entries right before it.
[[nodiscard]] inline bool MayDecideCut(const raft::Core& core, const store::Machine& machine) {
  return core.MayDecideDivision() && machine.applied() >= core.configuration_index();
}

class Divider {
 public:
  explicit Divider(const Context& member) : member_(member) {}

  // Call it once a turn, before the core's output is taken.
  void DecideIfDue();
  [[nodiscard]] bool WantsTurn() const { return MayDecide() && member_.core.FoundersHaveCut(); }

 private:
  [[nodiscard]] bool MayDecide() const;

  const Context& member_;
  std::optional<Micros> waits_since_;
};

}  // namespace kvorum::replica
