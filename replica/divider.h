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
