// SPDX-License-Identifier: Apache-2.0
//
// A node with a fixed id asks the other nodes of cluster-nodes what they are, until it may
// bootstrap or must join (server/startup/founding.h). Before it begins a whole shard, it also asks
// the other shards of the cluster-shard lines whether that shard has existed before.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "raft/configuration.h"
#include "server/startup/founding.h"
#include "server/startup/phase.h"

namespace kvorum::server {

class FixedBootstrap final : public Phase {
 public:
  struct Self {
    bool has_data = false;             // and is its only voter
    uint64_t incarnation = 0;          // 0: none yet
    raft::Configuration members = {};  // of its data; these and removed nodes are not asked
  };

  FixedBootstrap(const Config& config, Self self);

  [[nodiscard]] bool done() const override { return decision_.kind != Founding::Kind::kWait; }
  [[nodiscard]] QuestionRound Next() const override;
  Status Hear(const RoundResult& result) override;

  // When done: kBegin or kJoin.
  [[nodiscard]] Founding decision() const { return decision_; }

 private:
  // Adds the nodes that are still needed to `silent`.
  Status HearOtherShards(std::span<const Answer> answers, std::string& silent) const;

  const Config& config_;
  Self self_;
  std::vector<Question> questions_;
  std::vector<Question> for_other_shards_;
  bool asks_other_shards_ = false;  // the own shard is empty
  Founding decision_;
  std::string warning_;  // empty before the first round
};

}  // namespace kvorum::server
