// SPDX-License-Identifier: Apache-2.0
#include "store/users/user_changes.h"

#include <xxhash.h>
#include <algorithm>
#include <utility>

#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "store/command/opcode.h"
#include "store/users/stamped_users.h"
#include "store/users/user.h"

namespace kvorum::store {
namespace {

// All or nothing. Returns the error, or "".
std::string SetUser(UserTable& table, std::string_view name, Argv rules,
                    const RuleOptions& options) {
  const std::shared_ptr<const User> old = FindUser(table, name);
  User user = old != nullptr ? *old : User(name, 0, options.all_channels);
  std::string fault = user.Apply(rules, options);
  if (fault.empty()) PutUser(table, name, user.Text());
  return fault;
}

void SetDefaultPassword(UserTable& table, std::string_view hash) {
  (void)SetUser(table, kDefaultUser, WordsOf(DefaultPasswordRules(hash)), {});
}

bool DeleteUsers(UserTable& table, Argv names, resp::Reply& reply) {
  if (std::ranges::count(names, kDefaultUser) > 0)
    return reply.Error("ERR The 'default' user cannot be removed"), false;
  size_t deleted = 0;
  for (const std::string_view name : names) deleted += table.users.erase(std::string(name));
  reply.Integer(static_cast<int64_t>(deleted));
  return true;
}

// A line that was removed never opens `default`: it keeps its rules and its password.
void ApplyEdits(UserTable& table, const UserTable::FileHashes& before, const UserFile& file) {
  for (const auto& [name, hash] : before) {
    if (!file.contains(name) && name != kDefaultUser) table.users.erase(name);
  }
  for (const auto& [name, hash] : HashesOf(file)) {
    const auto old = before.find(name);
    if (old != before.end() && old->second == hash) continue;
    if (!name.empty()) {
      PutUser(table, name, file.at(name));
    } else if (!FindUser(table, kDefaultUser)->HasPassword(kNodePassword)) {
      SetDefaultPassword(table, file.at(name));
    }
  }
}

void TakeFile(UserTable& table, Opcode opcode, Argv argv) {
  const auto node = static_cast<uint64_t>(resp::ParseInteger(argv[2]).value_or(0));
  UserFile file;
  for (size_t i = 3; i + 1 < argv.size(); i += 2) file.emplace(argv[i], argv[i + 1]);
  const auto before = table.files.find(node);
  if (opcode == Opcode::kAclLoad || (opcode == Opcode::kAclStart && table.version == 1)) {
    ReplaceUsers(table, file);
  } else if (opcode == Opcode::kAclStart && before != table.files.end()) {
    ApplyEdits(table, before->second, file);
  }
  table.files[node] = HashesOf(file);
}

constexpr CommandRow kRows[] = {
    {.name = "acl|setuser",
     .opcode = Opcode::kAclSetuser,
     .level = kUsersLevel,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagAdmin | kFlagChangesUsers,
     .scope = Scope::kAllShards,
     .docs = {"Creates a user, or applies rules to one, on all nodes.", "6.0.0", "server",
              "O(N), for N rules."},
     .handler = ChangeUsersOf,
     .secrets = {.from = 2}},
    {.name = "acl|deluser",
     .opcode = Opcode::kAclDeluser,
     .level = kUsersLevel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagAdmin | kFlagChangesUsers,
     .scope = Scope::kAllShards,
     .docs = {"Deletes users on all nodes and disconnects their clients.", "6.0.0", "server",
              "O(N), for N users."},
     .handler = ChangeUsersOf,
     .secrets = {.from = 2}},
    {.name = "acl|load",
     .opcode = Opcode::kAclLoad,
     .level = kUsersLevel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagAdmin | kFlagChangesUsers,
     .scope = Scope::kAllShards,
     .docs = {"Replaces the users of all nodes with those in this node's ACL file.", "6.0.0",
              "server", "O(N), for N users."},
     .handler = ChangeUsersOf,
     .secrets = {.from = 2}},
    {.name = "acl|save",
     .opcode = Opcode::kAclSave,
     .level = kUsersLevel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagAdmin | kFlagChangesUsers,
     .scope = Scope::kNode,
     .docs = {"Writes all users to this node's ACL file.", "6.0.0", "server", "O(N), for N users."},
     .handler = ChangeUsersOf,
     .secrets = {.from = 2}},
    {.name = "acl|start",
     .opcode = Opcode::kAclStart,
     .level = kUsersLevel,
     .arity = -3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagWrite | kFlagAdmin | kFlagChangesUsers,
     .scope = Scope::kShard,
     .docs = {"Applies the changes made to a node's ACL file while it was stopped.", "6.0.0",
              "server", "O(N), for N users."},
     .handler = ChangeUsersOf,
     .secrets = {.from = 2}},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> UserCommands() { return kRows; }

void PutUser(UserTable& table, std::string_view name, std::string rules) {
  const auto [at, is_new] = table.users.try_emplace(std::string(name));
  if (is_new && name != kDefaultUser) at->second.serial = table.version;
  at->second = {at->second.serial, std::move(rules)};
}

void BeginUserChange(UserTable& table) {
  if (++table.version == 1) PutUser(table, kDefaultUser, FirstDefaultRules());
}

std::string DefaultPasswordRules(std::string_view hash) {
  return hash.empty() ? "nopass" : "resetpass #" + std::string(hash);
}

UserTable::FileHashes HashesOf(const UserFile& file) {
  UserTable::FileHashes hashes;
  for (const auto& [name, rules] : file) hashes[name] = XXH3_64bits(rules.data(), rules.size());
  return hashes;
}

std::vector<std::string> FileCommand(Opcode opcode, uint64_t node, const UserFile& file) {
  std::vector<std::string> argv{"acl", std::string(StoreIndex().Find(opcode)->ShortName()),
                                std::to_string(static_cast<int64_t>(node))};
  for (const auto& [name, rules] : file) argv.insert(argv.end(), {name, rules});
  return argv;
}

void ReplaceUsers(UserTable& table, const UserFile& file) {
  std::erase_if(table.users, [&](const auto& user) { return !file.contains(user.first); });
  PutUser(table, kDefaultUser, FirstDefaultRules());
  for (const auto& [name, rules] : file) {
    if (!name.empty()) PutUser(table, name, rules);
  }
}

bool HasSharedPassword(const UserTable& table) {
  return table.exists() && !FindUser(table, kDefaultUser)->HasPassword(kNodePassword);
}

void RecordLoadAsEdits(const UserTable& table, Argv argv, Stamp stamp, SharedChanges& shared,
                       EditHistory& history) {
  const auto node = static_cast<uint64_t>(resp::ParseInteger(argv[2]).value_or(0));
  std::map<std::string, LineValue> lines;
  if (const auto before = table.files.find(node); before != table.files.end()) {
    for (const auto& [name, hash] : before->second) lines.try_emplace(name);
  }
  for (size_t i = 3; i + 1 < argv.size(); i += 2) lines[std::string(argv[i])] = argv[i + 1];
  for (const auto& [name, rules] : lines) {
    if (!name.empty() && !history.IsLatest(shared, UserKey(name), rules))
      history.Add(shared, stamp, UserKey(name), rules, NodeId(node));
  }
}

bool ChangeUsers(UserTable& table, Opcode opcode, Argv argv, resp::Reply& reply) {
  if (opcode == Opcode::kConfigSet) {
    for (size_t i = 2; i + 1 < argv.size(); i += 2) {
      if (argv[i] != kRequirepass) continue;
      BeginUserChange(table);
      SetDefaultPassword(table, argv[i + 1]);
    }
    return reply.Ok(), true;
  }
  BeginUserChange(table);
  if (opcode == Opcode::kAclDeluser) return DeleteUsers(table, argv.subspan(2), reply);
  if (opcode == Opcode::kAclSetuser) {
    const std::string fault =
        SetUser(table, argv[3], argv.subspan(4), RuleOptions::OfWord(argv[2]));
    if (!fault.empty()) return reply.Error("ERR " + fault), false;
  } else {
    TakeFile(table, opcode, argv);
  }
  return reply.Ok(), true;
}

void ChangeUsersOf(Call& call) {
  Keyspace& keyspace = call.WritableKeyspace();
  if (call.row().opcode == Opcode::kAclLoad && call.feature_level() >= kFileEditsLevel) {
    const Stamp now{StampTimeOf(keyspace.log_time()), keyspace.group().own.branch.value()};
    RecordLoadAsEdits(keyspace.users(), call.argv, now, keyspace.shared_changes(),
                      keyspace.edit_history());
  }
  if (const std::optional<Stamp> stamp = keyspace.NextStamp(SharedKind::kUsers)) {
    ChangeStampedUsers(keyspace.users(), keyspace.shared_changes(), *stamp, call.row().opcode,
                       call.argv, call.reply);
  } else {
    ChangeUsers(keyspace.users(), call.row().opcode, call.argv, call.reply);
  }
}

}  // namespace kvorum::store
