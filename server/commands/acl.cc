// SPDX-License-Identifier: Apache-2.0
//
// ACL. Changes go through the log, whichever node gets the command (store/users/user_changes.h).
#include <sys/random.h>
#include <algorithm>
#include <utility>

#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/config/user_files.h"
#include "server/node/acl/access.h"
#include "server/node/dispatch/dispatcher.h"
#include "server/node/edits/file_edits.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/command/families.h"
#include "store/command/opcode.h"

namespace kvorum::server {
namespace {

using store::Opcode;

// False: the error was written.
bool HasAtMostOneArgument(LocalCall& call) {
  if (call.argv.size() <= 3) return true;
  call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                   std::string(call.argv[1]) + "'. Try ACL HELP.");
  return false;
}

void ProposeUsers(LocalCall& call, Opcode opcode, std::vector<std::string> argv) {
  call.next = next::AtLeader{std::move(argv), store::StoreIndex().Find(opcode)};
}

// The rule without a password in clear.
std::string Hashed(std::string_view rule) {
  if (rule.starts_with('>')) return "#" + store::HashPassword(rule.substr(1));
  return rule.starts_with('<') ? "!" + store::HashPassword(rule.substr(1)) : std::string(rule);
}

void SetUser(LocalCall& call) {
  const std::string_view name = call.argv[2];
  if (name.empty() || !store::IsOneWord(name))
    return call.reply.Error("ERR Usernames can't contain spaces or null characters");
  const Config& config = call.node.config();
  const store::Argv rules = call.argv.subspan(3);
  const std::string fault =
      store::User(name, 0, false)
          .Apply(rules, {.commands = &call.node.commands(), .syntax_only = true});
  if (!fault.empty()) return call.reply.Error("ERR " + fault);
  using store::KeptCategories;
  const bool has_foreign = std::ranges::any_of(rules, [](std::string_view rule) {
    return store::WithCategories(Hashed(rule), KeptCategories::kBuiltin) != Hashed(rule);
  });
  KeptCategories kept = KeptCategories::kBuiltin;
  if (has_foreign) {
    const std::string refusal = call.node.groups().LevelRefusal(store::kAllCategoriesLevel);
    if (refusal.empty()) kept = KeptCategories::kAll;
    // This node may not have applied the raise yet.
    if (!refusal.empty() && call.node.dispatcher().AskForNewestUsers(call.session, call.sequence)) {
      call.next = next::Again{Stall::kOrder};
      return;
    }
    if (refusal.starts_with("TRYAGAIN")) return call.reply.Error(refusal);
  }
  std::vector<std::string> argv{
      "acl", "setuser", store::RuleOptions::Word(config.acl_all_channels, kept), std::string(name)};
  const auto user = store::FindUser(call.node.access().table(), name);
  const bool by_node = name == store::kDefaultUser && user->HasPassword(store::kNodePassword);
  const std::string own = store::HashPassword(config.requirepass);
  for (const std::string_view rule : rules) {
    std::string hashed = store::WithCategories(Hashed(rule), kept);
    // A new password is added to the one that ACL GETUSER shows here, and that one can be removed.
    if (by_node && hashed == "!" + own)
      argv.insert(argv.end(), {"#" + own, "!" + std::string(store::kNodePassword)});
    // Without a password of its own, the node must not be open again when the new one is removed.
    if (by_node && hashed.starts_with('#') && config.requirepass.empty()) {
      argv.insert(argv.end(), {"#" + std::string(store::kNodePassword),
                               "!" + std::string(store::kNodePassword)});
    }
    argv.push_back(std::move(hashed));
  }
  ProposeUsers(call, Opcode::kAclSetuser, std::move(argv));
}

void DeleteUsers(LocalCall& call) {
  ProposeUsers(call, Opcode::kAclDeluser, {call.argv.begin(), call.argv.end()});
}

// Writes the beginning of a map that has `more` other fields.
void BeginSelector(resp::Reply& reply, const store::Selector& selector, size_t more) {
  reply.Map(more + (selector.DatabasesText().empty() ? 3 : 4));
}

void WriteSelector(resp::Reply& reply, const store::Selector& selector) {
  reply.Bulk("commands");
  reply.Bulk(selector.CommandsText());
  reply.Bulk("keys");
  reply.Bulk(selector.KeysText());
  reply.Bulk("channels");
  reply.Bulk(selector.ChannelsText());
  if (selector.DatabasesText().empty()) return;
  reply.Bulk("databases");
  reply.Bulk(selector.DatabasesText());
}

void GetUser(LocalCall& call) {
  const auto found = store::FindUser(call.node.access().table(), call.argv[2]);
  resp::Reply& reply = call.reply;
  if (found == nullptr) return reply.Null();
  const store::User user = call.node.access().Shown(*found);
  const std::span<const store::Selector> selectors = user.selectors();
  BeginSelector(reply, selectors.front(), 3);
  reply.Bulk("flags");
  reply.Set(user.Flags().size());
  for (const std::string_view flag : user.Flags()) reply.Bulk(flag);
  reply.Bulk("passwords");
  reply.Array(user.passwords().size());
  for (const std::string& hash : user.passwords()) reply.Bulk(hash);
  WriteSelector(reply, selectors.front());
  reply.Bulk("selectors");
  reply.Array(selectors.size() - 1);
  for (const store::Selector& selector : selectors.subspan(1)) {
    BeginSelector(reply, selector, 0);
    WriteSelector(reply, selector);
  }
}

void ListUsers(LocalCall& call) {
  const store::UserFile users = call.node.access().ShownUsers();
  call.reply.Array(users.size());
  for (const auto& [name, rules] : users)
    call.reply.Bulk(std::string("user ").append(name).append(" ").append(rules));
}

void Users(LocalCall& call) {
  const auto& users = call.node.access().table().users;
  call.reply.Array(users.size());
  for (const auto& [name, entry] : users) call.reply.Bulk(name);
}

void WhoAmI(LocalCall& call) { call.reply.Bulk(call.session.login.name); }

void Categories(LocalCall& call) {
  if (!HasAtMostOneArgument(call)) return;
  std::vector<std::string_view> names(std::begin(store::kCategories), std::end(store::kCategories));
  for (const store::GroupRow& group : store::kCommandGroups) {
    if (!group.module.empty()) names.push_back(group.category.substr(1));
  }
  if (call.argv.size() == 3) {
    const std::string category = store::LowerCase(call.argv[2]);
    if (std::ranges::count(names, category) == 0) {
      return call.reply.Error("ERR Unknown category '" + std::string(call.argv[2].substr(0, 128)) +
                              "'");
    }
    names.clear();
    for (const CommandRow* const row : call.node.commands().rows()) {
      if (store::IsInCategory(*row, category)) names.push_back(row->name);
      for (const CommandRow& below : row->subcommands()) {
        if (store::IsInCategory(below, category)) names.push_back(below.name);
      }
    }
  }
  call.reply.Array(names.size());
  for (const std::string_view name : names) call.reply.Bulk(name);
}

void GeneratePassword(LocalCall& call) {
  if (!HasAtMostOneArgument(call)) return;
  const std::optional<int64_t> bits = call.argv.size() == 3 ? IntegerArgument(call, 2) : 256;
  if (!bits) return;
  if (*bits < 1 || *bits > 4096) {
    return call.reply.Error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to 4096");
  }
  std::string password((*bits + 3) / 4, '\0');
  if (::getrandom(password.data(), password.size(), 0) != std::ssize(password))
    return call.reply.Error("ERR the system gave no random bytes");
  for (char& digit : password) digit = "0123456789abcdef"[digit & 15];
  call.reply.Bulk(password);
}

void DryRun(LocalCall& call) {
  const auto user = store::FindUser(call.node.access().table(), call.argv[2]);
  if (user == nullptr)
    return call.reply.Error("ERR User '" + std::string(call.argv[2]) + "' not found");
  const store::Argv argv = call.argv.subspan(3);
  const CommandRow* const row = call.node.commands().FindFor(argv);
  if (row == nullptr)
    return call.reply.Error("ERR Command '" + std::string(argv[0]) + "' not found");
  if (!store::CheckArity(*row, argv.size())) return store::ReplyWrongArity(*row, call.reply);
  const std::optional<store::Denial> denial = user->Check(*row, argv, call.session.database);
  denial ? call.reply.Bulk(denial->Text(user->name(), /*verbose=*/true)) : call.reply.Ok();
}

void WriteLogEntry(resp::Reply& reply, const AccessLog::Entry& entry, UnixMs now) {
  const auto field = [&](std::string_view name) -> resp::Reply& {
    reply.Bulk(name);
    return reply;
  };
  reply.Map(10);
  field("count").Integer(static_cast<int64_t>(entry.count));
  field("reason").Bulk(entry.denial.ReasonName());
  field("context").Bulk(entry.context);
  field("object").Bulk(entry.denial.object);
  field("username").Bulk(entry.user);
  field("age-seconds").Double(static_cast<double>(now - entry.updated) / 1000);
  field("client-info").Bulk(entry.client);
  field("entry-id").Integer(static_cast<int64_t>(entry.id));
  field("timestamp-created").Integer(entry.created);
  field("timestamp-last-updated").Integer(entry.updated);
}

void ShowLog(LocalCall& call) {
  if (!HasAtMostOneArgument(call)) return;
  AccessLog& log = call.node.access().log();
  if (call.argv.size() == 3 && resp::EqualsIgnoreCase(call.argv[2], "reset")) {
    log.Clear();
    return call.reply.Ok();
  }
  const std::optional<int64_t> asked = call.argv.size() == 3 ? IntegerArgument(call, 2) : 10;
  if (!asked) return;
  const auto count = static_cast<size_t>(std::clamp<int64_t>(*asked, 0, std::ssize(log.entries())));
  call.reply.Array(count);
  for (size_t i = 0; i < count; ++i)
    WriteLogEntry(call.reply, log.entries()[i], call.node.now().wall_ms);
}

// False: the error was written.
bool HasAclFile(LocalCall& call) {
  if (!call.node.config().aclfile.empty()) return true;
  call.reply.Error(
      "ERR This instance is not configured to use an ACL file. Users of ACL SETUSER are in the "
      "log, and need none.");
  return false;
}

void ProposeFile(LocalCall& call, Opcode opcode, const store::UserFile& users) {
  ProposeUsers(call, opcode, call.node.file_edits().BeginAclFileCommand(opcode, users));
}

// The node's own commands about its files must not overtake this one.
bool WaitsForFileEdits(LocalCall& call) {
  const bool waits = call.node.file_edits().MayReportSoon() && !call.in_transaction;
  if (waits) call.next = next::Again{Stall::kSoon};
  return waits;
}

void Load(LocalCall& call) {
  if (!HasAclFile(call) || WaitsForFileEdits(call)) return;
  Result<store::UserFile> users = ReadUsers(call.node.config(), call.node.commands());
  if (!users.ok())
    return call.reply.Error("ERR " + users.status().message() + ". No user was changed");
  call.node.file_edits().ReadFiles();
  ProposeFile(call, Opcode::kAclLoad, users.value());
}

void SaveUsers(LocalCall& call) {
  if (!HasAclFile(call) || WaitsForFileEdits(call)) return;
  FileEdits& edits = call.node.file_edits();
  const store::UserFile users = call.node.access().ShownUsers();
  const Status status = WriteUsers(call.node.config(), users, [&](const std::string&) {
    const ConfigFiles before = edits.ReadFiles();
    ConfigFiles after = before;
    ReplaceUserLines(after.lines, users);
    return edits.WillRewrite(before, after, /*of_acl_file=*/true);
  });
  if (!status.ok())
    return call.reply.Error("ERR There was an error trying to save the ACLs: " + status.message());
  ProposeFile(call, Opcode::kAclSave, users);
}

constexpr uint32_t kFlagsUsers = kFlagsLocal | store::kFlagAdmin | store::kFlagSeesUsers;

constexpr CommandRow kAclRows[] = {
    {.name = "acl|cat",
     .arity = -2,
     .flags = kFlagsLocal,
     .scope = Scope::kConnection,
     .docs = {"Lists the ACL categories, or the commands of one category.", "6.0.0", "server",
              "O(N), for N commands."},
     .syntax = "[category]",
     .local = Categories},
    {.name = "acl|deluser",
     .arity = -3,
     .flags = kFlagsUsers,
     .scope = Scope::kAllShards,
     .docs = {"Deletes users on all nodes and disconnects their clients.", "6.0.0", "server",
              "O(N), for N users."},
     .syntax = "username [username ...]",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = DeleteUsers,
     .secrets = {.from = 2}},
    {.name = "acl|dryrun",
     .arity = -4,
     .flags = kFlagsUsers,
     .scope = Scope::kAllShards,
     .docs = {"Checks whether a user may run a command, without running it.", "7.0.0", "server",
              "O(N), for N arguments and key patterns."},
     .syntax = "username command [arg [arg ...]]",
     .local = DryRun,
     .secrets = {.from = 4}},
    {.name = "acl|genpass",
     .arity = -2,
     .flags = kFlagsLocal,
     .scope = Scope::kConnection,
     .docs = {"Generates a random password in hexadecimal.", "6.0.0", "server",
              "O(N), for N bits."},
     .syntax = "[bits]",
     .local = GeneratePassword},
    {.name = "acl|getuser",
     .arity = 3,
     .flags = kFlagsUsers,
     .scope = Scope::kAllShards,
     .docs = {"Shows the flags, password hashes and permissions of a user.", "6.0.0", "server",
              "O(N), for N rules."},
     .syntax = "username",
     .local = GetUser,
     .secrets = {.from = 2}},
    {.name = "acl|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "6.0.0", "server", "O(1)"},
     .local = LocalHelp},
    {.name = "acl|list",
     .arity = 2,
     .flags = kFlagsUsers,
     .scope = Scope::kAllShards,
     .docs = {"Lists all users as lines of an ACL file.", "6.0.0", "server", "O(N), for N users."},
     .local = ListUsers},
    {.name = "acl|load",
     .arity = 2,
     .flags = kFlagsUsers,
     .scope = Scope::kAllShards,
     .docs = {"Replaces the users of all nodes with those in this node's ACL file.", "6.0.0",
              "server", "O(N), for N users."},
     .local = Load},
    {.name = "acl|log",
     .arity = -2,
     .flags = kFlagsUsers,
     .scope = Scope::kNode,
     .docs = {"Shows this node's recent denied commands and failed logins, or clears the list.",
              "6.0.0", "server", "O(N), for N entries."},
     .syntax = "[count | RESET]",
     .local = ShowLog},
    {.name = "acl|save",
     .arity = 2,
     .flags = kFlagsUsers,
     .scope = Scope::kNode,
     .docs = {"Writes all users to this node's ACL file.", "6.0.0", "server", "O(N), for N users."},
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = SaveUsers},
    {.name = "acl|setuser",
     .arity = -3,
     .flags = kFlagsUsers,
     .scope = Scope::kAllShards,
     .docs = {"Creates a user, or applies rules to one, on all nodes.", "6.0.0", "server",
              "O(N), for N rules."},
     .syntax = "username [rule [rule ...]]",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = SetUser,
     .secrets = {.from = 2}},
    {.name = "acl|users",
     .arity = 2,
     .flags = kFlagsUsers,
     .scope = Scope::kAllShards,
     .docs = {"Lists the names of all users.", "6.0.0", "server", "O(N), for N users."},
     .local = Users},
    {.name = "acl|whoami",
     .arity = 2,
     .flags = kFlagsLocal,
     .scope = Scope::kConnection,
     .docs = {"Shows the user that this connection is logged in as.", "6.0.0", "server", "O(1)"},
     .local = WhoAmI},
};
static_assert(store::ValidRows(kAclRows));

constexpr CommandRow kRows[] = {
    {.name = "acl",
     .arity = -2,
     .docs = {"Manages users and their permissions.", "6.0.0", "server", "That of the subcommand."},
     .subcommand_rows = kAclRows,
     .subcommand_count = std::size(kAclRows)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> AclCommands() { return kRows; }

}  // namespace kvorum::server
