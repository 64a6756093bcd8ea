// SPDX-License-Identifier: Apache-2.0
#include "server/startup/fixed_join.h"

#include <utility>

#include "disk/identity.h"
#include "resp/reply_reader.h"
#include "server/config/cluster_nodes.h"
#include "server/config/error_prefixes.h"
#include "server/startup/node_replies.h"

namespace kvorum::server {
namespace {

constexpr int kJoinTries = 150;
constexpr Micros kJoinRetryUs = 200'000;

bool IsRefusal(std::string_view reply) {
  const bool leader_has_changed =
      reply.find(kErrChangeNotMade) == 1 || reply.find(kErrOnlyTheLeader) == 1;
  return !leader_has_changed && (reply.starts_with("-ERR") || reply.starts_with("-NO") ||
                                 reply.starts_with("-WRONG") || reply.starts_with("-DENIED"));
}

}  // namespace

FixedJoin::FixedJoin(disk::Files& files, Config& config, std::string member, uint64_t incarnation,
                     bool has_identity)
    : files_(files),
      config_(config),
      member_(std::move(member)),
      lookup_(member_),
      incarnation_(incarnation) {
  if (!has_identity) step_ = config.cluster_id == 0 ? Step::kLearnCluster : Step::kKnock;
}

QuestionRound FixedJoin::Next() const { return {{NextQuestion()}, delay_us_}; }

Question FixedJoin::NextQuestion() const {
  if (!lookup_.leader()) return lookup_.Next();
  const NodeAddress& leader = *lookup_.leader();
  if (step_ == Step::kLearnCluster) return {leader, {"RAFT", "INFO"}, kJoinTimeoutUs};
  if (step_ == Step::kKnock) return {leader, {}, kJoinTimeoutUs, Question::Kind::kKnock};
  std::vector<std::string> argv = {"RAFT",
                                   "ADD",
                                   std::to_string(config_.node_id.value()),
                                   AddressText(config_.Self()),
                                   "LEVEL",
                                   std::to_string(config_.feature_level_known),
                                   "INCARNATION",
                                   disk::Hex16(incarnation_)};
  if (config_.learner) argv.emplace_back("LEARNER");
  return {leader, std::move(argv), kJoinTimeoutUs};
}

Status FixedJoin::Hear(const RoundResult& result) {
  const Answer& answer = result.answers.front();
  const bool from_leader = lookup_.leader().has_value();
  const Status status = from_leader ? HearLeader(answer) : lookup_.Hear(answer);
  delay_us_ = status.ok() ? 0 : kJoinRetryUs;
  if (status.ok()) return from_leader ? Advance() : Status::Ok();
  lookup_ = LeaderLookup(member_);
  if (status.code() != StatusCode::kInvalid && ++failures_ < kJoinTries) return Status::Ok();
  return {StatusCode::kInvalid,
          "this node was not taken in: " + status.message() + " (asked at " + member_ + ")"};
}

Status FixedJoin::HearLeader(const Answer& answer) {
  if (step_ == Step::kAdd) return HearAdd(answer);
  if (step_ == Step::kKnock || !answer.status.ok()) return answer.status;
  config_.cluster_id = NumberField(answer.reply, "cluster_id").value_or(0);
  if (config_.cluster_id != 0) return Status::Ok();
  return {StatusCode::kBusy, std::string(resp::ReplyView(answer.reply).Text())};
}

// If the id is a member already, the leader accepts only the same data directory: a wiped node must
// not take part under an id that may have voted.
Status FixedJoin::HearAdd(const Answer& answer) {
  if (!answer.status.ok() || answer.reply.starts_with("+OK")) return answer.status;
  const std::string error(resp::ReplyView(answer.reply).Text());
  if (IsRefusal(answer.reply)) {
    (void)disk::ForgetJoining(files_, "");
    return {StatusCode::kInvalid, error};
  }
  return {StatusCode::kBusy, error};
}

Status FixedJoin::Advance() {
  failures_ = 0;
  step_ = static_cast<Step>(static_cast<uint8_t>(step_) + 1);
  if (step_ != Step::kAdd) return Status::Ok();
  const Result<disk::Identity> joining =
      disk::NoteJoining(files_, "", {config_.cluster_id, config_.node_id, incarnation_});
  if (!joining.ok()) return joining.status();
  incarnation_ = joining.value().incarnation;
  return Status::Ok();
}

}  // namespace kvorum::server
