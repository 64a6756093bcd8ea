// SPDX-License-Identifier: Apache-2.0
#include "server/startup/fixed_bootstrap.h"

#include <algorithm>
#include <format>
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
  for (const FirstGroup& shard : config.first_groups) {
    for (const NodeAddress& node : shard.nodes) {
      if (config.Find(node.id) == nullptr && !self_.has_data)
        for_other_shards_.push_back({node, {"RAFT", "INFO"}});
    }
  }
  if (questions_.empty() && for_other_shards_.empty()) decision_.kind = Founding::Kind::kBegin;
}

QuestionRound FixedBootstrap::Next() const {
  const std::string_view reply = self_.has_data ? kNodeWithData : kEmptyNode;
  const std::string_view error = resp::ReplyView(reply).Text();
  std::vector<Question> questions = questions_;
  if (asks_other_shards_) questions.append_range(for_other_shards_);
  return {.questions = std::move(questions),
          .delay_us = warning_.empty() ? 0 : kRoundDelayUs,
          .own_reply = std::string(reply),
          .waits_for = asks_other_shards_ ? "This node is empty, and waits for the other shards"
                                          : std::string(error.substr(error.find(' ') + 1)),
          .warning = warning_};
}

// An empty node may have lost its volume, too. And a node that has joined its shard lately may
// never have met this one.
Status FixedBootstrap::HearOtherShards(std::span<const Answer> answers, std::string& silent) const {
  const std::string self = std::to_string(config_.node_id.value());
  for (const FirstGroup& shard : config_.first_groups) {
    size_t running = 0;
    std::string unheard;
    for (const Answer& answer : answers) {
      const NodeId id = answer.from.id;
      if (!std::ranges::contains(shard.nodes, id, &NodeAddress::id)) continue;
      const std::string_view met = resp::ReplyView(answer.reply).Field("met_nodes");
      if (std::format(" {} ", met).contains(" " + self + " "))
        return {StatusCode::kInvalid, LostShardFault(config_.node_id, id)};
      if (!met.empty()) {
        ++running;
      } else if (answer.reply != kEmptyNode) {
        unheard += " " + std::to_string(id.value());
      }
    }
    if (2 * running <= shard.nodes.size()) silent += unheard;
  }
  return Status::Ok();
}

Status FixedBootstrap::Hear(const RoundResult& result) {
  std::set<NodeId> named = {config_.node_id};
  for (const Question& question : questions_) named.insert(question.to.id);
  std::map<NodeId, OtherNode> others;
  std::string silent;
  std::string reasons;
  for (const Answer& answer : result.answers) {
    const NodeId id = answer.from.id;
    const std::string number = std::to_string(id.value());
    if (!answer.status.ok()) reasons += " (node " + number + ": " + answer.status.message() + ")";
    if (!named.contains(id)) continue;
    others[id] = ReadOtherNode(answer.reply, config_.node_id, named, self_.incarnation);
    if (others[id] == OtherNode::kSilent) silent += " " + number;
  }
  decision_ = DecideFounding(self_.has_data, others, result.told_to_begin);
  if (decision_.kind == Founding::Kind::kRefuse) {
    const bool lost = !self_.has_data && others[decision_.node] == OtherNode::kKnowsOther;
    return {StatusCode::kInvalid, lost ? LostDirectoryFault(config_.node_id, decision_.node)
                                       : FoundingFault(self_.has_data, decision_.node)};
  }
  std::string why = "it may have data that this one lacks";
  const bool begins_shard = decision_.kind == Founding::Kind::kBegin &&
                            decision_.node == NodeId() && !for_other_shards_.empty();
  if (begins_shard) {
    silent.clear();
    if (Status status = HearOtherShards(result.answers, silent); !status.ok()) return status;
    if (!asks_other_shards_ || (!silent.empty() && !result.told_to_begin))
      decision_.kind = Founding::Kind::kWait;
    why = "this shard is empty, and another one may know that it had data";
  }
  asks_other_shards_ = begins_shard;
  const std::string port = config_.port != 0 ? std::to_string(config_.port)
                                             : std::to_string(config_.tls_port) + " --tls";
  warning_ = "waiting to hear from node" + silent + ": " + why +
             ". Start it, or bootstrap without it: redis-cli -p " + port + " RAFT BEGIN" + reasons;
  return Status::Ok();
}

}  // namespace kvorum::server
