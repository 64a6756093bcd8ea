// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatcher.h"

#include <string>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {

// nullptr: the error was written.
const store::CommandRow* Dispatcher::RowOf(const Request& request, resp::Reply& error) const {
  if (request.form == store::Opcode::kNone) return index_.Resolve(request.argv, error);
  const store::CommandRow* const row = index_.Find(request.form);
  if (row != nullptr && store::CheckArity(*row, request.argv.size())) return row;
  store::ReplyUnknownCommand(request.argv, error);
  return nullptr;
}

Verdict Dispatcher::Dispatch(Session& session, const Request& request) {
  if (session.kind == PortKind::kRemote && session.remote.term != around_.member().core().term()) {
    guests_.Refuse(session, request.sequence);
    return Verdict::kDone;
  }
  std::string error;
  resp::Reply reply(&error, request.protocol);
  const store::CommandRow* const row = RowOf(request, reply);
  if (row != nullptr && session.protocol == resp::Protocol::kResp2 &&
      session.SubscriptionCount() > 0 && !row->Has(store::kFlagWhileSubscribed)) {
    return router_.Refuse(
        session, request,
        "ERR Can't execute '" + std::string(row->name) +
            "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
            "in this context");
  }
  if (IsQueued(session, request, row)) return Queue(session, request, row, std::move(error));
  if (row == nullptr) {
    const Verdict refused = router_.Deliver(session, request, error);
    const store::CommandRow* const known =
        refused == Verdict::kDone ? index_.FindFor(request.argv) : nullptr;
    if (known != nullptr) stats_.Of(*known).rejected.Add();
    return refused;
  }
  session.last_command = row;
  if (const char* refusal = Gate(session, *row, request.argv)) {
    stats_.Of(*row).rejected.Add();
    const bool whole = row->opcode == store::Opcode::kExec;
    return router_.Refuse(
        session, request,
        (whole ? "EXECABORT Transaction discarded because of: " : "") + std::string(refusal));
  }
  // The leader decides by the level in force. So check with the highest level that this release
  // knows.
  if (row->check != nullptr &&
      !row->check(request.argv, around_.machine().options().level_known, reply)) {
    const Verdict refused = router_.Deliver(session, request, error);
    if (refused == Verdict::kDone) {
      stats_.count().commands.Add();
      stats_.Of(*row).calls.Add();
      stats_.Of(*row).failed.Add();
    }
    return refused;
  }
  if (!session.authenticated && DelayGuesser(session))
    return sessions_.Stalled(session, Stall::kHeld);
  // EXEC has asked already, before it ran the first command: one of them may begin a pause.
  const bool asked = request.form == store::ExecRow().opcode;
  if (!asked && pause_.Holds(session, *row, request.argv))
    return sessions_.Stalled(session, Stall::kPaused);
  // A blocked command comes again when its keys get something, and counts once.
  const bool again = session.blocked != nullptr;
  if (!again) stats_.count().commands.Add();
  // Commands from other nodes wait at the client's own node.
  const bool waits =
      again || (row->timeout != store::Timeout::kNone && session.kind != PortKind::kRemote);
  const Verdict verdict =
      waits ? router_.RunWaiting(session, request, *row) : router_.Run(session, request, *row);
  if (verdict == Verdict::kDone) {
    if (!again) stats_.Of(*row).calls.Add();
    if (!notifications_.monitors().empty()) {
      notifications_.Show(session, request, *row, around_.WallMicros());
    }
  }
  return verdict;
}

// All reasons to refuse a command before its arguments are looked at. Returns the error text.
const char* Dispatcher::Gate(const Session& session, const store::CommandRow& row,
                             store::Argv argv) const {
  if (!session.authenticated && !row.Has(store::kFlagNoAuth)) {
    return "NOAUTH Authentication required.";
  }
  // Tools take whoever answers SENTINEL for a Sentinel, and show no data there. So a port of its
  // own for it makes the others plain servers.
  const bool of_sentinel = row.docs.group == "sentinel";
  if (session.kind == PortKind::kSentinel) {
    const bool about_server = row.docs.group == "server" && row.route == store::Route::kLocal &&
                              !row.Has(store::kFlagAdmin);
    if (!of_sentinel && !about_server && row.docs.group != "connection" &&
        row.docs.group != "pubsub") {
      return "ERR unknown command: this port is for SENTINEL; ask it for the master's address";
    }
  } else if (of_sentinel && around_.config().sentinel_port != 0) {
    return "ERR unknown command 'SENTINEL': this node answers it on its sentinel-port";
  }
  // Clients ask CLUSTER commands on this port to find out whether they need slots: they do not. And
  // the port promises the newest data, so it refuses READONLY.
  if (session.kind == PortKind::kProxy && row.docs.group == "cluster") {
    return "ERR This instance has cluster support disabled";
  }
  // This node hears no messages of the others.
  if (row.Has(store::kFlagPubsub) && !neighbours_.Retired().empty()) {
    return neighbours_.Retired().data();
  }
  if (!around_.member().core().IsLeader()) return nullptr;  // the leader decides the rest
  if (row.route != store::Route::kWrite) return nullptr;
  return room_.Refusal(row, argv);
}

// A client without authentication may only authenticate or leave. After wrong passwords it waits.
bool Dispatcher::DelayGuesser(Session& session) const {
  if (session.held_until == 0) {
    const Micros delay = guesses_.Delay(session.peer_address, around_.now().boot_us);
    session.held_until = delay == 0 ? 0 : around_.now().boot_us + delay;
  }
  if (around_.now().boot_us < session.held_until) return true;
  session.held_until = 0;
  return false;
}

// A command from before MULTI may come back, because its batch was lost. It is not part of the
// transaction.
bool Dispatcher::IsQueued(const Session& session, const Request& request,
                          const store::CommandRow* row) {
  return session.transaction != nullptr && request.form == store::Opcode::kNone &&
         request.sequence > session.transaction->from &&
         (row == nullptr || !row->Has(store::kFlagEndsMulti));
}

// `error` is why there is no row. An error now makes EXEC fail.
Verdict Dispatcher::Queue(Session& session, const Request& request, const store::CommandRow* row,
                          std::string error) {
  OpenTransaction& transaction = *session.transaction;
  resp::Reply reply(&error, request.protocol);
  size_t bytes = 0;
  for (const std::string_view argument : request.argv) bytes += argument.size();
  if (row != nullptr) {
    const char* const refusal = Gate(session, *row, request.argv);
    const std::optional<std::string> moved = router_.Redirection(session, *row, request.argv);
    if (refusal != nullptr) {
      reply.Error(refusal);
    } else if (row->Has(store::kFlagNoMulti)) {
      reply.Error("ERR Command not allowed inside a transaction");
    } else if (moved.has_value()) {
      reply.Error(*moved);
    } else if (row->level > around_.machine().feature_level() &&
               around_.member().core().IsLeader() && around_.member().KnowsFeatureLevel()) {
      // A follower may not have applied the raise yet, so there EXEC decides.
      store::ReplyUnknownCommand(request.argv, reply);
    } else if (transaction.bytes + bytes > kMaxTransactionBytes) {
      reply.Error("ERR the transaction is too large");
    }
  }
  const bool queued = error.empty();
  if (queued) reply.Simple("QUEUED");
  const Verdict verdict = router_.Deliver(session, request, error);
  if (verdict == Verdict::kStalled) return verdict;  // the command is decided again later
  if (queued) {
    transaction.bytes += bytes;
    transaction.queued.emplace_back(request.argv.begin(), request.argv.end());
  } else {
    transaction.refused = true;
  }
  return verdict;
}

}  // namespace kvorum::server
