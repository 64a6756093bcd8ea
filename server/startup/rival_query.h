// SPDX-License-Identifier: Apache-2.0
//
// A sole voter serves from its first moment. With `node-id auto` it therefore first asks the seeds
// and extras once whether another cluster runs there (server/node/cluster/rival_watch.h).
#pragma once

#include <vector>

#include "server/config/cluster_nodes.h"
#include "server/startup/node_replies.h"
#include "server/startup/phase.h"
#include "server/startup/startup_result.h"

namespace kvorum::server {

class RivalQuery final : public Phase {
 public:
  RivalQuery(const Config& config, std::vector<Rival>& rivals) : config_(config), rivals_(rivals) {}

  [[nodiscard]] bool done() const override { return done_; }

  [[nodiscard]] QuestionRound Next() const override {
    QuestionRound round;
    for (const NodeAddress& node : OtherAutoAddresses(config_))
      round.questions.push_back(
          {.to = node, .argv = {"RAFT", "INFO"}, .kind = Question::Kind::kPeerCommand});
    return round;
  }

  Status Hear(const RoundResult& result) override {
    for (const Answer& answer : result.answers) {
      const uint64_t cluster_id =
          NumberField(answer.reply, "cluster_id").value_or(config_.cluster_id);
      if (cluster_id != config_.cluster_id)
        rivals_.push_back({{answer.from, cluster_id}, SaysReady(answer.reply)});
    }
    done_ = true;
    return Status::Ok();
  }

 private:
  const Config& config_;
  std::vector<Rival>& rivals_;
  bool done_ = false;
};

}  // namespace kvorum::server
