// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/peer_survey.h"

#include <limits>

#include "resp/reply_reader.h"
#include "server/config/cluster_nodes.h"

namespace kvorum::server {
namespace {

constexpr Micros kStillOpen = std::numeric_limits<Micros>::max();
constexpr Micros kForgetAnswerUs = 10'000'000;  // longer than any interval
constexpr size_t kMostSurveyedAddresses = 64;

}  // namespace

void PeerSurvey::Ask(const NodeAddress& address, Micros interval) {
  const Micros now = around_.now().boot_us;
  std::erase_if(answered_at_,
                [now](const auto& one) { return one.second < now - kForgetAnswerUs; });
  const std::pair key(address.host, address.peer_port);
  const auto last = answered_at_.find(key);
  const bool is_due = last == answered_at_.end() ? answered_at_.size() < kMostSurveyedAddresses
                                                 : last->second <= now - interval;
  if (!is_due || address.peer_port == 0) return;
  answered_at_[key] = kStillOpen;
  around_.wire().Ask({address, {"RAFT", "INFO"}}, [this](const Answer& info) { OnInfo(info); });
}

void PeerSurvey::OnInfo(const Answer& answer) {
  using State = NodeReport::State;
  if (!answer.status.ok())
    return Finish({answer.from, answer.unresolved ? State::kUnresolved : State::kSilent});
  const NodeReport report{
      answer.from, State::kStarting, NumberField(answer.reply, "cluster_id").value_or(0),
      SaysReady(answer.reply),
      ParseAddress(NodeId(), resp::ReplyView(answer.reply).Field("first_seed"))};
  if (report.cluster_id == 0) return Finish(report);
  around_.wire().Ask({answer.from, {"RAFT", "NODES"}},
                     [this, report](const Answer& nodes) { OnNodes(report, nodes); });
}

void PeerSurvey::OnNodes(NodeReport report, const Answer& answer) {
  if (!answer.status.ok()) return Finish({answer.from});
  report.members = ReadMembers(answer.reply);
  for (const MemberRow& member : report.members) {
    if (!member.is_self) continue;
    report.state = NodeReport::State::kMember;
    report.self = member.address;
  }
  Finish(std::move(report));
}

void PeerSurvey::Finish(NodeReport report) {
  answered_at_[{report.asked.host, report.asked.peer_port}] = around_.now().boot_us;
  reports_.push_back(std::move(report));
}

}  // namespace kvorum::server
