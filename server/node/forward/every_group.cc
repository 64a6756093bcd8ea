// SPDX-License-Identifier: Apache-2.0
#include "server/node/forward/every_group.h"

#include <algorithm>

#include "store/command/opcode.h"

namespace kvorum::server {

bool EveryGroup::IsFor(const Session& session, const store::CommandRow& row) {
  if (LogsInElsewhere(session.source) || session.login.name.empty()) return false;
  if (row.Has(store::kFlagChangesUsers)) return row.opcode != store::Opcode::kAclSave;
  // Cluster clients send SCRIPT LOAD and FUNCTION LOAD to each group themselves.
  return session.kind == PortKind::kProxy && row.route == store::Route::kWrite &&
         !row.TakesKeys() && row.topic() == store::Topic::kScripting;
}

Verdict EveryGroup::Run(Session& session, const Request& request) {
  if (session.Owed()) return sessions_.Stalled(session, Stall::kOrder);
  const Config& config = around_.config();
  const Micros patience =
      (Micros{config.election_park_timeout_ms} + config.indoubt_timeout_ms) * 1000;
  const auto shared = runs_.emplace_back(std::make_shared<Senders>());
  const auto check = [this, &session, login = session.login, owned = Own(request), shared](
                         resp::Reply& reply, bool last) {
    Senders& senders = *shared;
    // A group may divide meanwhile.
    if (!last) AddSenders(login, owned, senders);
    const auto answered = [](const auto& one) { return !one.second->output.empty(); };
    if (!last && !std::ranges::all_of(senders, answered)) return Wait::Answer::kNotYet;
    Reply(senders, reply);
    for (const auto& [branch, sender] : senders) {
      session.last_write = std::max(session.last_write, sender->last_write);
    }
    return Wait::Answer::kReplied;
  };
  waits_.Begin(session, Own(request), around_.now().boot_us + patience, check);
  return Verdict::kDone;
}

void EveryGroup::AddSenders(const Login& login, const OwnedRequest& request, Senders& senders) {
  for (const auto& [branch, record] : groups_.records()) {
    if (senders.contains(branch)) continue;
    Session& sender = *(senders[branch] = &sessions_.Open(Source::kFanOut, PortKind::kProxy));
    sender.peer_address = "node-" + std::to_string(around_.config().node_id.value()) + ":0";
    sender.authenticated = true;
    sender.login = login;
    sender.across.only = branch;
    OwnedRequest copy = request;
    copy.mute = false;
    sessions_.PutBack(sender, std::move(copy));
  }
}

void EveryGroup::Reply(const Senders& senders, resp::Reply& reply) const {
  const auto own = senders.find(groups_.branch());
  const std::string here = own == senders.end() ? "" : own->second->output;
  std::string lacking;
  bool alike = !here.empty();
  for (const auto& [branch, sender] : senders) {
    const std::string& output = sender->output;
    alike &= output == here;
    if (!output.empty() && !output.starts_with('-')) continue;
    lacking += "; slots " + groups_.records().at(branch).slots.Text() + ": " +
               (output.empty() ? "no answer" : output.substr(1, output.size() - 3));
  }
  if (alike || (lacking.empty() && !here.empty())) return reply.Raw(here);
  reply.Error("INDOUBT some groups may lack this change" + lacking);
}

void EveryGroup::CloseFinished() {
  std::erase_if(runs_, [this](const std::shared_ptr<Senders>& senders) {
    if (senders.use_count() > 1) return false;
    for (const auto& [branch, sender] : *senders) close_(*sender);
    return true;
  });
}

}  // namespace kvorum::server
