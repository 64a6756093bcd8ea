// SPDX-License-Identifier: Apache-2.0
//
// A node with a fixed id asks the other nodes of cluster-nodes what they are, until it may
// bootstrap or must join (server/startup/founding.h).
#pragma once

#include <cstdint>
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
  const Config& config_;
  Self self_;
  std::vector<Question> questions_;
  Founding decision_;
  std::string warning_;  // empty before the first round
};

}  // namespace kvorum::server
