// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/dispatcher.h"

#include <string>
#include <utility>

#include "resp/format.h"
#include "server/config/limits.h"
#include "server/node/acl/access.h"
#include "server/node/audit/audit_log.h"
#include "server/node/capacity/room.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/cross_shard/script_spread.h"
#include "server/node/dispatch/abandoned.h"
#include "server/node/dispatch/busy_clients.h"
#include "server/node/dispatch/router.h"
#include "server/node/dispatch/slot_gate.h"
#include "server/node/dispatch/too_new.h"
#include "server/node/edits/file_edits.h"
#include "server/node/execute/reads.h"
#include "server/node/push/notifications.h"
#include "server/node/redis_sync/importer.h"
#include "server/node/session/connection_setup.h"
#include "server/node/session/pause.h"
#include "store/command/opcode.h"
#include "store/command/pubsub_replies.h"

namespace kvorum::server {
namespace {

// CONFIG GET shows passwords, ACL GENPASS makes one, and errors repeat arguments.
bool MayShowSecrets(const store::CommandRow& row) {
  return row.Has(store::kFlagAdmin) || row.Has(store::kFlagNoAuth) ||
         row.Has(store::kFlagSeesUsers) || row.topic() == store::Topic::kServer;
}

std::string ErrorWhileSubscribed(const store::CommandRow& row) {
  return "ERR Can't execute '" + std::string(row.name) +
         "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
         "context";
}

// redis-cli --ldb ignores the error of SCRIPT DEBUG, and tells its user that the script's writes
// will be undone.
constexpr std::string_view kErrNoDebugger =
    "ERR the script was not run: this connection has sent SCRIPT DEBUG, and Kvorum has no debugger "
    "that could undo its writes. Send SCRIPT DEBUG NO to run scripts for real";

// The arity may be wrong, because valkey-cli adds the name of an engine.
void NoteDebugMode(Session& session, const Request& request, const store::CommandRow* row) {
  if (row == nullptr || !row->Has(store::kFlagAsksForDebugger) || !IsOwnClient(session.source) ||
      request.argv.size() < 3)
    return;
  const auto is = [&](std::string_view mode) {
    return resp::EqualsIgnoreCase(request.argv[2], mode);
  };
  if (is("yes") || is("sync")) session.debugs_from = request.sequence;
  if (is("no")) session.debugs_from = 0;
}

bool ExpectsDebugger(const Session& session, const Request& request, const store::CommandRow& row) {
  return session.debugs_from != 0 && request.sequence > session.debugs_from &&
         (row.opcode == store::Opcode::kEval || row.opcode == store::Opcode::kEvalsha);
}

// The request's user depends on whether an earlier transaction with AUTH runs. No request passes
// such a transaction, so it is the last one.
bool AwaitsLogin(const Session& session, const Request& request) {
  if (session.epilogues.empty()) return false;
  const auto& [sequence, epilogue] = *session.epilogues.rbegin();
  return epilogue.sender && sequence < request.sequence;
}

// A connection above maxclients may log in, look at the node and administer it. PING fails, so that
// pools and health checks do not take the connection for a usable one.
bool AdmitSpare(Session& session, const Request& request, const store::CommandRow& row) {
  // The node has rewritten a request that it had admitted.
  if (session.calls[request.sequence].row != nullptr) return true;
  if (row.Has(store::kFlagAdmin) || row.Has(store::kFlagKillsScript)) {
    if (session.authenticated && !Access::Check(session, row, request))
      session.spare = Spare::kAdministers;
    return true;
  }
  if (row.topic() == store::Topic::kConnection)
    return row.Has(store::kFlagNoAuth) || row.Has(store::kFlagWhileJoining) ||
           SetsUpConnection(request.argv);
  return row.topic() == store::Topic::kRaft || row.topic() == store::Topic::kCluster ||
         (row.topic() == store::Topic::kServer && row.route == store::Route::kLocal);
}

}  // namespace

// nullptr: the error was written.
const store::CommandRow* Dispatcher::RowOf(const Session& session, const Request& request,
                                           resp::Reply& error) const {
  if (request.form == store::kNoOpcode) {
    // This node's own file counts at once, before the shard has its list.
    constexpr store::Setting kDisabled = store::Setting::kDisabledCommands;
    const int64_t disabled = around_.machine().settings().Get(kDisabled) |
                             around_.config().settings[static_cast<size_t>(kDisabled)].value_or(0);
    if (disabled == 0 || !IsOwnClient(session.source) ||
        !store::IsDisabled(disabled, request.argv[0])) {
      return index_.Resolve(request.argv, error);
    }
  }
  const store::CommandRow* const row =
      request.form == store::kNoOpcode ? nullptr : index_.Find(request.form);
  if (row != nullptr && store::CheckArity(*row, request.argv.size())) return row;
  store::ReplyUnknownCommand(request.argv, error);
  return nullptr;
}

// In a node's first moments, an edited line may be about to change what the command does.
bool Dispatcher::AwaitsSettings(const Session& session, const store::CommandRow& row) const {
  // Scripts see only the shard's list, which a new cluster takes from its leader's configuration.
  constexpr store::Setting kList = store::Setting::kDisabledCommands;
  const bool awaits_list =
      row.script != store::ScriptBy::kNone &&
      around_.config().settings[static_cast<size_t>(kList)] &&
      !around_.machine().settings().IsSet(kList) &&
      around_.UptimeUs() < Micros{around_.config().election_park_timeout_ms} * 1000;
  return (awaits_list || (row.route == store::Route::kWrite && file_edits_.MayApplySoon())) &&
         IsOwnClient(session.source) && session.blocked == nullptr &&
         around_.member().core().leader() != NodeId();
}

Verdict Dispatcher::Dispatch(Session& session, const Request& request) {
  if (session.remote.IsForOtherTerm(around_.member().core().term())) {
    session.link->Refuse(session, request.sequence);
    return Verdict::kDone;
  }
  if (!router_.Admits(session) || AwaitsLogin(session, request))
    return sessions_.Stalled(session, Stall::kOrder);
  std::string error;
  resp::Reply reply(&error, request.protocol);
  const store::CommandRow* row = RowOf(session, request, reply);
  if (session.spare != Spare::kNo && row != nullptr && !AdmitSpare(session, request, *row)) {
    sessions_.Close(session, Closing::kAfterReplies);
    return router_.Refuse(session, request, kTooManyClients);
  }
  if (row != nullptr && AwaitsSettings(session, *row) && session.authenticated)
    return sessions_.Stalled(session, Stall::kSoon);
  if (row != nullptr && audit_.enabled() &&
      !audit_.TryRecordCommand(session, request, *row, IsQueued(session, request, row)))
    return sessions_.Stalled(session, Stall::kSoon);
  if (row != nullptr && session.protocol == resp::Protocol::kResp2 &&
      session.SubscriptionCount() > 0 && !row->Has(store::kFlagWhileSubscribed))
    return router_.Refuse(session, request, ErrorWhileSubscribed(*row));
  if (row != nullptr && busy_.is_serving()) {
    if (const std::optional<Verdict> taken = busy_.Pass(session, request, *row)) return *taken;
  }
  NoteDebugMode(session, request, row != nullptr ? row : index_.FindFor(request.argv));
  if (const std::optional<Stall> why = scripts_.Prepare(session, request, row))
    return sessions_.Stalled(session, *why);
  if (IsQueued(session, request, row)) return Queue(session, request, row, std::move(error));
  if (row == nullptr) {
    NoteRefused(session, request);
    return router_.Deliver(session, request, error);
  }
  return DispatchKnown(session, request, *row);
}

Verdict Dispatcher::DispatchKnown(Session& session, const Request& request,
                                  const store::CommandRow& row) {
  // A command keeps its name when the node rewrites it.
  OpenCall& call = session.calls[request.sequence];
  if (call.row == nullptr) call.row = &row;
  if (row.route == store::Route::kLocal && row.Has(store::kFlagBlocking))
    call.since = OpenCall::kUntimed;
  session.last_command = &row;
  if (abandoned_.Includes(session, row)) {
    call.fate = OpenCall::Fate::kAbandoned;
    return router_.Refuse(session, request, kAbandoned);
  }
  if (session.blocked != nullptr && session.blocked->given_up) {
    return router_.RefuseWithoutLeader(session, request);
  }
  if (const std::optional<Verdict> refused = CheckUser(session, request, row)) return *refused;
  if (ExpectsDebugger(session, request, row))
    return router_.Refuse(session, request, kErrNoDebugger);
  if (IsPaused(session, request, row)) return router_.Delay(session);
  if (IsTooLarge(request.bytes()))
    return router_.Reject(session, request, row, store::kErrMaxmemoryHard);
  if (const std::optional<Verdict> taken = slots_.Pass(session, request, row)) {
    if (taken == Verdict::kDone) ShowToMonitors(session, request, row);
    return *taken;
  }
  if (importer_.AwaitsLog() && row.route != store::Route::kLocal && !row.Has(store::kFlagAdmin))
    return router_.AwaitEntry(session, request);
  if (const char* refusal = Gate(session, row, request.argv, request.database)) {
    // Behind a load balancer, the client's next connection leads to a node that serves.
    if ((refusal == Access::kErrLoadingUsers && SetsUpConnection(request.argv)) ||
        (refusal == neighbours_.Outcast() && IsOwnClient(session.source))) {
      sessions_.Close(session, Closing::kWhenIdle);
    }
    return router_.Reject(session, request, row, refusal);
  }
  std::string error;
  resp::Reply reply(&error, request.protocol);
  // The leader decides by the level in force. So check with the highest level that this release
  // knows.
  if (row.check != nullptr &&
      !row.check(request.argv, around_.machine().options().level_known, reply)) {
    return router_.Deliver(session, request, error);
  }
  if (row.Has(store::kFlagNoAuth) &&
      session.retries.HoldLogin(request.sequence, around_.now().boot_us))
    return sessions_.Stalled(session, Stall::kHeld);
  // Commands from other nodes wait at the client's own node.
  const bool waits = session.blocked != nullptr ||
                     (row.timeout != store::Timeout::kNone && WaitsHere(session.source));
  const Verdict verdict =
      waits ? router_.RunWaiting(session, request, row) : router_.Run(session, request, row);
  if (verdict == Verdict::kDone) ShowToMonitors(session, request, row);
  return verdict;
}

// Also finds the command if its arguments are wrong.
void Dispatcher::NoteRefused(Session& session, const Request& request) const {
  OpenCall& call = session.calls[request.sequence];
  call.row = index_.FindFor(request.argv);
  call.fate = OpenCall::Fate::kRejected;
}

// Each node on a request's way asks this, because each makes copies.
bool Dispatcher::IsTooLarge(size_t bytes) const {
  if (bytes <= kAlwaysFitsBytes) return false;
  uint64_t buffered = 0;
  for (const auto& [id, session] : sessions_.all()) buffered += session->BufferedBytes();
  return room_.IsTooLarge(bytes, buffered);
}

// The client's own node pauses a command, also one that another shard will execute.
bool Dispatcher::IsPaused(const Session& session, const Request& request,
                          const store::CommandRow& row) const {
  // EXEC has asked already, before it ran the first command: one of them may begin a pause.
  return pause_.Holds(session, row, request.argv) && request.form != store::ExecRow().opcode &&
         (session.authenticated || row.Has(store::kFlagNoAuth));
}

void Dispatcher::ShowToMonitors(Session& session, const Request& request,
                                const store::CommandRow& row) {
  if (notifications_.monitors().empty()) return;
  notifications_.Show(session, request, row, around_.WallMicros());
}

bool Dispatcher::IsInsideScript() const { return busy_.is_serving(); }

// Without a leader this node's table decides, because operators must get in then. A new member does
// not ask either: its answer would come only after the whole snapshot.
bool Dispatcher::AskForNewestUsers(Session& session, uint64_t sequence) {
  if (session.Owed()) return true;
  if (IsInsideScript() || !session.retries.AskUsers(sequence)) return false;
  if (access_.IsLoadingUsers()) return false;
  const Reads::Answer answer = reads_.AskReadPoint(session);
  if (answer == Reads::Answer::kNow) session.retries.UsersAreFresh();
  return answer == Reads::Answer::kLater;
}

std::optional<Verdict> Dispatcher::CheckUser(Session& session, const Request& request,
                                             const store::CommandRow& row) {
  const bool local = row.route == store::Route::kLocal;
  // Only this node knows the user so far. ACL must not found the table before the file does.
  if (access_.AwaitsUsers() && session.authenticated && !session.login.name.empty()) {
    const bool unknown =
        session.login.limits != nullptr || session.login.name != store::kDefaultUser;
    const bool acl = row.Has(store::kFlagSeesUsers);
    if (acl || (unknown && (!local || row.Has(store::kFlagBlocking))))
      return router_.AwaitEntry(session, request);
  }
  if (access_.AwaitsUsers() && row.opcode == store::Opcode::kMergeShared)
    return router_.AwaitEntry(session, request);
  if (!local && session.authenticated && session.login.limits == nullptr) return std::nullopt;
  const std::optional<store::Denial> denial =
      session.authenticated ? Access::Check(session, row, request) : std::nullopt;
  const bool dangerous =
      local && session.authenticated && row.Has(store::kFlagAdmin) && access_.table().exists();
  // A refusal by an outdated table would be wrong, too. A guest's node has accepted its login.
  const bool doubtful = denial || (!session.authenticated && LogsInElsewhere(session.source));
  const bool acl = row.Has(store::kFlagSeesUsers) && session.authenticated;
  if ((doubtful || dangerous || acl) && session.blocked == nullptr &&
      AskForNewestUsers(session, request.sequence)) {
    return sessions_.Stalled(session, Stall::kOrder);
  }
  if (!denial) return std::nullopt;
  const std::string error = access_.Refuse(session, *denial, "toplevel");
  if (session.transaction != nullptr && request.sequence > session.transaction->from) {
    session.transaction->refused = true;
    // Only EXEC ends a transaction and has optional keys.
    if (row.Has(store::kFlagEndsMulti) && row.MovesKeys() && request.argv.size() > 1) {
      notifications_.watchers().DiscardTransaction(session);
      return router_.Refuse(session, request, std::string(kExecAborted) + error);
    }
  }
  return router_.Refuse(session, request, error);
}

// All reasons to refuse a command before its arguments are looked at. Returns the error text.
const char* Dispatcher::Gate(const Session& session, const store::CommandRow& row, store::Argv argv,
                             uint8_t database) const {
  if (!session.authenticated && !row.Has(store::kFlagNoAuth)) {
    return store::kNoAuth.data();
  }
  if (access_.RefusesWhileLoading(session, row)) return Access::kErrLoadingUsers;
  // Tools take whoever answers SENTINEL for a Sentinel, and show no data there. So a port of its
  // own for it makes the others plain servers.
  const bool of_sentinel = row.topic() == store::Topic::kSentinel;
  if (session.kind == PortKind::kSentinel) {
    const bool about_server = row.topic() == store::Topic::kServer &&
                              row.route == store::Route::kLocal && !row.Has(store::kFlagAdmin);
    if (!of_sentinel && !about_server && row.topic() != store::Topic::kConnection &&
        row.topic() != store::Topic::kPubsub) {
      return "ERR unknown command: this port is for SENTINEL; ask it for the master's address";
    }
  } else if (of_sentinel && around_.config().sentinel_port != 0) {
    return "ERR unknown command 'SENTINEL': this node answers it on its sentinel-port";
  }
  // Clients ask CLUSTER commands on this port to find out whether they need slots: they do not. And
  // the port promises the newest data, so it refuses READONLY. Some clients compare the whole text.
  if (session.kind == PortKind::kProxy && row.scope == store::Scope::kClusterPort) {
    return "ERR This instance has cluster support disabled";
  }
  if (const char* const outcast = neighbours_.Outcast();
      outcast != nullptr && row.route != store::Route::kLocal &&
      (IsOwnClient(session.source) || !row.Has(store::kFlagAdmin)))
    return outcast;
  // This node hears no messages of the others. In a retired shard it keeps running, and Farewell
  // closes the connections of subscribers instead.
  if (row.Has(store::kFlagPubsub) && !neighbours_.Retired().empty() &&
      !(neighbours_.Retired() == kShardRetired &&
        (row.name == "subscribe" || row.name == "psubscribe"))) {
    return neighbours_.Retired().data();
  }
  // Nor does it hear of revoked passwords, so it must not act on the others' clients.
  if (row.scope == store::Scope::kAllClients && session.IsStandalone() &&
      !neighbours_.Retired().empty())
    return neighbours_.Retired().data();
  if (!around_.member().core().IsLeader()) return nullptr;  // the leader decides the rest
  if (row.route != store::Route::kWrite) return nullptr;
  return room_.Refusal(row, argv, database);
}

// A command from before MULTI may come back, because its batch was lost. It is not part of the
// transaction.
bool Dispatcher::IsQueued(const Session& session, const Request& request,
                          const store::CommandRow* row) {
  return session.transaction != nullptr && request.form == store::kNoOpcode &&
         request.sequence > session.transaction->from &&
         (row == nullptr || !row->Has(store::kFlagEndsMulti));
}

// `error` is why there is no row. An error now makes EXEC fail.
Verdict Dispatcher::Queue(Session& session, const Request& request, const store::CommandRow* row,
                          std::string error) {
  OpenTransaction& transaction = *session.transaction;
  resp::Reply reply(&error, request.protocol);
  const size_t bytes = request.bytes();
  if (row != nullptr) {
    const std::optional<std::string> elsewhere = slots_.Queue(session, request, *row);
    const char* const refusal = Gate(session, *row, request.argv, transaction.database);
    const std::optional<std::string> moved = router_.Redirection(session, *row, request.argv);
    const std::optional<store::Denial> denial =
        Access::Check(session, *row, {request.argv, transaction.database});
    // A follower may not have applied the newest users or the raise of the level yet.
    const bool too_new = row->level > around_.machine().feature_level();
    if ((denial || too_new) && AskForNewestUsers(session, request.sequence))
      return sessions_.Stalled(session, Stall::kOrder);
    if (denial) {
      reply.Error(access_.Refuse(session, *denial, "multi"));
    } else if (ExpectsDebugger(session, request, *row)) {
      reply.Error(kErrNoDebugger);
    } else if (elsewhere && !elsewhere->empty()) {
      reply.Error(*elsewhere);
    } else if (refusal != nullptr && !elsewhere) {
      reply.Error(refusal);
    } else if (row->Has(store::kFlagNoMulti)) {
      reply.Error("ERR Command not allowed inside a transaction");
    } else if (moved.has_value()) {
      reply.Error(*moved);
    } else if (too_new && session.retries.HasFreshUsers(request.sequence)) {
      ReplyTooNew(*row, request, reply);
    } else if (transaction.bytes + bytes > kMaxTransactionBytes) {
      reply.Error("ERR the transaction is too large");
    }
  }
  const bool queued = error.empty();
  // EXEC tests all its passwords at once, so each waits when it is queued.
  const bool logs_in = queued && row->Has(store::kFlagNoAuth);
  if (logs_in &&
      session.retries.HoldLogin(request.sequence, around_.now().boot_us, transaction.logins))
    return sessions_.Stalled(session, Stall::kHeld);
  queued ? reply.Simple("QUEUED") : NoteRefused(session, request);
  const Verdict verdict = router_.Deliver(session, request, error);
  if (verdict == Verdict::kStalled) return verdict;  // the command is decided again later
  if (queued) {
    transaction.bytes += bytes;
    if (logs_in) ++transaction.logins;
    if (row->route == store::Route::kLocal && row->reach == store::Reach::kNamedDatabases) {
      const int64_t number = resp::ParseInteger(request.argv[1]).value_or(-1);
      if (number >= 0 && number < store::kDatabases)
        transaction.database = static_cast<uint8_t>(number);
    }
    if (row->Has(store::kFlagAdmin)) transaction.has_admin = true;
    if (IsBarrier(*row)) transaction.alone = true;
    if (store::PubsubRowOf(request.argv) != nullptr) transaction.has_pubsub = true;
    if (row->route == store::Route::kLocal && MayShowSecrets(*row)) transaction.confidential = true;
    transaction.queued.emplace_back(request.argv.begin(), request.argv.end());
  } else {
    transaction.refused = true;
  }
  return verdict;
}

}  // namespace kvorum::server
