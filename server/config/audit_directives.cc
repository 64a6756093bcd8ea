// SPDX-License-Identifier: Apache-2.0
//
// Directives of the audit log. CONFIG SET changes none of them, because an administrator could
// otherwise turn the log off, or append to any file.
#include <algorithm>
#include <sstream>

#include "server/config/directive_rows.h"

namespace kvorum::server {
namespace {

// Commas separate names, but a user's name may also contain one.
std::string SetExemptUsers(Config& config, Words words) {
  std::vector<std::string>& users = config.audit_exempt_users;
  users.clear();
  const auto add = [&users](const std::string& name) {
    if (!name.empty() && std::ranges::count(users, name) == 0) users.push_back(name);
  };
  std::istringstream all(Joined(words));
  for (std::string word; all >> word;) {
    add(word);
    std::istringstream parts(word);
    for (std::string name; std::getline(parts, name, ',');) add(name);
  }
  return {};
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
           .get = GetWords<&Config::audit_exempt_users>,
           .list = true,
           .adds = true}};
}

}  // namespace kvorum::server
