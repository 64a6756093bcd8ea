// SPDX-License-Identifier: Apache-2.0
//
// An empty or partial log does not prove that the shard has no users. So a node that is new to a
// running cluster asks which index it must apply before it knows them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/startup/leader_lookup.h"

namespace kvorum::server {

class UsersQuery final : public Phase {
 public:
  // Asks the leader behind `join`, if that is not empty. Without an answer, asks all `others`.
  UsersQuery(uint64_t cluster_id, const std::string& join, std::vector<NodeAddress> others);

  [[nodiscard]] bool done() const override { return done_; }
  [[nodiscard]] QuestionRound Next() const override;
  Status Hear(const RoundResult& result) override;

  // When done. 0: there are no users. Nothing: no running node has answered.
  [[nodiscard]] std::optional<Index> index() const { return index_; }

 private:
  uint64_t cluster_id_;
  std::optional<LeaderLookup> lookup_;
  std::vector<NodeAddress> others_;
  std::optional<Index> index_;
  bool done_ = false;
};

}  // namespace kvorum::server
