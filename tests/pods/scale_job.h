// SPDX-License-Identifier: Apache-2.0
//
// Stands in for `kvorum-tool scale`, which needs real sockets. It sends the same commands, but
// waits for less, and sometimes forces a split. So it may act on an outdated view, and beside
// another job.
#pragma once

#include <string>

#include "tests/pods/release.h"

namespace kvorum::pods {

class ScaleJob {
 public:
  ScaleJob(World& world, const Release& release, int shards)
      : world_(world), rng_(world.rng()), release_(release), shards_(shards) {}

  void Step();
  // There are so many shards, and each has slots.
  [[nodiscard]] bool IsDone() const;

 private:
  using Shard = Release::Shard;

  void Split(const Shard& last);
  void Migrate(const Shard& from, const Shard& to, SlotRange range);
  void Tell(const Shard& shard, const std::string& command);

  World& world_;
  Rng& rng_;
  const Release& release_;
  int shards_;
  Micros next_step_at_ = 0;
};

}  // namespace kvorum::pods
