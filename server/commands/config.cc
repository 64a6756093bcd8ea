// SPDX-License-Identifier: Apache-2.0
//
// CONFIG. Most directives belong to one node. Those of the group (store/keyspace/settings.h) go
// through the log, whichever node gets the command.
#include <algorithm>
#include <utility>
#include <vector>

#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/config/config_change.h"
#include "server/config/descriptors.h"
#include "server/config/directives.h"
#include "server/node/acl/access.h"
#include "server/node/edits/file_edits.h"
#include "server/node/session/sessions.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/slot_ownership.h"
#include "store/command/families.h"
#include "store/command/opcode.h"

namespace kvorum::server {
namespace {

bool WaitsIf(LocalCall& call, bool condition) {
  const bool waits = condition && !call.in_transaction;
  if (waits) call.next = next::Again{Stall::kSoon};
  return waits;
}

// The replicated settings, and where the log has none yet, the values of this node's file.
store::Settings ExpectedSettings(const Node& node) {
  store::Settings settings = node.machine().settings();
  for (size_t i = 0; i < store::kSettingCount; ++i) {
    const auto setting = static_cast<store::Setting>(i);
    if (const std::optional<int64_t> own = node.config().settings[i];
        own && !settings.IsSet(setting))
      settings.Set(setting, *own);
  }
  return settings;
}

constexpr Micros kElectionUs = 1'000'000;

// After a start, the log may still bring settings.
bool MayLearnSettingsSoon(const Node& node) {
  const bool has_leader = node.member().core().leader() != NodeId();
  const Micros patience = Micros{node.config().election_park_timeout_ms} * 1000;
  return !node.caught_up() && node.UptimeUs() < (has_leader ? patience : kElectionUs);
}

void Get(LocalCall& call) {
  if (!SeesItsWrites(call) || WaitsIf(call, call.node.file_edits().MayApplySoon())) return;
  const bool is_settled = call.node.caught_up() && call.node.UptimeUs() >= kElectionUs;
  const store::Settings settings =
      is_settled ? call.node.machine().settings() : ExpectedSettings(call.node);
  std::vector<std::pair<std::string, std::string>> found;
  for (const std::string_view pattern : call.argv.subspan(2)) {
    for (auto& pair : ConfigGet(call.node.config(), settings, pattern)) {
      const Directive* const directive = FindDirective(pair.first);
      if (WaitsIf(call,
                  directive != nullptr && directive->setting && MayLearnSettingsSoon(call.node)))
        return;
      if (std::find(found.begin(), found.end(), pair) == found.end()) {
        found.push_back(std::move(pair));
      }
    }
  }
  call.reply.Map(found.size());
  for (const auto& [name, value] : found) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  }
}

// Most directives are read where they are used. These have copies elsewhere.
void Spread(Node& node) {
  const Config& config = node.config();
  node.member().SetLeaseReads(config.lease_reads);
  node.member().SetPriority(static_cast<uint8_t>(config.leader_priority));
  node.member().SetSnapshotRate(config.snapshot_rate);
  node.member().SetIndoubtTimeout(Micros{config.indoubt_timeout_ms} * 1000);
  node.stats().profiler().FollowConfig();
  node.host().SetLogLevel(config.loglevel);
  if (!node.access().IsOpen()) return;
  // Without a password all clients count as authenticated: they could not send one.
  for (const auto& [id, session] : node.sessions().all()) {
    if (!session->authenticated && !LogsInElsewhere(session->source))
      node.access().Welcome(*session);
  }
}

// The settings of the group in this request, in a form that every release reads. Empty: none.
std::vector<std::string> GroupPart(const Config& changed, store::Argv argv, bool shares_password) {
  std::vector<std::string> words;
  for (size_t i = 2; i < argv.size(); i += 2) {
    const Directive* const directive = FindDirective(argv[i]);
    const bool password = shares_password && directive->name == store::kRequirepass;
    if (!directive->setting && !password) continue;
    if (words.empty()) words = {"config", "set"};
    words.emplace_back(directive->name);
    const std::string value = directive->get(changed);
    words.push_back(password && !value.empty() ? store::HashPassword(value) : value);
  }
  return words;
}

// Whether the password of `default` is a setting of the group. Behind a load balancer, a client
// cannot choose the node whose password it changes.
bool SharesPassword(const LocalCall& call) {
  return call.session.kind == PortKind::kProxy || call.node.access().table().exists();
}

// At the next start the old password would count again, or none.
void TellOfPassword(Node& node) {
  const bool file = !node.config().config_file.empty();
  node.Happened({"password-changed",
                 node.member().core().term(),
                 {{"until", file ? "the next start, unless CONFIG REWRITE keeps it"
                                 : "the next start: there is no configuration file"}}});
}

// Also with the same values, because the files may be new. Returns an error, or "".
std::string RenewTls(const Node& node, const Config& changed, store::Argv argv) {
  for (size_t i = 2; i < argv.size(); i += 2) {
    const std::string name(FindDirective(argv[i])->name);
    // Leaving `verify` reads no files, so that it works with an expired certificate.
    if (!name.starts_with("tls-") && (name != "peer-tls" || changed.peer_tls != PeerTls::kVerify))
      continue;
    const Status status = node.host().UseTls(NodeTlsOf(changed), changed.peer_tls);
    if (status.ok()) break;
    return "ERR CONFIG SET failed (possibly related to argument '" + name +
           "') - Unable to update TLS configuration: " + status.message();
  }
  return {};
}

// False: the error was written. The leader checks this, too, but by then the node has changed its
// own directives, and marked all of them for CONFIG REWRITE.
bool FitsFeatureLevel(LocalCall& call, const std::vector<std::string>& words) {
  // A shard below that level would never take the value.
  const store::SettingRow& dialect = store::RowOf(store::Setting::kSearchDefaultDialect);
  if (std::ranges::contains(words, dialect.name) && call.node.member().KnowsFeatureLevel()) {
    const std::string refusal = call.node.groups().LevelRefusal(dialect.level);
    if (!refusal.empty()) return call.reply.Error(refusal), false;
  }
  // A follower's level may lag, so it decides only if the request has such directives.
  const bool decides = call.node.member().core().IsLeader() || words.size() < call.argv.size();
  if (words.empty() || !decides || !call.node.caught_up()) return true;
  const std::vector<std::string_view> argv(words.begin(), words.end());
  const CommandRow* const row = store::StoreIndex().Find(store::Opcode::kConfigSet);
  return row->check(argv, call.node.member().FeatureDemanded(), call.reply);
}

void Set(LocalCall& call) {
  if (call.argv.size() % 2 != 0) return store::ReplyWrongArity(call.row, call.reply);
  std::vector<std::pair<std::string_view, std::string_view>> pairs;
  for (size_t i = 2; i < call.argv.size(); i += 2) {
    pairs.emplace_back(call.argv[i], call.argv[i + 1]);
  }
  std::string why;
  Config changed = call.node.config();
  if (!ConfigSet(changed, pairs, &why)) return call.reply.Error("ERR " + why);
  const bool more = changed.maxclients > call.node.config().maxclients;
  const uint32_t room = more ? RoomForClients(changed.maxclients) : changed.maxclients;
  if (room < changed.maxclients) {
    return call.reply.Error(
        "ERR CONFIG SET failed (possibly related to argument 'maxclients') - The operating system "
        "is not able to handle the specified number of clients, try with " +
        std::to_string(room));
  }
  const bool shares_password = SharesPassword(call);
  std::vector<std::string> words = GroupPart(changed, call.argv, shares_password);
  if (!FitsFeatureLevel(call, words)) return;
  // A read point confirms the sender's login, so that it outlives the old password.
  const bool fans_out = call.node.ownership().IsSharded() && !call.in_transaction;
  if (fans_out && !call.session.login.confirmed &&
      std::ranges::contains(words, store::kRequirepass) && !IsAtReadPoint(call))
    return;
  if (const std::string fault = RenewTls(call.node, changed, call.argv); !fault.empty()) {
    return call.reply.Error(fault);
  }
  changed.settings = call.node.config().settings;  // keep the settings from the file
  const bool password = changed.requirepass != call.node.config().requirepass;
  call.node.config() = std::move(changed);
  Spread(call.node);
  if (password && !shares_password) TellOfPassword(call.node);
  if (words.empty()) return call.reply.Ok();
  call.next = next::AtLeader{std::move(words), store::StoreIndex().Find(store::Opcode::kConfigSet)};
}

void ResetStat(LocalCall& call) {
  call.node.stats().Reset();
  call.reply.Ok();
}

// The users whose lines are not what the group has now, as text for people.
std::string StaleUsers(const UserRewrite& users) {
  std::string names;
  for (const auto& [name, rules] : users.named) {
    const auto wanted = users.wanted.find(name);
    if (wanted == users.wanted.end() || wanted->second != rules)
      names.append(names.empty() ? "" : ", ").append(name);
  }
  return names;
}

// After a rollback, a changed line counts as an edit unless the log knows that it was rewritten.
// So the reply waits for the log, and then the command runs once more. If the log takes no writes,
// the wait ends, and FileEdits goes on trying.
bool WaitsForUserFile(LocalCall& call) {
  const FileEdits& edits = call.node.file_edits();
  return WaitsIf(call, edits.MayApplySoon() || edits.MayReportSoon());
}

// This node's last CONFIG SET of a shared password may have been superseded through another node.
void ForgetRevokedPassword(Config& config, const store::UserTable& users) {
  if (!store::HasSharedPassword(users)) return;
  const auto user = store::FindUser(users, store::kDefaultUser);
  const bool is_valid = config.requirepass.empty()
                            ? user->nopass()
                            : user->HasPassword(store::HashPassword(config.requirepass));
  if (!is_valid) config.changed.erase(store::kRequirepass);
}

void Rewrite(LocalCall& call) {
  if (!SeesItsWrites(call) || WaitsForUserFile(call)) return;
  Node& node = call.node;
  const Config& config = node.config();
  FileEdits& edits = node.file_edits();
  const ConfigFiles before = edits.ReadFiles();
  const bool has_lines = node.access().table().exists() && config.aclfile.empty();
  // Lines from an outdated table could undo newer changes at the next start.
  const bool current = call.session.retries.HasFreshUsers(call.sequence) && !edits.IsReportDue();
  if (current && !call.in_transaction) ForgetRevokedPassword(node.config(), node.access().table());
  UserRewrite users{node.commands(), node.access().ShownUsers(), edits.UserLines()};
  if (has_lines && !current && !StaleUsers(users).empty()) {
    return call.reply.Error(
        "ERR Rewriting config file: the lines of these users cannot be updated without a leader "
        "that takes writes: " +
        StaleUsers(users));
  }
  const bool writes_users = has_lines && current;
  const DraftCheck record = [&](const std::string& draft) {
    const ConfigFiles after = ReadFilesAgain(config, draft, node.commands(), before.lines);
    return edits.WillRewrite(before, after, /*of_acl_file=*/false);
  };
  const Status status =
      ConfigRewrite(config, node.machine().settings(), writes_users ? &users : nullptr, record);
  if (!status.ok()) return call.reply.Error("ERR " + status.message());
  if (WaitsForUserFile(call)) return;
  if (const std::string stale = StaleUsers(users); writes_users && !stale.empty()) {
    node.host().Log(Host::Level::kWarning,
                    "CONFIG REWRITE cannot update users of an included file, an option or a "
                    "variable. Correct them there with the rules of ACL LIST: " +
                        stale);
  }
  call.reply.Ok();
}

constexpr uint32_t kFlagsAdmin = kFlagsLocal | store::kFlagAdmin;

constexpr CommandRow kConfigRows[] = {
    {.name = "config|get",
     .arity = -3,
     .flags = kFlagsAdmin,
     .scope = Scope::kNode,
     .docs = {"Shows the directives whose names match the patterns, with their values.", "2.0.0",
              "server", "O(N), for N directives."},
     .syntax = "parameter [parameter ...]",
     .local = Get},
    {.name = "config|set",
     .arity = -4,
     .flags = kFlagsAdmin,
     .scope = Scope::kAllShards,
     .docs = {"Changes directives at runtime: shard-wide ones on all nodes, others on this node.",
              "2.0.0", "server", "O(N), for N directives."},
     .syntax = "parameter value [parameter value ...]",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = Set,
     .secrets = {.word = "requirepass masterauth primaryauth cluster-secret user tls-key-file-pass "
                         "tls-client-key-file-pass",
                 .count = 1}},
    {.name = "config|resetstat",
     .arity = 2,
     .flags = kFlagsAdmin,
     .scope = Scope::kNode,
     .docs = {"Sets this node's INFO counters to zero.", "2.0.0", "server",
              "O(N), for N commands."},
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = ResetStat},
    {.name = "config|rewrite",
     .arity = 2,
     .flags = kFlagsAdmin,
     .scope = Scope::kNode,
     .docs = {"Writes the current settings into this node's configuration file.", "2.8.0", "server",
              "O(N), for a file of N lines."},
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = Rewrite},
    {.name = "config|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "5.0.0", "server", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kConfigRows));

constexpr CommandRow kRows[] = {
    {.name = "config",
     .arity = -2,
     .docs = {"Reads and changes the configuration.", "2.0.0", "server", "That of the subcommand."},
     .subcommand_rows = kConfigRows,
     .subcommand_count = std::size(kConfigRows)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ConfigCommands() { return kRows; }

}  // namespace kvorum::server
