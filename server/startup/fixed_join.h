// SPDX-License-Identifier: Apache-2.0
//
// How a node with a fixed id joins. Each step goes to the leader, and is repeated with the present
// leader while the answer is "not now".
//
//   learn the cluster id -> knock -> write the file `joining` -> RAFT ADD
//
// RAFT ADD spends the id for good, so the knock first checks that both nodes accept each other. A
// node that was refused leaves nothing on its disk, and is still new at its next start.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "disk/files.h"
#include "server/startup/leader_lookup.h"

namespace kvorum::server {

class FixedJoin final : public Phase {
 public:
  // Sets config.cluster_id if that is 0. `has_identity`: the directory has `incarnation` already,
  // so the node only repeats RAFT ADD.
  FixedJoin(disk::Files& files, Config& config, std::string member, uint64_t incarnation,
            bool has_identity);

  [[nodiscard]] bool done() const override { return step_ == Step::kDone; }
  [[nodiscard]] QuestionRound Next() const override;
  Status Hear(const RoundResult& result) override;

  // When done: the incarnation that the cluster has recorded.
  [[nodiscard]] uint64_t incarnation() const { return incarnation_; }

 private:
  enum class Step : uint8_t { kLearnCluster, kKnock, kAdd, kDone };

  [[nodiscard]] Question NextQuestion() const;
  Status HearLeader(const Answer& answer);
  Status HearAdd(const Answer& answer);
  Status Advance();

  disk::Files& files_;
  Config& config_;
  std::string member_;
  LeaderLookup lookup_;
  uint64_t incarnation_;
  Step step_ = Step::kAdd;
  int failures_ = 0;  // of this step
  Micros delay_us_ = 0;
};

}  // namespace kvorum::server
