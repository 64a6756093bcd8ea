// SPDX-License-Identifier: Apache-2.0
#include "server/commands/client_control.h"

#include <algorithm>
#include <format>
#include <memory>
#include <utility>
#include <vector>

#include "resp/reply_reader.h"
#include "server/commands/client_filter.h"
#include "server/node/cluster/client_survey.h"
#include "server/node/execute/wait_list.h"
#include "server/node/session/pause.h"

namespace kvorum::server {
namespace {

using SurveyAnswers = ClientSurvey::Answers;

// True: the error was written. `done` says what the other nodes have done.
bool ReplyMissed(const SurveyAnswers& answers, std::string_view done, resp::Reply& reply) {
  if (answers.missed.empty() && !answers.misses_unknown) return false;
  std::string nodes;
  for (const NodeId id : answers.missed)
    nodes += std::format("{}node {}", nodes.empty() ? "" : ", ", id.value());
  if (answers.misses_unknown) nodes += nodes.empty() ? "unknown nodes" : ", and unknown nodes";
  reply.Error(
      std::format("INDOUBT this command may have missed the clients of {}; {}", nodes, done));
  return true;
}

int64_t SumOfReplies(const SurveyAnswers& answers) {
  int64_t sum = 0;
  for (const auto& [node, answer] : answers.replies) sum += resp::ReplyView(answer).Number();
  return sum;
}

// Calls `finish` with the reply when the awaited nodes have answered, or have had their time.
void AfterSurvey(LocalCall& call, std::shared_ptr<const SurveyAnswers> answers, auto finish) {
  call.node.waits().Begin(call, call.node.client_survey().Deadline(),
                          [answers = std::move(answers), finish](resp::Reply& reply, bool last) {
                            if (!answers->awaited.empty() && !last) return Wait::Answer::kNotYet;
                            finish(*answers, reply);
                            return Wait::Answer::kReplied;
                          });
}

// An id names one client of the whole cluster. An address may name one at each node, because a load
// balancer can use one port for connections to different nodes. So the nodes are first asked who
// has that address.
class KillElsewhere {
 public:
  // `most`: no more clients than that can match.
  KillElsewhere(LocalCall& call, bool by_address, int64_t most, int64_t killed)
      : node_(call.node),
        has_filters_(call.argv.size() > 3),
        searches_(by_address),
        most_(most),
        killed_(killed),
        words_(call.argv.begin(), call.argv.end()),
        deadline_(node_.client_survey().Deadline()) {
    if (!has_filters_) words_.insert(words_.begin() + 2, "addr");
    BorrowedArgv argv(words_.begin(), words_.end());
    if (searches_) argv[1] = "list";
    answers_ = node_.client_survey().AskAll(argv);
  }

  // The end of both questions.
  [[nodiscard]] Micros Deadline() const {
    return deadline_ + (searches_ ? deadline_ - node_.now().boot_us : 0);
  }

  Wait::Answer operator()(resp::Reply& reply, bool last) {
    const bool has_all = !searches_ && killed_ + SumOfReplies(*answers_) >= most_;
    if (!has_all && !answers_->awaited.empty() && !last && node_.now().boot_us < deadline_)
      return Wait::Answer::kNotYet;
    if (std::exchange(searches_, false)) {
      std::set<NodeId> holders;
      for (const auto& [node, answer] : std::exchange(answers_->replies, {})) {
        if (!resp::ReplyView(answer).Text().empty()) holders.insert(node);
      }
      if (holders.size() > 1) {
        reply.Error("ERR clients of several nodes have this address: use CLIENT KILL ID");
        return Wait::Answer::kReplied;
      }
      if (!holders.empty()) {
        answers_ = node_.client_survey().Ask(std::move(holders),
                                             BorrowedArgv(words_.begin(), words_.end()));
        deadline_ = node_.client_survey().Deadline();
        if (!last) return Wait::Answer::kNotYet;
      }
    }
    const int64_t killed = killed_ + SumOfReplies(*answers_);
    if (has_all || !ReplyMissed(*answers_, std::format("the others have closed {}", killed), reply))
      Reply(reply, has_filters_, killed);
    return Wait::Answer::kReplied;
  }

  static void Reply(resp::Reply& reply, bool has_filters, int64_t killed) {
    if (has_filters) return reply.Integer(killed);
    killed == 0 ? reply.Error("ERR No such client") : reply.Ok();
  }

