// SPDX-License-Identifier: Apache-2.0
//
// The connection itself: its user, protocol and database.
#include "base/json.h"
#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/commands/modules.h"
#include "server/config/version.h"
#include "server/node/acl/access.h"
#include "server/node/audit/audit_log.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/dispatch/dispatcher.h"
#include "server/node/push/notifications.h"
#include "server/node/session/sessions.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kErrWrongPassword =
    "WRONGPASS invalid username-password pair or user is disabled.";

bool LogIn(LocalCall& call, std::string_view user, std::string_view password) {
  if (!call.node.access().LogIn(call.session, user, password)) return false;
  call.node.audit().RecordLogin(call.session, "password", user, "OK");
  return true;
}

// False: the error was written, or the command runs again.
bool Authenticate(LocalCall& call, std::string_view user, std::string_view password) {
  Session& session = call.session;
  Access& access = call.node.access();
  // Without users the password is this node's own, and no other node is asked.
  if (!access.table().exists() && LogIn(call, user, password)) return true;
  if (!call.in_transaction && call.node.dispatcher().AskForNewestUsers(session, call.sequence)) {
    call.next = next::Again{Stall::kOrder};
    return false;
  }
  if (LogIn(call, user, password)) {
    if (session.retries.HasFreshUsers(call.sequence)) session.Confirm();
    return true;
  }
  // This follower may not have applied a new password yet.
  if (call.node.dispatcher().IsInsideScript() && !call.node.member().core().IsLeader()) {
    call.next = next::Again{Stall::kSoon};
    return false;
  }
  // An unknown name is not recorded, because it may be a password in the wrong place.
  const bool exists = store::FindUser(access.table(), user) != nullptr;
  call.node.audit().RecordLogin(session, "password", exists ? user : "",
                                access.IsLoadingUsers() ? "LOADING" : "WRONGPASS");
  // A joining node that does not know the user yet has tested no guess.
  if (!access.IsLoadingUsers() || exists) {
    session.retries.NoteWrongPassword(call.node.now().boot_us);
  }
  // The password may be right. Clients retry after LOADING, but not after WRONGPASS.
  if (access.IsLoadingUsers()) return call.reply.Error(Access::kErrLoadingUsers), false;
  access.NoteWrongPassword(session, user, call.in_transaction ? "multi" : "toplevel");
  std::string line = "a login from " + session.peer_address + " has failed for ";
  if (exists) {
    AppendJsonText(user, line.append("the user "));
  } else {
    line += "an unknown user";
  }
  call.node.host().LogRarely(Host::Nuisance::kWrongPassword, line + ": ACL LOG shows all failures");
  call.reply.Error(kErrWrongPassword);
  return false;
}

void Ping(LocalCall& call) {
  if (call.argv.size() > 2) return store::ReplyWrongArity(call.row, call.reply);
  // So that a subscriber can tell the reply from a message.
  if (call.session.SubscriptionCount() > 0 && call.reply.protocol() == resp::Protocol::kResp2) {
    call.reply.Array(2);
    call.reply.Bulk("pong");
    return call.reply.Bulk(call.argv.size() == 2 ? call.argv[1] : "");
  }
  if (call.argv.size() == 2) return call.reply.Bulk(call.argv[1]);
  call.reply.Simple("PONG");
}

void Echo(LocalCall& call) { call.reply.Bulk(call.argv[1]); }

void Quit(LocalCall& call) {
  call.node.sessions().Close(call.session, Closing::kAfterReplies);
  call.reply.Ok();
}

