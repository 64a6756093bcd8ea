// SPDX-License-Identifier: Apache-2.0
#include "server/node/acl/access.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/node/acl/client_line.h"
#include "server/node/audit/audit_log.h"
#include "server/node/topology/host_health.h"
#include "store/command/index.h"
#include "store/entry/as_user.h"
#include "store/entry/exec.h"
#include "store/users/user_changes.h"

namespace kvorum::server {
namespace {

bool UsesNodePassword(const store::User& user) {
  return user.name() == store::kDefaultUser && user.HasPassword(store::kNodePassword);
}

// A confirmed login outlives a change of its user. With several shards, the change may have been
// made elsewhere before the login. Then the login needs its proof again.
bool NeedsNoProof(const store::User& user, const store::UserPast* past, const Login& login) {
  if (!login.confirmed) return false;
  if (past == nullptr) return !login.far || user.enabled();
  return past->Keeps(login.version, login.time) || login.former_version == past->version;
}

// Whether requirepass was needed, and was right, is known only at the client's own node.
bool Accepts(const store::User& user, const store::UserPast* past, const Login& login) {
  if (login.confirmed && !login.far && user.serial() != login.serial) return false;
  if (NeedsNoProof(user, past, login)) return true;
  if (!user.enabled()) return false;
  if (user.nopass() || login.proof == Login::kByCertificate) return true;
  if (login.proof.empty()) return UsesNodePassword(user) && user.passwords().size() == 1;
  return user.HasPassword(login.proof);
}

}  // namespace

Access::Access(Surroundings& around, const store::CommandIndex& index, Statistics& stats,
               Sessions& sessions, const Monitors& monitors, const HostHealth& health,
               AuditLog& audit, const raft::Restart& restart, const disk::StoredLog& stored)
    : around_(around),
      index_(index),
      stats_(stats),
      sessions_(sessions),
      monitors_(monitors),
      health_(health),
      audit_(audit),
      names_users_(!around.config().users.empty()) {
  store::ReplaceUsers(configured_, around.config().users);
  store::UserTable ahead = around.machine().users();
  followed_ = ahead.version;
  store::SharedChanges shared = around.machine().shared_changes();
  store::EditHistory edits = around.machine().edit_history();
  const Index applied = around.machine().applied();
  const auto foresee = [&](const raft::Entry& entry) {
    if (entry.index <= applied || entry.type != raft::EntryType::kBatch) return Status::Ok();
    if (Status demand = around.machine().DemandOf(entry.payload.view()); !demand.ok())
      return demand;
    const uint64_t before = ahead.version;
    store::ForeseeUsers(entry.payload.view(), ahead, shared, edits,
                        around.machine().group().own.branch);
    if (ahead.version != before) foreseen_to_ = entry.index;
    return Status::Ok();
  };
  // The replay will halt at the same error.
  Status status = stored.Visit(
      applied + 1, std::min(restart.evicted.last, around.startup().users_changed_at), foresee);
  for (const raft::Entry& entry : restart.entries) {
    if (status.ok()) status = foresee(entry);
  }
  if (ahead.version != followed_) foreseen_ = std::move(ahead);
}

const store::UserTable& Access::table() const {
  if (foreseen_) return *foreseen_;
  const store::UserTable& group = around_.machine().users();
  return group.exists() ? group : configured_;
}

store::User Access::Shown(const store::User& user) const {
  store::User shown = user;
  if (!UsesNodePassword(user)) return shown;
  const std::string& password = around_.config().requirepass;
  std::string rules = "!" + std::string(store::kNodePassword);
  if (!password.empty()) {
    rules += " #" + store::HashPassword(password);
  } else if (user.passwords().size() == 1) {
    rules = "nopass";
  }
  (void)shown.Apply(store::WordsOf(rules), {});
  return shown;
}

store::UserFile Access::ShownUsers() const {
  store::UserFile users;
  for (const auto& [name, entry] : table().users)
    users[name] = Shown(*store::FindUser(table(), name)).Text();
  return users;
}

bool Access::IsOpen() const {
  const auto user = store::FindUser(table(), store::kDefaultUser);
  return Accepts(*user, nullptr, {}) && (user->nopass() || around_.config().requirepass.empty());
}

// Operators must be able to watch a join. SELECT and MULTI run, too: if they failed, the rest of a
// pipeline could be executed with another meaning when the node has caught up.
bool Access::RunsWhileLoading(const Session& session, const store::CommandRow& row) {
  const bool is_node = session.login.name.empty();
  return is_node || row.Has(store::kFlagNoAuth) || row.Has(store::kFlagWhileJoining);
}

bool Access::Admit(Session& session, Login login) {
  if (!login.name.empty()) {
    const auto user = store::FindUser(table(), login.name);
    const store::UserPast* const past = around_.machine().shared_changes().PastOf(login.name);
    if (user == nullptr || !Accepts(*user, past, login)) return false;
    if (login.time == 0 && !LogsInElsewhere(session.source)) {
      login.time = store::StampTimeOf(around_.member().log_time());
      session.logged_in_at = around_.now().boot_us;
    }
    if (!login.far) {
      login.version = past == nullptr ? 0 : past->version;
      login.former_version =
          past == nullptr || past->former.empty() ? 0 : past->former.back().version;
    }
    login.serial = user->serial();
    login.limits = user->IsLimited() ? user : nullptr;
  }
  session.login = std::move(login);
  session.SetAuthenticated(true, around_.now().boot_us);
  return true;
}

void Access::Welcome(Session& session) {
  session.login = {.name = std::string(store::kDefaultUser)};
  if (!IsOpen() || !Admit(session, session.login))
    session.SetAuthenticated(false, around_.now().boot_us);
}

bool Access::LogIn(Session& session, std::string_view name, std::string_view password) {
  if (name.empty()) return false;
  const std::string hash = store::HashPassword(password);
  if (Admit(session, {.name = std::string(name), .proof = hash})) return true;
  if (name != store::kDefaultUser) return false;
  if (IsOpen()) return Admit(session, {.name = std::string(name)});
  return Shown(*store::FindUser(table(), name)).HasPassword(hash) &&
         Admit(session, {.name = std::string(name), .proof = std::string(store::kNodePassword)});
}

bool Access::LogInByCertificate(Session& session, std::string_view name) {
  return !name.empty() &&
         Admit(session, {.name = std::string(name), .proof = std::string(Login::kByCertificate)});
}

void Access::Restore(Session& session, Login login) {
  if (login.name != session.login.name) {
    audit_.BeginRun();
    audit_.RecordLogin(session, "rollback", login.name, "OK");
  }
  session.login = std::move(login);
  Readmit(session);
}

void Access::TakeOver(Session& session, const std::optional<std::string>& login) {
  if (session.authenticated && session.remote.login == login) return;
  session.remote.login = login;
  session.login = login ? Login::Decode(*login) : Login{.name = std::string(store::kDefaultUser)};
  session.authenticated = Admit(session, session.login);
}

void Access::EntryApplied() {
  Follow();
  const replica::Member& member = around_.member();
  if (member.core().IsLeader() && member.KnowsFeatureLevel()) led_term_ = member.core().term();
}

void Access::Renew() {
  const raft::Core& core = around_.member().core();
  if (foreseen_ && around_.machine().applied() < foreseen_to_ &&
      core.log().last_index() >= foreseen_to_)
    return;
  foreseen_.reset();
  followed_ = around_.machine().users().version;
  // A leader is the first to apply its own change. So all its clients have logged in before it.
  const bool own_change = core.IsLeader() && led_term_ == core.term();
  for (const auto& [id, session] : sessions_.all()) {
    const bool remote = LogsInElsewhere(session->source);
    if (session->closing() && !session->authenticated) continue;
    if (!session->authenticated && !remote) {
      Welcome(*session);
      continue;
    }
    // A client may have used only other shards, whose replies confirm nothing here.
    if (!remote && (own_change || health_.WasFreshAfter(session->logged_in_at))) session->Confirm();
    Readmit(*session);
  }
}

// Closes a client that has lost its user or channels.
void Access::Readmit(Session& session) {
  const bool admitted = Admit(session, session.login);
  if (!admitted) session.SetAuthenticated(false, around_.now().boot_us);
  // A client that has sent no password yet may be about to.
  const bool may_log_in = session.login.proof.empty() && !Listens(session);
  const bool stays = admitted ? MayListen(session) : may_log_in;
  if (LogsInElsewhere(session.source) || session.closed() || stays) return;
  // A write that is under way gets its reply first.
  session.SetAuthenticated(false, around_.now().boot_us);
  if (session.across.blocked || (session.blocked != nullptr && !session.Owed()))
    sessions_.Close(session, Closing::kNow);
  sessions_.Close(session, Closing::kAfterReplies);
}

bool Access::Listens(const Session& session) const {
  return session.SubscriptionCount() > 0 || session.tracking != nullptr || monitors_.Has(session) ||
         session.replica.follows_by != nullptr;
}

bool Access::MayListen(const Session& session) const {
  const store::User* const user = session.login.limits.get();
  if (user == nullptr) return true;
  for (const Subject subject : {Subject::kChannel, Subject::kPattern, Subject::kShardChannel}) {
    for (const std::string& name : session.subscriptions[static_cast<size_t>(subject)]) {
      if (!user->AllowsChannel(name, subject == Subject::kPattern)) return false;
    }
  }
  const store::CommandRow* const sync = session.replica.follows_by;
  if (sync != nullptr && user->Check(*sync, {&sync->name, 1}, session.database)) return false;
  constexpr std::string_view kMonitor[] = {"monitor"};
  return !monitors_.Has(session) ||
         !user->Check(*index_.Find(kMonitor[0]), kMonitor, session.database);
}

std::optional<store::Denial> Access::Check(const Session& session, const store::CommandRow& row,
                                           const Request& request) {
  // The machine checks each step of a transaction.
  if (session.login.limits == nullptr || &row == &store::ExecRow()) return std::nullopt;
  return session.login.limits->Check(row, request.argv, request.database);
}

std::string Access::CheckAgain(const Session& session, const store::CommandRow& row,
                               const Request& request) {
  if (!session.authenticated) return std::string(store::kNoAuth);
  const std::optional<store::Denial> denial = Check(session, row, request);
  return denial ? Refuse(session, *denial, "toplevel") : "";
}

void Access::Note(const Session& session, AccessLog::Entry entry) {
  stats_.count().denied[static_cast<size_t>(entry.denial.reason)].Add();
  stats_.count().denied_total.Add();
  entry.client = ClientLine(session, monitors_.Has(session), around_.now().boot_us);
  log_.Add(std::move(entry), around_.now().wall_ms, around_.config().acllog_max_len);
}

std::string Access::RefuseAs(const Session& session, std::string_view user,
                             const store::Denial& denial, std::string_view context) {
  Note(session, {denial, context, std::string(user)});
  audit_.RecordDenial(session, user, denial, context);
  return "NOPERM " + denial.Text(user);
}

void Access::NoteWrongPassword(const Session& session, std::string_view name,
                               std::string_view context) {
  Note(session, {{store::Denial::Reason::kAuth, "AUTH"}, context, std::string(name)});
}

}  // namespace kvorum::server
