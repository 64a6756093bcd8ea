// SPDX-License-Identifier: Apache-2.0
#include "server/node/acl/client_line.h"

#include "server/node/push/tracking.h"

namespace kvorum::server {

std::string ClientFlags(const Session& session, bool monitors) {
  std::string flags;
  if (monitors) flags += 'O';
  if (session.replica.follows_by != nullptr) flags += 'S';
  if (session.SubscriptionCount() > 0) flags += 'P';
  if (session.transaction != nullptr) flags += 'x';
  if (session.Waits()) flags += 'b';
  if (const ClientTracking* const tracking = session.tracking.get()) {
    flags += 't';
    if (tracking->broken) flags += 'R';
    if (tracking->mode == ClientTracking::Mode::kBroadcast) flags += 'B';
  }
  if (session.watch_broken) flags += 'd';
  if (session.closing()) flags += session.killed() ? 'A' : 'c';
  if (session.readonly) flags += 'r';
  if (session.no_evict) flags += 'e';
  if (session.no_touch) flags += 'T';
  return flags.empty() ? "N" : flags;
}

std::string ClientLine(const Session& session, bool monitors, Micros now) {
  const auto number = [](auto value) { return std::to_string(value); };
  const size_t unparsed = session.input.size() - session.parsed;
  const size_t room = session.input.capacity() - session.input.size();
  const size_t total = sizeof(Session) + session.input.capacity() + session.output.capacity();
  std::string line = "id=" + number(session.id);
  const auto add = [&line](std::string_view name, std::string_view value) {
    line.append(" ").append(name).append("=").append(value);
  };
  add("addr", session.peer_address);
  add("laddr", session.local_address);
  add("fd", number(session.socket));
  add("name", session.name);
  add("age", number((now - session.opened_at) / 1'000'000));
  add("idle", number((now - session.last_active) / 1'000'000));
  add("flags", ClientFlags(session, monitors));
  add("db", number(unsigned{session.database}));
  add("sub", number(session.subscriptions[static_cast<size_t>(Subject::kChannel)].size()));
  add("psub", number(session.subscriptions[static_cast<size_t>(Subject::kPattern)].size()));
  add("ssub", number(session.subscriptions[static_cast<size_t>(Subject::kShardChannel)].size()));
  const OpenTransaction* const transaction = session.transaction.get();
  add("multi", transaction == nullptr ? "-1" : number(transaction->queued.size()));
  add("qbuf", number(unparsed));
  add("qbuf-free", number(room));
  add("argv-mem", "0");
  add("multi-mem", number(transaction == nullptr ? 0 : transaction->bytes));
  add("rbs", number(session.output.capacity()));
  add("rbp", number(session.output.capacity()));
  add("obl", number(session.output.size()));
  add("oll", "0");
  add("omem", number(session.output.size()));
  add("tot-mem", number(total));
  add("events", session.output.empty() ? "r" : "rw");
  add("cmd", session.last_command == nullptr ? "NULL" : session.last_command->name);
  add("user", session.login.name);
  add("redir", session.tracking == nullptr ? "-1" : number(session.tracking->redirect));
  add("resp", number(static_cast<int>(session.protocol)));
  add("lib-name", session.library_name);
  add("lib-ver", session.library_version);
  add("watch", number(session.watched.size() + session.across.watched.size()));
  add("capa", session.takes_redirects ? "r" : "");
  add("tot-net-in", number(session.bytes_in));
  add("tot-net-out", number(session.bytes_out));
  add("tot-cmds", number(session.commands));
  add("tot-usec", number(session.account.used / kNsPerUs));
  return line;
}

}  // namespace kvorum::server