 private:
  Node& node_;
  bool has_filters_;
  bool searches_;
  int64_t most_;
  int64_t killed_;
  std::vector<std::string> words_;
  Micros deadline_;
  std::shared_ptr<SurveyAnswers> answers_;
};

}  // namespace

void KillClients(LocalCall& call) {
  const bool has_filters = call.argv.size() > 3;
  ClientFilter filter(call, /*kills=*/true);
  if (has_filters && !filter.Parse()) return;
  int64_t killed = 0;
  for (const auto& [id, session] : call.node.sessions().all()) {
    if (!IsOwnClient(session->source) || session->killed()) continue;
    if (has_filters ? !filter.Matches(*session) : session->peer_address != call.argv[2]) continue;
    call.node.sessions().Close(
        *session, session.get() == &call.session ? Closing::kAfterReplies : Closing::kNow);
    ++killed;
  }
  const bool by_address = !has_filters || (filter.Has("addr") && !filter.Has("id"));
  const int64_t most = by_address ? 1 : filter.Has("id") ? filter.id_count() : INT64_MAX;
  if (killed >= most || call.in_transaction ||
      !call.node.client_survey().ReachesOthers(call.session))
    return KillElsewhere::Reply(call.reply, has_filters, killed);
  const KillElsewhere kill(call, by_address, most, killed);
  call.node.waits().Begin(call, kill.Deadline(), kill);
}

void UnblockClient(LocalCall& call) {
  const std::optional<int64_t> id = IntegerArgument(call, 2);
  if (!id) return;
  const bool error = call.argv.size() == 4 && resp::EqualsIgnoreCase(call.argv[3], "error");
  if (call.argv.size() > 4 ||
      (call.argv.size() == 4 && !error && !resp::EqualsIgnoreCase(call.argv[3], "timeout"))) {
    return call.reply.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  ClientSurvey& survey = call.node.client_survey();
  if (Session* const client = call.node.sessions().FindClient(static_cast<uint64_t>(*id))) {
    std::string bytes;
    resp::Reply reply(&bytes, client->protocol);
    error ? reply.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK") : reply.NullArray();
    return call.reply.Integer(call.node.Unblock(*client, bytes) ? 1 : 0);
  }
  if (call.in_transaction || !survey.ReachesOthers(call.session)) return call.reply.Integer(0);
  AfterSurvey(call, survey.AskAll(call.argv), [](const SurveyAnswers& answers, resp::Reply& reply) {
    const int64_t unblocked = SumOfReplies(answers);
    if (unblocked > 0 || !ReplyMissed(answers, "the others have no such waiting client", reply))
      reply.Integer(unblocked);
  });
}

void PauseClients(LocalCall& call) {
  constexpr int64_t kMostPauseMs = int64_t{365} * 24 * 3600 * 1000;
  const std::optional<int64_t> ms =
      IntegerArgument(call, 2, "ERR timeout is not an integer or out of range");
  if (!ms) return;
  if (*ms < 0) return call.reply.Error("ERR timeout is negative");
  if (*ms > INT64_MAX - call.node.now().wall_ms)
    return call.reply.Error("ERR timeout is out of range");
  const Micros now = call.node.now().boot_us;
  Micros since = now;
  store::Argv mode = call.argv.subspan(3);
  if (ClientSurvey::IsAsker(call.session) && !mode.empty()) {
    since = std::clamp<Micros>(resp::ParseInteger(mode.back()).value_or(now), 0, now);
    mode = mode.first(mode.size() - 1);
  }
  if (mode.size() > 1) return store::ReplyWrongArity(call.row, call.reply);
  const bool writes = !mode.empty() && resp::EqualsIgnoreCase(mode[0], "write");
  if (!mode.empty() && !writes && !resp::EqualsIgnoreCase(mode[0], "all"))
    return call.reply.Error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  if (const Micros until = since + std::min(*ms, kMostPauseMs) * 1000; until >= now)
    call.node.pause().Begin(until, writes);
  ClientSurvey& survey = call.node.client_survey();
  if (call.in_transaction || !survey.ReachesOthers(call.session)) return call.reply.Ok();
  AfterSurvey(call, survey.AskAllSinceNow(call.argv),
              [](const SurveyAnswers& answers, resp::Reply& reply) {
                if (!ReplyMissed(answers, "the others are paused", reply)) reply.Ok();
              });
}

void UnpauseClients(LocalCall& call) {
  call.node.EndPause();
  ClientSurvey& survey = call.node.client_survey();
  const bool covers_all = survey.ReachesOthers(call.session) || ClientSurvey::IsAsker(call.session);
  if (covers_all) survey.WithdrawTimed();
  if (call.in_transaction || !survey.ReachesOthers(call.session)) return call.reply.Ok();
  AfterSurvey(call, survey.AskAll(call.argv), [](const SurveyAnswers& answers, resp::Reply& reply) {
    if (!ReplyMissed(answers, "the others go on", reply)) reply.Ok();
  });
}

}  // namespace kvorum::server
