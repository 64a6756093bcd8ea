// SPDX-License-Identifier: Apache-2.0
//
// The users that a node's configuration names: in `user` lines, or in the file of `aclfile`.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "base/status.h"
#include "server/config/config.h"
#include "server/config/config_change.h"
#include "store/command/index.h"
#include "store/users/user_changes.h"

namespace kvorum::server {

// A relative name begins at `dir`, as in Redis.
std::filesystem::path AclPath(const Config& config);
// Checks all rules and hashes the passwords. The error names each wrong line.
Result<store::UserFile> ReadUsers(const Config& config, const store::CommandIndex& commands);
// At the start. Sets `config.users`, without the categories of Redis 8.
Status LoadUsers(Config& config, const store::CommandIndex& commands);
// From now on, user lines keep their rules for these categories.
void KeepCategories(Config& config, store::KeptCategories kept);
// For a node that has no log yet: whether its configuration lets this client send RAFT BEGIN.
bool IsAdministrator(const Config& config, std::string_view name,
                     std::optional<std::string_view> password);
// Replaces the file of `aclfile`, whole or not at all.
Status WriteUsers(const Config& config, const store::UserFile& users, const DraftCheck& check);

}  // namespace kvorum::server
