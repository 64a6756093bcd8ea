// SPDX-License-Identifier: Apache-2.0
#include "server/commands/client_list.h"

#include <utility>

#include "resp/reply_reader.h"
#include "server/commands/client_filter.h"
#include "server/node/acl/client_line.h"
#include "server/node/cluster/client_survey.h"
#include "server/node/execute/wait_list.h"
#include "server/node/push/notifications.h"

namespace kvorum::server {

std::string DescribeClient(const Node& node, const Session& session) {
  return ClientLine(session, node.notifications().monitors().Has(session), node.now().boot_us) +
         "\n";
}

void ListClients(LocalCall& call) {
  ClientFilter filter(call, /*kills=*/false);
  if (!filter.Parse()) return;
  ClientSurvey& survey = call.node.client_survey();
  const bool asks_others = survey.ReachesOthers(call.session);
  // A list of all nodes has a relayed client at its own node.
  const bool is_part = asks_others || ClientSurvey::IsAsker(call.session);
  std::string text;
  for (const auto& [id, session] : call.node.sessions().all()) {
    const bool is_listed = is_part ? IsOwnClient(session->source) : IsListed(session->source);
    if (is_listed && !session->closed() && filter.Matches(*session))
      text += DescribeClient(call.node, *session);
  }
  if (!asks_others) return call.reply.Verbatim("txt", text);
  call.node.waits().Begin(call, survey.Deadline(),
                          [text = std::move(text), answers = survey.AskAll(call.argv)](
                              resp::Reply& reply, bool last) mutable {
                            if (!answers->awaited.empty() && !last) return Wait::Answer::kNotYet;
                            for (const auto& [node, answer] : answers->replies)
                              text += resp::ReplyView(answer).Text();
                            reply.Verbatim("txt", text);
                            return Wait::Answer::kReplied;
                          });
}

}  // namespace kvorum::server