void Auth(LocalCall& call) {
  if (call.argv.size() > 3) return call.reply.Error(store::kErrSyntax);
  if (call.argv.size() == 2 && call.node.access().IsOpen()) {
    if (!call.in_transaction &&
        call.node.dispatcher().AskForNewestUsers(call.session, call.sequence)) {
      call.next = next::Again{Stall::kOrder};
      return;
    }
    return call.reply.Error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  const std::string_view user = call.argv.size() == 3 ? call.argv[1] : store::kDefaultUser;
  if (Authenticate(call, user, call.argv.back())) call.reply.Ok();
}

void WriteHello(LocalCall& call) {
  const PortKind kind = call.session.kind;
  const std::string& zone = call.node.config().availability_zone;
  call.reply.Map(zone.empty() ? 7 : 8);
  call.reply.Bulk("server");
  call.reply.Bulk("redis");
  call.reply.Bulk("version");
  call.reply.Bulk(kRedisVersion);
  call.reply.Bulk("proto");
  call.reply.Integer(static_cast<int64_t>(call.session.protocol));
  call.reply.Bulk("id");
  call.reply.Integer(static_cast<int64_t>(call.session.id));
  call.reply.Bulk("mode");
  call.reply.Bulk(kind == PortKind::kProxy      ? "standalone"
                  : kind == PortKind::kSentinel ? "sentinel"
                                                : "cluster");
  call.reply.Bulk("role");
  call.reply.Bulk(kind == PortKind::kSentinel                ? "sentinel"
                  : call.node.neighbours().IsMasterFor(kind) ? "master"
                                                             : "replica");
  call.reply.Bulk("modules");
  ReplyModules(call.reply);
  if (zone.empty()) return;
  call.reply.Bulk("availability_zone");
  call.reply.Bulk(zone);
}

struct HelloOptions {
  std::optional<resp::Protocol> protocol;
  std::optional<std::pair<std::string_view, std::string_view>> credentials;
  std::optional<std::string_view> name;
};

bool ParseHello(LocalCall& call, HelloOptions& options) {
  const store::Argv argv = call.argv;
  if (argv.size() > 1) {
    const auto version =
        IntegerArgument(call, 1, "ERR Protocol version is not an integer or out of range");
    if (!version) return false;
    if (*version != 2 && *version != 3) {
      call.reply.Error("NOPROTO unsupported protocol version");
      return false;
    }
    options.protocol = static_cast<resp::Protocol>(*version);
  }
  for (size_t i = 2; i < argv.size(); ++i) {
    const size_t left = argv.size() - 1 - i;
    if (resp::EqualsIgnoreCase(argv[i], "auth") && left >= 2) {
      options.credentials = {argv[i + 1], argv[i + 2]};
      i += 2;
    } else if (resp::EqualsIgnoreCase(argv[i], "setname") && left >= 1) {
      options.name = argv[++i];
      if (IsPlainName(*options.name)) continue;
      call.reply.Error(kErrClientName);
      return false;
    } else {
      call.reply.Error("ERR Syntax error in HELLO option '" + std::string(argv[i].substr(0, 128)) +
                       "'");
      return false;
    }
  }
  return true;
}

void Hello(LocalCall& call) {
  HelloOptions options;
  if (!ParseHello(call, options)) return;
  if (options.credentials &&
      !Authenticate(call, options.credentials->first, options.credentials->second)) {
    return;
  }
  if (!call.session.authenticated) {
    return call.reply.Error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP protocol version at the same time");
  }
  if (options.name) call.session.name = *options.name;
  if (options.protocol) {
    call.session.protocol = *options.protocol;
    call.reply.SetProtocol(*options.protocol);
  }
  WriteHello(call);
}

void Reset(LocalCall& call) {
  Session& session = call.session;
  session.protocol = resp::Protocol::kResp2;
  session.database = 0;
  session.readonly = false;
  session.reply_mode = ReplyMode::kOn;
  call.next = next::Reply{.unmute = true};
  call.node.notifications().watchers().DiscardTransaction(session);
  if (session.SubscriptionCount() > 0)
    (void)call.node.notifications().subscribers().holds().TryHold(session);
  call.node.notifications().pubsub().UnsubscribeAll(session);
  call.node.notifications().tracking().Stop(session);
  call.node.notifications().monitors().Remove(session);
  session.name.clear();
  session.debugs_from = 0;
  session.no_evict = false;
  session.no_touch = false;
  call.node.access().Welcome(session);
  call.node.audit().RecordLogin(session, "reset", session.authenticated ? session.login.name : "",
                                "OK");
  call.reply.SetProtocol(resp::Protocol::kResp2);
  call.reply.Simple("RESET");
}

void Select(LocalCall& call) {
  const std::optional<int64_t> number = IntegerArgument(call, 1);
  if (!number) return;
  if (*number < 0 || *number >= call.node.config().databases) {
    return call.reply.Error(store::kErrDatabaseRange);
  }
  call.session.database = static_cast<uint8_t>(*number);
  call.reply.Ok();
}

constexpr uint32_t kFlagsHandshake =
    kFlagsLocal | store::kFlagFast | store::kFlagNoAuth | store::kFlagAllowBusy;

constexpr CommandRow kRows[] = {
    {.name = "ping",
     .arity = -1,
     .flags = store::kFlagFast | store::kFlagWhileSubscribed | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Replies with PONG, or with the message.", "1.0.0", "connection", "O(1)"},
     .syntax = "[message]",
     .tips = "request_policy:all_shards response_policy:all_succeeded",
     .local = Ping},
    {.name = "echo",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale | store::kFlagFast | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Replies with the message.", "1.0.0", "connection",
              "O(N), for a message of N bytes."},
     .syntax = "message",
     .local = Echo},
    {.name = "quit",
     .arity = -1,
     .flags = kFlagsHandshake | store::kFlagEndsMulti | store::kFlagWhileSubscribed |
              store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Replies with OK and disconnects.", "1.0.0", "connection", "O(1)"},
     .local = Quit},
    {.name = "auth",
     .arity = -2,
     .flags = kFlagsHandshake,
     .scope = Scope::kConnection,
     .docs = {"Logs in as a user, or as default if only a password is given.", "1.0.0",
              "connection", "O(N), for a user with N passwords."},
     .syntax = "[username] password",
     .local = Auth,
     .secrets = {.from = 1}},
    {.name = "hello",
     .arity = -1,
     .flags = kFlagsHandshake | store::kFlagNoMulti,
     .scope = Scope::kConnection,
     .docs = {"Selects RESP2 or RESP3, optionally logs in, and describes the server.", "6.0.0",
              "connection", "O(1)"},
     .syntax = "[protover [AUTH username password] [SETNAME clientname]]",
     .local = Hello,
     .secrets = {.word = "auth", .count = 2}},
    {.name = "reset",
     .arity = 1,
     .flags = kFlagsHandshake | store::kFlagEndsMulti | store::kFlagWhileSubscribed,
     .scope = Scope::kConnection,
     .docs = {"Puts this connection back into the state of a new one.", "6.2.0", "connection",
              "O(N), for N subscriptions and watched keys."},
     .local = Reset},
    {.name = "select",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale | store::kFlagFast |
              store::kFlagWhileJoining | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Switches this connection to another database.", "1.0.0", "connection", "O(1)"},
     .syntax = "index",
     .local = Select,
     .reach = store::Reach::kNamedDatabases},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ConnectionCommands() { return kRows; }

}  // namespace kvorum::server
