// SPDX-License-Identifier: Apache-2.0
#include "server/node/audit/audit_log.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "resp/format.h"
#include "server/config/cluster_id.h"
#include "server/config/version.h"
#include "server/node/audit/audit_arguments.h"
#include "store/command/keys.h"

namespace kvorum::server {
namespace {

constexpr Micros kCongestionRetryUs = 1'000;

bool IsAdministration(const store::CommandRow& row) {
  return row.Has(store::kFlagAudited) ||
         (row.Has(store::kFlagAdmin) && !row.Has(store::kFlagPolled));
}

// Whether a request without a `command` event may cause a login, a denial or a script's event.
bool MayCauseEvent(const Session& session, const store::CommandRow& row, store::Argv argv,
                   uint8_t database) {
  const store::User* const user = session.login.limits.get();
  return row.Has(store::kFlagNoAuth) || row.topic() == store::Topic::kScripting ||
         (user != nullptr && user->Check(row, argv, database));
}

// Invalid numbers are left out, so a script can cause only a few different results.
std::string DatabasesOf(const store::InnerCalls::Inner& inner) {
  if (inner.row->name != "swapdb") return std::to_string(inner.database);
  std::string numbers;
  for (const std::string_view argument : inner.argv.subspan(1)) {
    const int64_t number = resp::ParseInteger(argument).value_or(-1);
    if (inner.argv.size() != 3 || number < 0 || std::cmp_greater_equal(number, store::kDatabases))
      return {};
    numbers += std::to_string(number) + " ";
  }
  return numbers;
}

std::string_view LoggedInUser(const Session& session) {
  return session.authenticated ? std::string_view(session.login.name) : std::string_view();
}

BorrowedArgv BorrowAll(std::span<const std::string> texts) { return {texts.begin(), texts.end()}; }

}  // namespace

void AuditLog::RecordProcess(std::string_view event) {
  if (!enabled()) return;
  const Config& config = around_.config();
  event_.Begin(event)
      .Text("version", VersionWithCommit())
      .Text("cluster", std::to_string(ClusterIdOf(config)))
      .Text("level", kAuditLevelNames[static_cast<size_t>(config.audit_level)]);
  Write({{"exempt", BorrowAll(config.audit_exempt_users)}});
}

void AuditLog::RecordFileEdit(std::span<const std::string> users,
                              std::span<const std::string> settings) {
  if (!enabled()) return;
  event_.Begin("file-edit");
  Write({{"users", BorrowAll(users)}, {"settings", BorrowAll(settings)}});
}

void AuditLog::RecordConnect(const Session& session) {
  if (!enabled()) return;
  BeginRun();  // A login by certificate may follow.
  const std::string_view local = session.local_address;
  Begin("connect", session, LoggedInUser(session))
      .Number("port", resp::ParseUnsigned(local.substr(local.rfind(':') + 1)).value_or(0))
      .Flag("tls", session.tls);
  Write();
}

void AuditLog::RecordDisconnect(const Session& session) {
  if (!enabled() || !IsOwnClient(session.source)) return;
  Begin("disconnect", session, LoggedInUser(session));
  Write();
}

void AuditLog::RecordLogin(const Session& session, std::string_view method, std::string_view user,
                           std::string_view result) {
  if (!enabled() || !IsFirstInRun(user, result)) return;
  Begin("auth", session, user).Text("method", method).Text("result", result);
  Write();
}

// A request that its own node refuses goes no further, so no denial is recorded by two nodes.
void AuditLog::RecordDenial(const Session& session, std::string_view user,
                            const store::Denial& denial, std::string_view context) {
  if (!enabled()) return;
  const bool is_command = denial.reason == store::Denial::Reason::kCommand;
  if (context != "toplevel" &&
      !IsFirstInRun(user, denial.ReasonName(), is_command ? denial.object : ""))
    return;
  Begin("denied", session, user)
      .Text("reason", denial.ReasonName())
      .Text("object", denial.object)
      .Text("context", context);
  Write();
}

void AuditLog::RecordScriptCall(const Session& session, std::string_view user,
                                const store::InnerCalls::Inner& inner) {
  if (!enabled() || inner.row == nullptr || !IsAdministration(*inner.row)) return;
  if (!IsFirstInRun(user, inner.row->name, DatabasesOf(inner))) return;
  Begin("command", session, user).Number("db", inner.database).Text("in", "lua");
  WriteCommand(session, *inner.row, inner.argv);
}

AuditScope AuditLog::ScopeOf(const Session& session, const Request& request,
                             const store::CommandRow& row) const {
  if (IsAdministration(row)) return AuditScope::kCommandAndResult;
  const OpenTransaction* const transaction = session.transaction.get();
  // EXEC records equal logins only once.
  if (transaction != nullptr && row.name == "auth") return AuditScope::kCommandAndResult;
  if (transaction != nullptr && row.Has(store::kFlagEndsMulti) &&
      transaction->audit > AuditScope::kNothing)
    return transaction->audit;
  const Config& config = around_.config();
  const bool is_replica_ack = session.replica.follows_by != nullptr && row.Has(store::kFlagPolled);
  if (config.audit_level == AuditLevel::kAdmin || is_replica_ack) return AuditScope::kNothing;
  // After a queued login, the command may run as a user that is not exempt.
  const bool keeps_user = transaction == nullptr || transaction->logins == 0;
  if (keeps_user && std::ranges::count(config.audit_exempt_users, session.login.name) > 0)
    return AuditScope::kNothing;
  return config.audit_level == AuditLevel::kAll || around_.machine().MayChange(row, request.argv)
             ? AuditScope::kCommandAndError
             : AuditScope::kNothing;
}

bool AuditLog::TryRecordCommand(Session& session, const Request& request,
                                const store::CommandRow& row, bool is_queued) {
  BeginRun();
  OpenCall& call = session.calls[request.sequence];
  if (!IsAudited(session.source) || call.audit != AuditScope::kUndecided) return true;
  // A change of the users may log a client in while its request waits.
  const AuditScope scope =
      session.authenticated ? ScopeOf(session, request, row) : AuditScope::kUndecided;
  const bool is_recorded = scope > AuditScope::kNothing;
  const uint8_t database = is_queued ? session.transaction->database : request.database;
  if (sink_->IsCongested() &&
      (is_recorded || MayCauseEvent(session, row, request.argv, database))) {
    retry_at_ = around_.now().boot_us + kCongestionRetryUs;
    return false;
  }
  call.audit = scope;
  if (!is_recorded) return true;
  Begin("command", session, session.login.name)
      .Number("request", request.sequence)
      .Number("db", database);
  if (is_queued) {
    // The reply QUEUED is no result, so EXEC reports one for the whole transaction.
    call.audit = AuditScope::kCommandAndError;
    session.transaction->audit = std::max(session.transaction->audit, scope);
    event_.Text("in", "multi");
  }
  WriteCommand(session, row, request.argv);
  return true;
}

void AuditLog::RecordResult(const Session& session, uint64_t sequence, const OpenCall& call,
                            std::string_view reply, Position position) {
  const std::string_view result = AuditedResult(call.row, reply);
  if (call.audit != AuditScope::kCommandAndResult && (result == "OK" || reply.empty())) return;
  event_.Begin("result")
      .Number("client", session.id)
      .Number("request", sequence)
      .Text("result", result);
  if (call.administered_node && result != "OK") event_.Flag("partial", true);
  const bool may_be_logged = call.row != nullptr && call.row->route != store::Route::kRead;
  if (may_be_logged && position.index != Index() && position.rank != Position::kWhole) {
    event_.Text("position",
                std::to_string(position.index.value()) + "." + std::to_string(position.rank));
  }
  Write();
}

bool AuditLog::IsFirstInRun(std::string_view user, std::string_view kind,
                            std::string_view subject) {
  return seen_in_run_.insert(std::string(user).append(" ").append(kind).append(" ").append(subject))
      .second;
}

// The id of a session that stands in for a client would match no other event.
AuditEvent& AuditLog::Begin(std::string_view event, const Session& session, std::string_view user) {
  event_.Begin(event);
  if (IsAudited(session.source)) event_.Number("client", session.id);
  const std::optional<Caller>& caller = session.remote.caller;
  return event_.Address(caller ? caller->address : session.peer_address).Text("user", user);
}

void AuditLog::WriteCommand(const Session& session, const store::CommandRow& row,
                            store::Argv argv) {
  store::KeyList keys;
  store::KeysOf(row, argv, keys);
  std::vector<std::string> args =
      AuditedArguments(row, argv, commands_, session.login.limits.get());
  if (row.name == "auth") {
    // An unknown name may be a password in the wrong place.
    const std::string_view user = argv.size() > 2 ? argv[1] : store::kDefaultUser;
    if (around_.machine().users().users.contains(user)) args.emplace_back(user);
  }
  event_.Text("command", row.name);
  Write({{"args", BorrowAll(args)}, {"keys", keys}});
}

void AuditLog::Write(std::initializer_list<AuditEvent::List> lists) {
  event_.WriteTo(*sink_, around_.now().wall_ms, lists);
}

}  // namespace kvorum::server
