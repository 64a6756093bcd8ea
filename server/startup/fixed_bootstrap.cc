// SPDX-License-Identifier: Apache-2.0
#include "server/startup/fixed_bootstrap.h"

#include <map>
#include <set>
#include <utility>

#include "resp/reply_reader.h"

namespace kvorum::server {

FixedBootstrap::FixedBootstrap(const Config& config, Self self)
    : config_(config), self_(std::move(self)) {
  for (const NodeAddress& node : config.cluster_nodes) {
    if (node.id != config.node_id && node.id > self_.members.removed_up_to &&
        !self_.members.Contains(node.id))
      questions_.push_back({node, {"RAFT", "NODES"}});
  }
  if (questions_.empty()) decision_.kind = Founding::Kind::kBegin;
}

QuestionRound FixedBootstrap::Next() const {
  const std::string_view reply = self_.has_data ? kNodeWithData : kEmptyNode;
  const std::string_view error = resp::ReplyView(reply).Text();
  return {.questions = questions_,
          .delay_us = warning_.empty() ? 0 : kRoundDelayUs,
          .own_reply = std::string(reply),
          .waits_for = std::string(error.substr(error.find(' ') + 1)),
          .warning = warning_};
}

Status FixedBootstrap::Hear(const RoundResult& result) {
  std::set<NodeId> named = {config_.node_id};
  for (const Question& question : questions_) named.insert(question.to.id);
  std::map<NodeId, OtherNode> others;
  std::string silent;
  std::string reasons;
  for (const Answer& answer : result.answers) {
    const NodeId id = answer.from.id;
    others[id] = ReadOtherNode(answer.reply, config_.node_id, named, self_.incarnation);
    const std::string number = std::to_string(id.value());
    if (others[id] == OtherNode::kSilent) silent += " " + number;
    if (!answer.status.ok()) reasons += " (node " + number + ": " + answer.status.message() + ")";
  }
  decision_ = DecideFounding(self_.has_data, others, result.told_to_begin);
  if (decision_.kind == Founding::Kind::kRefuse) {
    const bool lost = !self_.has_data && others[decision_.node] == OtherNode::kKnowsOther;
    return {StatusCode::kInvalid, lost ? LostDirectoryFault(config_.node_id, decision_.node)
                                       : FoundingFault(self_.has_data, decision_.node)};
  }
  const std::string port = config_.port != 0 ? std::to_string(config_.port)
                                             : std::to_string(config_.tls_port) + " --tls";
  warning_ = "waiting to hear from node" + silent +
             ": it may have data that this one lacks. Start it, or bootstrap without it: "
             "redis-cli -p " +
             port + " RAFT BEGIN" + reasons;
  return Status::Ok();
}

}  // namespace kvorum::server
