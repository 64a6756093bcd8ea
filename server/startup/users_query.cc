// SPDX-License-Identifier: Apache-2.0
#include "server/startup/users_query.h"

#include <algorithm>
#include <utility>

#include "server/startup/node_replies.h"

namespace kvorum::server {
namespace {

std::optional<Index> UsersIndexIn(std::string_view info, uint64_t cluster_id) {
  if (NumberField(info, "cluster_id") != cluster_id) return std::nullopt;
  const bool has_users = NumberField(info, "has_users") != 0;
  return Index(has_users ? NumberField(info, "commit_index").value_or(0) : 0);
}

}  // namespace

UsersQuery::UsersQuery(uint64_t cluster_id, const std::string& join,
                       std::vector<NodeAddress> others)
    : cluster_id_(cluster_id), others_(std::move(others)) {
  if (!join.empty()) lookup_.emplace(join);
}

QuestionRound UsersQuery::Next() const {
  QuestionRound round;
  if (!lookup_) {
    for (const NodeAddress& node : others_) round.questions.push_back({node, {"RAFT", "INFO"}});
  } else if (lookup_->leader()) {
    round.questions.push_back({*lookup_->leader(), {"RAFT", "INFO"}, kJoinTimeoutUs});
  } else {
    round.questions.push_back(lookup_->Next());
  }
  return round;
}

Status UsersQuery::Hear(const RoundResult& result) {
  if (lookup_ && !lookup_->leader()) {
    if (!lookup_->Hear(result.answers.front()).ok()) lookup_.reset();
    return Status::Ok();
  }
  for (const Answer& answer : result.answers)
    index_ = std::max(index_, UsersIndexIn(answer.reply, cluster_id_));
  done_ = index_ || !lookup_;
  lookup_.reset();
  return Status::Ok();
}

}  // namespace kvorum::server
