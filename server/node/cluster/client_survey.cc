// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/client_survey.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "resp/reply_reader.h"
#include "server/config/limits.h"
#include "server/node/session/local_call.h"

namespace kvorum::server {

// The map has the nodes of a split's new shard only when its outcome is applied.
std::set<NodeId> ClientSurvey::Others() const {
  std::set<NodeId> nodes = ownership_.RemoteNodes();
  nodes.insert_range(around_.member().core().configuration().Members());
  nodes.insert_range(std::views::keys(ownership_.own_shard().members));
  nodes.erase(around_.config().node_id);
  return nodes;
}

bool ClientSurvey::KnowsAll() const {
  return !around_.member().core().configuration().empty() &&
         (!ownership_.HasOtherShards() || ownership_.IsComplete());
}

bool ClientSurvey::ReachesOthers(const Session& session) const {
  return session.IsStandalone() && (!KnowsAll() || !Others().empty());
}

Micros ClientSurvey::Deadline() const {
  constexpr Micros kLeastPatienceUs = 1'000'000;
  return around_.now().boot_us +
         std::max(kLeastPatienceUs, around_.member().core().election_timeout_us());
}

std::shared_ptr<ClientSurvey::Answers> ClientSurvey::Ask(std::set<NodeId> nodes, store::Argv argv) {
  std::erase_if(open_, [](const auto& one) { return one.second.expired(); });
  const auto answers = std::make_shared<Answers>();
  open_[++last_id_] = answers;
  for (const NodeId id : nodes) {
    if (!around_.wire().IsConnected(id) || around_.wire().QueuedBytes(id) >= kPublishedBytes)
      continue;
    around_.wire().SendToPeer(id, ClientQuery{last_id_, {argv.begin(), argv.end()}});
    if (groups_.far_nodes().contains(id) ? groups_.Reaches(id) : !liveness_.IsSilent(id))
      answers->awaited.insert(id);
  }
  answers->missed = std::move(nodes);
  return answers;
}

std::shared_ptr<ClientSurvey::Answers> ClientSurvey::AskAll(store::Argv argv) {
  const std::shared_ptr<Answers> answers = Ask(Others(), argv);
  answers->misses_unknown = !KnowsAll();
  return answers;
}

std::shared_ptr<ClientSurvey::Answers> ClientSurvey::AskAllSinceNow(store::Argv argv) {
  const std::shared_ptr<Answers> answers = AskAll({});
  answers->untimed = answers->missed;
  answers->argv.assign(argv.begin(), argv.end());
  return answers;
}

void ClientSurvey::WithdrawTimed() {
  for (const auto& [id, open] : open_) {
    const std::shared_ptr<Answers> answers = open.lock();
    if (answers == nullptr) continue;
    for (const NodeId node : std::exchange(answers->untimed, {})) {
      answers->awaited.erase(node);
      answers->missed.erase(node);
    }
  }
}

// The asker has checked the user's rights.
void ClientSurvey::OnQuery(NodeId from, const ClientQuery& query) {
  ClientAnswer answer{query.id, {}};
  resp::Reply reply(&answer.reply, resp::Protocol::kResp2);
  if (query.argv.empty()) {
    reply.BulkInteger(around_.now().boot_us);
  } else {
    const BorrowedArgv argv(query.argv.begin(), query.argv.end());
    const store::CommandRow* const row = index_.FindFor(argv);
    if (row == nullptr || row->scope != store::Scope::kAllClients ||
        !store::CheckArity(*row, argv.size()))
      return;
    Session asker;
    asker.source = Source::kOwnCommands;
    store::LocalCall call{node_, asker, argv, *row, reply};
    row->local(call);
  }
  if (answer.reply.size() <= kMaxRequestBytes) around_.wire().SendToPeer(from, std::move(answer));
}

void ClientSurvey::OnAnswer(NodeId from, ClientAnswer answer) {
  const auto found = open_.find(answer.id);
  const std::shared_ptr<Answers> answers = found == open_.end() ? nullptr : found->second.lock();
  if (answers == nullptr || answer.reply.empty()) return;
  if (answers->untimed.erase(from) > 0) {
    ClientQuery query{answer.id, answers->argv};
    query.argv.emplace_back(resp::ReplyView(answer.reply).Text());
    return around_.wire().SendToPeer(from, std::move(query));
  }
  answers->awaited.erase(from);
  if (!answer.reply.starts_with('-') && answers->missed.erase(from) > 0)
    answers->replies[from] = std::move(answer.reply);
}

}  // namespace kvorum::server
