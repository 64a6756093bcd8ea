// SPDX-License-Identifier: Apache-2.0
#include "server/commands/client_list.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "server/commands/client_filter.h"
#include "server/node/acl/client_line.h"
#include "server/node/cluster/client_survey.h"
#include "server/node/execute/wait_list.h"
#include "server/node/push/notifications.h"

namespace kvorum::server {
namespace {

bool CoversAllNodes(const LocalCall& call) {
  return call.session.IsStandalone() && !call.in_transaction &&
         call.node.neighbours().HidesMembersFrom(call.session.kind);
}

// Another node's answer to CLIENT LIST. Empty after an error.
std::string_view LinesIn(std::string_view reply) {
  const size_t begin = reply.find('\n') + 1;
  if (!reply.starts_with('$') || reply.size() < begin + 2) return {};
  return reply.substr(begin, reply.size() - begin - 2);
}

void ReplyKilled(resp::Reply& reply, bool has_filters, int64_t killed) {
  if (has_filters) return reply.Integer(killed);
  killed == 0 ? reply.Error("ERR No such client") : reply.Ok();
}

// An id names one client of the whole cluster. An address may name one at each node, because a load
// balancer can use one port for connections to different nodes. So the nodes are first asked who
// has that address.
class KillElsewhere {
 public:
  KillElsewhere(LocalCall& call, bool by_id, int64_t killed)
      : node_(call.node),
        has_filters_(call.argv.size() > 3),
        searches_(!by_id),
        killed_(killed),
        words_(call.argv.begin(), call.argv.end()) {
    if (!has_filters_) words_.insert(words_.begin() + 2, "addr");
    Ask(node_.client_survey().Others());
  }

  // The end of both questions.
  [[nodiscard]] Micros Deadline() const {
    return deadline_ + (searches_ ? deadline_ - node_.now().boot_us : 0);
  }

  Wait::Answer operator()(resp::Reply& reply, bool last) {
    if (!answers_->missing.empty() && !last && node_.now().boot_us < deadline_)
      return Wait::Answer::kNotYet;
    if (std::exchange(searches_, false)) {
      std::set<NodeId> holders;
      for (const auto& [node, answer] : answers_->replies) {
        if (!LinesIn(answer).empty()) holders.insert(node);
      }
      if (holders.size() > 1) {
        reply.Error("ERR clients of several nodes have this address: use CLIENT KILL ID");
        return Wait::Answer::kReplied;
      }
      Ask(last ? std::set<NodeId>() : std::move(holders));
      if (!answers_->missing.empty()) return Wait::Answer::kNotYet;
    }
    for (const auto& [node, answer] : answers_->replies) {
      if (answer.starts_with(':'))
        killed_ += resp::ParseInteger(answer.substr(1, answer.size() - 3)).value_or(0);
    }
    ReplyKilled(reply, has_filters_, killed_);
    return Wait::Answer::kReplied;
  }

 private:
  void Ask(std::set<NodeId> nodes) {
    BorrowedArgv argv(words_.begin(), words_.end());
    if (searches_) argv[1] = "list";
    answers_ = node_.client_survey().Ask(std::move(nodes), argv);
    deadline_ = node_.client_survey().Deadline();
  }

  Node& node_;
  bool has_filters_;
  bool searches_;
  int64_t killed_;
  std::vector<std::string> words_;
  std::shared_ptr<const ClientSurvey::Answers> answers_;
  Micros deadline_ = 0;
};

}  // namespace

std::string DescribeClient(const Node& node, const Session& session) {
  return ClientLine(session, node.notifications().monitors().Has(session), node.now().boot_us) +
         "\n";
}

void ListClients(LocalCall& call) {
  ClientFilter filter(call, /*kills=*/false);
  if (!filter.Parse()) return;
  ClientSurvey& survey = call.node.client_survey();
  std::set<NodeId> others = CoversAllNodes(call) ? survey.Others() : std::set<NodeId>();
  // A list of all nodes has a relayed client at its own node.
  const bool is_part = !others.empty() || call.session.source == Source::kOwnCommands;
  std::string text;
  for (const auto& [id, session] : call.node.sessions().all()) {
    const bool is_listed = is_part ? IsOwnClient(session->source) : IsListed(session->source);
    if (is_listed && !session->closed() && filter.Matches(*session))
      text += DescribeClient(call.node, *session);
  }
  if (others.empty()) return call.reply.Verbatim("txt", text);
  call.node.waits().Begin(
      call, survey.Deadline(),
      [text = std::move(text), answers = survey.Ask(std::move(others), call.argv)](
          resp::Reply& reply, bool last) mutable {
        if (!answers->missing.empty() && !last) return Wait::Answer::kNotYet;
        for (const auto& [node, answer] : answers->replies) text += LinesIn(answer);
        reply.Verbatim("txt", text);
        return Wait::Answer::kReplied;
      });
}

void KillClients(LocalCall& call) {
  const bool has_filters = call.argv.size() > 3;
  ClientFilter filter(call, /*kills=*/true);
  if (has_filters && !filter.Parse()) return;
  int64_t killed = 0;
  for (const auto& [id, session] : call.node.sessions().all()) {
    if (!IsOwnClient(session->source) || session->closed()) continue;
    if (has_filters ? !filter.Matches(*session) : session->peer_address != call.argv[2]) continue;
    call.node.sessions().Close(
        *session, session.get() == &call.session ? Closing::kAfterReplies : Closing::kNow);
    ++killed;
  }
  const bool by_id = filter.Has("id");
  const bool by_address = !has_filters || filter.Has("addr");
  const bool goes_on = by_id ? killed == 0 || call.argv.size() > 4 : by_address && killed == 0;
  if (!goes_on || !CoversAllNodes(call)) return ReplyKilled(call.reply, has_filters, killed);
  const KillElsewhere kill(call, by_id, killed);
  call.node.waits().Begin(call, kill.Deadline(), kill);
}

}  // namespace kvorum::server
