// SPDX-License-Identifier: Apache-2.0
//
// The commands of the log that change users. Clients cannot send them: their node checks the rules
// and hashes the passwords first (server/commands/acl.cc).
//
//   acl setuser   allchannels|resetchannels name rule...
//   acl deluser   name...
//   acl load      FILE     the file's users replace the table
//   acl save      FILE     only notes what the node's file says now
//   acl start     FILE     applies the lines that differ from that note
//   config set    ... requirepass hash ...
//
//   FILE = node (name rules)...    the name "" has the hash of requirepass as its rules
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "resp/reply.h"
#include "store/command/command.h"
#include "store/keyspace/edit_history.h"
#include "store/keyspace/user_table.h"

namespace kvorum::store {

// The users that a node's configuration names: their rules by name, as in FILE.
using UserFile = std::map<std::string, std::string>;

[[nodiscard]] UserTable::FileHashes HashesOf(const UserFile& file);
// The command for one of kAclLoad, kAclSave and kAclStart.
[[nodiscard]] std::vector<std::string> FileCommand(Opcode opcode, uint64_t node,
                                                   const UserFile& file);
// Makes the table hold the users of this file, and `default`.
void ReplaceUsers(UserTable& table, const UserFile& file);

// Counts a change of the table. The first one creates `default`.
void BeginUserChange(UserTable& table);
void PutUser(UserTable& table, std::string_view name, std::string rules);

inline constexpr std::string_view kRequirepass = "requirepass";
// The rules that give `default` the password with this hash; "": no password.
[[nodiscard]] std::string DefaultPasswordRules(std::string_view hash);
// False: each node's own requirepass is the password of `default`.
[[nodiscard]] bool HasSharedPassword(const UserTable& table);
// Call it before `acl load`. Other nodes with the same file then do not apply it again.
void RecordLoadAsEdits(const UserTable& table, Argv argv, Stamp stamp, SharedChanges& shared,
                       EditHistory& history);
// Executes what a command of the log does to users, if anything. False: the reply is an error.
bool ChangeUsers(UserTable& table, Opcode opcode, Argv argv, resp::Reply& reply);
// The same as a handler. With several shards, the change gets a stamp.
void ChangeUsersOf(Call& call);

}  // namespace kvorum::store
