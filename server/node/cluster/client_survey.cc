// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/client_survey.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"
#include "server/node/session/local_call.h"

namespace kvorum::server {

std::set<NodeId> ClientSurvey::Others() const {
  std::set<NodeId> nodes;
  for (const NodeId id : around_.member().core().configuration().Members()) {
    if (around_.wire().IsConnected(id) && !liveness_.IsSilent(id)) nodes.insert(id);
  }
  for (const auto& [id, far] : groups_.far_nodes()) {
    if (groups_.Reaches(id)) nodes.insert(id);
  }
  nodes.erase(around_.config().node_id);
  return nodes;
}

Micros ClientSurvey::Deadline() const {
  constexpr Micros kLeastPatienceUs = 1'000'000;
  return around_.now().boot_us +
         std::max(kLeastPatienceUs, around_.member().core().election_timeout_us());
}

std::shared_ptr<const ClientSurvey::Answers> ClientSurvey::Ask(std::set<NodeId> nodes,
                                                               store::Argv argv) {
  std::erase_if(open_, [](const auto& one) { return one.second.expired(); });
  const auto answers = std::make_shared<Answers>(Answers{std::move(nodes), {}});
  open_[++last_id_] = answers;
  for (const NodeId id : answers->missing)
    around_.wire().SendToPeer(id, ClientQuery{last_id_, {argv.begin(), argv.end()}});
  return answers;
}

// The asker has checked the user's rights.
void ClientSurvey::OnQuery(NodeId from, const ClientQuery& query) {
  const BorrowedArgv argv(query.argv.begin(), query.argv.end());
  const store::CommandRow* const row = argv.empty() ? nullptr : index_.FindFor(argv);
  if (row == nullptr || !row->Has(store::kFlagSurveys) || !store::CheckArity(*row, argv.size()))
    return;
  Session asker;
  asker.source = Source::kOwnCommands;
  ClientAnswer answer{query.id, {}};
  resp::Reply reply(&answer.reply, resp::Protocol::kResp2);
  store::LocalCall call{node_, asker, argv, *row, reply};
  row->local(call);
  if (answer.reply.size() <= kMaxRequestBytes) around_.wire().SendToPeer(from, std::move(answer));
}

void ClientSurvey::OnAnswer(NodeId from, ClientAnswer answer) {
  const auto found = open_.find(answer.id);
  const std::shared_ptr<Answers> answers = found == open_.end() ? nullptr : found->second.lock();
  if (answers != nullptr && answers->missing.erase(from) > 0)
    answers->replies[from] = std::move(answer.reply);
}

}  // namespace kvorum::server
