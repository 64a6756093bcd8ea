// SPDX-License-Identifier: Apache-2.0
#include "server/net/spare_clients.h"

#include <algorithm>
#include <memory>
#include <tuple>

#include "server/config/limits.h"
#include "server/node/session/statistics.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

// For a user who lacks some rights.
bool MayKillClients(const Node& node, const Session& session) {
  if (!session.authenticated || session.login.limits == nullptr) return false;
  constexpr std::string_view kArgv[] = {"client", "kill"};
  const store::CommandRow* const row =
      store::CommandIndex::FindSubcommand(*node.commands().Find(kArgv[0]), kArgv[1]);
  return !session.login.limits->Check(*row, kArgv, 0);
}

}  // namespace

void SpareClients::Opened(Connection& connection) {
  connection.session()->spare = Spare::kYes;
  clients_.push_back({&connection, connection.session()});
  Promote();
  if (clients_.size() <= kSpareClients) return;
  // A burst of new connections displaces its own, and not an operator who has logged in.
  const auto is_silent = [](const Client& client) { return client.session->commands == 0; };
  const bool is_burst = 2 * std::ranges::count_if(clients_, is_silent) > std::ssize(clients_);
  // The error must not look like the reply to a command that runs.
  TurnAway(*std::ranges::min_element(clients_, {}, [&](const Client& client) {
    const Session& session = *client.session;
    const bool may_be_operator =
        is_silent(client) ? !is_burst : session.authenticated && session.login.limits == nullptr;
    // Applications that log in and are refused come and go, so an operator is soon among the
    // oldest.
    const bool is_senior =
        may_be_operator && !is_silent(client) && &client < &clients_[kSpareClients / 4];
    return std::tuple(session.Owed(), client.connection == &connection, session.spare, is_senior,
                      may_be_operator, MayKillClients(node_, session), session.last_active);
  }));
}

void SpareClients::Closed(const Connection& connection) {
  const auto client = std::ranges::find(clients_, &connection, &Client::connection);
  if (client == clients_.end()) return;
  if (client->session->spare != Spare::kAdministers)
    node_.stats().count().connections_rejected.Add();
  clients_.erase(client);
}

void SpareClients::Tend() {
  if (clients_.empty()) return;
  Promote();
  for (const Client client : std::vector(clients_)) {
    const Session& session = *client.session;
    const Micros idle = node_.now().boot_us - std::max(session.last_active, session.replied_at);
    if (!session.Owed() && session.stall == Stall::kNone &&
        idle > (session.commands == 0 ? kSpareSilentUs : kSpareIdleUs))
      TurnAway(client);
  }
}

void SpareClients::Promote() {
  const int64_t all = node_.stats().count().connections.Get();
  while (!clients_.empty() && all - std::ssize(clients_) < node_.config().maxclients) {
    clients_.front().session->spare = Spare::kNo;
    clients_.erase(clients_.begin());
  }
}

// The descriptor is closed at once, because a flood must not use up those that the log needs.
void SpareClients::TurnAway(Client client) {
  const std::shared_ptr<Connection> connection = client.connection->shared_from_this();
  Session& session = *client.session;
  if (!session.closing() && session.stall == Stall::kNone)
    resp::Reply(&session.output, session.protocol).Error(kTooManyClients);
  connection->Transmit();
  connection->Close();
}

}  // namespace kvorum::server
