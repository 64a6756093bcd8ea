// SPDX-License-Identifier: Apache-2.0
//
// Directives of the audit log. CONFIG SET changes none of them, because an administrator could
// otherwise turn the log off, or append to any file.
#include "server/config/directive_rows.h"

namespace kvorum::server {
namespace {

std::string SetExemptUsers(Config& config, Words words) {
  config.audit_exempt_users.assign(words.begin(), words.end());
  std::erase(config.audit_exempt_users, "");
  return {};
}

std::string GetExemptUsers(const Config& config) {
  const std::vector<std::string>& users = config.audit_exempt_users;
  return Joined(std::vector<std::string_view>(users.begin(), users.end()));
}

}  // namespace

std::vector<Directive> AuditDirectives() {
  return {Text<&Config::audit_file>("audit-file", "File for the audit log, or stderr. Empty: off."),
          Choice<&Config::audit_level, kAuditLevelNames>(
              "audit-level",
              "What the audit log records. admin: connections, logins, denials and "
              "administration. write: also writes. all: every command."),
          {.name = "audit-exempt-users",
           .doc = "Users that are audited at the level admin, whatever audit-level says.",
           .set = SetExemptUsers,
           .get = GetExemptUsers,
           .list = true}};
}

}  // namespace kvorum::server
