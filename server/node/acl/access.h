// SPDX-License-Identifier: Apache-2.0
//
// Logins at this node, and the rights of each of its sessions. The users are state of the log
// (store/keyspace/user_table.h), and this node's copy may be outdated. So the state that executes a
// command also decides whether it may run:
//
//   a write              the leader, while no change of users is in its log and not applied
//   a read               this node, again at the read point
//   inside EXEC, EVAL    the machine (store/entry/as_user.h)
//   a local command      this node; for commands of administrators at a read point, if one is to be
//   had
//
// An outdated table may also accept a password that is revoked. So a login keeps its proof, and
// each newer table checks it again, until the login is confirmed by a state that is known to be
// new. Decision: docs/decisions/0018-users.md.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "server/node/acl/access_log.h"
#include "server/node/push/monitors.h"
#include "server/node/session/sessions.h"
#include "store/users/user.h"
#include "store/users/user_changes.h"

namespace kvorum::server {

class AuditLog;
class HostHealth;

// The node's thread.
class Access {
 public:
  // `restart`: the log with which the node starts.
  Access(Surroundings& around, const store::CommandIndex& index, Statistics& stats,
         Sessions& sessions, const Monitors& monitors, const HostHealth& health, AuditLog& audit,
         const raft::Restart& restart, const disk::StoredLog& stored);

  // The group's users. While it has none, those of this node's configuration.
  [[nodiscard]] const store::UserTable& table() const;
  // The user as ACL LIST shows it: with this node's requirepass, where that counts.
  [[nodiscard]] store::User Shown(const store::User& user) const;
  // The rules of all users in that form, by name.
  [[nodiscard]] store::UserFile ShownUsers() const;
  // Whether a new client is `default` without a password.
  [[nodiscard]] bool IsOpen() const;
  // This node's configuration names users, and the group has none yet.
  [[nodiscard]] bool AwaitsUsers() const {
    return names_users_ && !foreseen_ && !around_.machine().users().exists();
  }
  static constexpr const char* kErrLoadingUsers =
      "LOADING this node is joining the cluster and has not received its users yet";
  // The shard has users, and this new member has not caught up with them yet.
  [[nodiscard]] bool IsLoadingUsers() const {
    return around_.machine().applied() < around_.startup().users_known_at;
  }
  // Whether a command must be refused meanwhile, because no permission can be checked.
  [[nodiscard]] bool RefusesWhileLoading(const Session& session,
                                         const store::CommandRow& row) const {
    return IsLoadingUsers() && !RunsWhileLoading(session, row);
  }

  // A new client, or one after RESET.
  void Welcome(Session& session);
  // False: the session stays as it was.
  bool LogIn(Session& session, std::string_view name, std::string_view password);
  bool LogInByCertificate(Session& session, std::string_view name);
  // Returns to an earlier login of this session. Its user may have changed meanwhile.
  void Restore(Session& session, Login login);
  // A client of another node. Nothing: that node knows no users.
  void TakeOver(Session& session, const std::optional<std::string>& login);

  // Call it when the table may have changed. Closes clients that have lost their user or channels.
  void Follow() {
    if (around_.machine().users().version != followed_ || foreseen_) Renew();
  }
  // The same behind a whole entry.
  void EntryApplied();

  [[nodiscard]] static std::optional<store::Denial> Check(const Session& session,
                                                          const store::CommandRow& row,
                                                          const Request& request);
  // For a request that has waited: its user may have lost the right meanwhile. If MayDeny says so,
  // CheckAgain returns the error, or "".
  [[nodiscard]] bool MayDeny(const Session& session) {
    Follow();
    return !session.authenticated || session.login.limits != nullptr;
  }
  std::string CheckAgain(const Session& session, const store::CommandRow& row,
                         const Request& request);
  // Counts and logs a refusal. Returns the error for the client.
  std::string Refuse(const Session& session, const store::Denial& denial,
                     std::string_view context) {
    return RefuseAs(session, session.login.name, denial, context);
  }
  std::string RefuseAs(const Session& session, std::string_view user, const store::Denial& denial,
                       std::string_view context);
  void NoteWrongPassword(const Session& session, std::string_view name, std::string_view context);
  [[nodiscard]] AccessLog& log() { return log_; }

 private:
  [[nodiscard]] static bool RunsWhileLoading(const Session& session, const store::CommandRow& row);
  bool Admit(Session& session, Login login);
  void Renew();
  void Readmit(Session& session);
  [[nodiscard]] bool Listens(const Session& session) const;
  [[nodiscard]] bool MayListen(const Session& session) const;
  void Note(const Session& session, AccessLog::Entry entry);

  Surroundings& around_;
  const store::CommandIndex& index_;
  Statistics& stats_;
  Sessions& sessions_;
  const Monitors& monitors_;
  const HostHealth& health_;
  AuditLog& audit_;
  store::UserTable configured_;
  bool names_users_ = false;
  // A node applies its log only when a leader has spoken. Until then the users of the snapshot
  // would count, or none at all. So this is the table that the log leads to, up to that index.
  std::optional<store::UserTable> foreseen_;
  Index foreseen_to_;
  uint64_t followed_ = 0;  // the version of the table that the sessions have
  Term led_term_;          // this node has applied an entry of its own as the leader of this term
  AccessLog log_;
};

}  // namespace kvorum::server
