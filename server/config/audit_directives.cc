// SPDX-License-Identifier: Apache-2.0
//
// Directives of the audit log. CONFIG SET changes none of them, because an administrator could
// otherwise turn the log off, or append to any file.
#include "server/config/directive_rows.h"

namespace kvorum::server {
namespace {

std::string SetAuditLevel(Config& config, Words words) {
  for (size_t i = 0; i < std::size(kAuditLevelNames); ++i) {
    if (!resp::EqualsIgnoreCase(words[0], kAuditLevelNames[i])) continue;
    config.audit_level = static_cast<AuditLevel>(i);
    return {};
  }
  return "argument(s) must be one of the following: admin, write, all";
}

std::string GetAuditLevel(const Config& config) {
  return std::string(kAuditLevelNames[static_cast<size_t>(config.audit_level)]);
}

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
          {.name = "audit-level",
           .doc = "What the audit log records. admin: connections, logins, denials and "
                  "administration. write: also writes. all: every command.",
           .set = SetAuditLevel,
           .get = GetAuditLevel},
          {.name = "audit-exempt-users",
           .doc = "Users that are audited at the level admin, whatever audit-level says.",
           .set = SetExemptUsers,
           .get = GetExemptUsers,
           .list = true}};
}

}  // namespace kvorum::server
