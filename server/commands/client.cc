// SPDX-License-Identifier: Apache-2.0
//
// CLIENT: lists connections, gives them names, and closes them.
#include <algorithm>
#include <vector>

#include "server/commands/client_control.h"
#include "server/commands/client_list.h"
#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/commands/tracking.h"
#include "server/node/session/sessions.h"
#include "store/command/errors.h"

namespace kvorum::server {
namespace {

void Id(LocalCall& call) { call.reply.Integer(static_cast<int64_t>(call.session.id)); }

void GetName(LocalCall& call) {
  if (call.session.name.empty()) return call.reply.Null();
  call.reply.Bulk(call.session.name);
}

void SetName(LocalCall& call) {
  if (!IsPlainName(call.argv[2])) return call.reply.Error(kErrClientName);
  call.session.name = call.argv[2];
  call.reply.Ok();
}

void SetInfo(LocalCall& call) {
  const std::string attribute(call.argv[2].substr(0, 128));
  std::string* field = nullptr;
  if (resp::EqualsIgnoreCase(attribute, "lib-name")) field = &call.session.library_name;
  if (resp::EqualsIgnoreCase(attribute, "lib-ver")) field = &call.session.library_version;
  if (field == nullptr) return call.reply.Error("ERR Unrecognized option '" + attribute + "'");
  if (!IsPlainName(call.argv[3])) {
    return call.reply.Error("ERR " + attribute +
                            " cannot contain spaces, newlines or special characters.");
  }
  *field = call.argv[3];
  call.reply.Ok();
}

void Info(LocalCall& call) { call.reply.Verbatim("txt", DescribeClient(call.node, call.session)); }

void Capabilities(LocalCall& call) {
  for (const std::string_view word : call.argv.subspan(2))
    call.session.takes_redirects |= resp::EqualsIgnoreCase(word, "redirect");
  call.reply.Ok();
}

// The new mode already decides whether the client sees the reply to this command.
void ReplyCommand(LocalCall& call) {
  ReplyMode& mode = call.session.reply_mode;
  if (resp::EqualsIgnoreCase(call.argv[2], "on")) {
    mode = ReplyMode::kOn;
    call.next = next::Reply{.unmute = true};
  } else if (resp::EqualsIgnoreCase(call.argv[2], "off")) {
    mode = ReplyMode::kOff;
  } else if (resp::EqualsIgnoreCase(call.argv[2], "skip")) {
    if (mode == ReplyMode::kOn) mode = ReplyMode::kSkip;
  } else {
    return call.reply.Error(store::kErrSyntax);
  }
  call.reply.Ok();
}

void SetSwitch(LocalCall& call, bool Session::* field) {
  const bool on = resp::EqualsIgnoreCase(call.argv[2], "on");
  if (!on && !resp::EqualsIgnoreCase(call.argv[2], "off")) {
    return call.reply.Error(store::kErrSyntax);
  }
  call.session.*field = on;
  call.reply.Ok();
}
void NoEvict(LocalCall& call) { SetSwitch(call, &Session::no_evict); }
void NoTouch(LocalCall& call) { SetSwitch(call, &Session::no_touch); }

constexpr uint32_t kFlagsAdmin = kFlagsLocal | store::kFlagAdmin;

constexpr std::string_view kKillSyntax =
    "<ip:port | [ID client-id [client-id ...]] [TYPE <NORMAL | MASTER | PRIMARY | REPLICA | "
    "SLAVE | PUBSUB>] [USER username] [ADDR ip:port] [LADDR ip:port] [SKIPME <YES | NO>] [MAXAGE "
    "maxage:integer] [NAME name] [IDLE idle:integer] [FLAGS flags] [LIB-NAME lib-name] [LIB-VER "
    "lib-ver] [DB db] [CAPA capa] [IP ip] [NOT-ID client-id [client-id ...]] [NOT-TYPE type] "
    "[NOT-USER username] [NOT-ADDR ip:port] [NOT-LADDR ip:port] [NOT-NAME name] [NOT-FLAGS flags] "
    "[NOT-LIB-NAME lib-name] [NOT-LIB-VER lib-ver] [NOT-DB db] [NOT-CAPA capa] [NOT-IP ip]>";
// The filters alone.
constexpr std::string_view kFilterSyntax =
    kKillSyntax.substr(0, kKillSyntax.size() - 1).substr(kKillSyntax.find('['));

constexpr CommandRow kSubcommands[] = {
    {.name = "client|id",
     .arity = 2,
     .flags = kFlagsLocal,
     .scope = Scope::kConnection,
     .docs = {"Shows the id of this connection, which is unique in the cluster.", "5.0.0",
              "connection", "O(1)"},
     .local = Id},
    {.name = "client|getname",
     .arity = 2,
     .flags = kFlagsLocal,
     .scope = Scope::kConnection,
     .docs = {"Shows the name that CLIENT SETNAME gave this connection.", "2.6.9", "connection",
              "O(1)"},
     .local = GetName},
    {.name = "client|setname",
     .arity = 3,
     .flags = kFlagsLocal | store::kFlagWhileJoining | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Names this connection for CLIENT LIST and SLOWLOG.", "2.6.9", "connection", "O(1)"},
     .syntax = "connection-name",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = SetName},
    {.name = "client|setinfo",
     .arity = 4,
     .flags = kFlagsLocal | store::kFlagWhileJoining | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Records the name or version of the client library for CLIENT LIST.", "7.2.0",
              "connection", "O(1)"},
     .syntax = "<LIB-NAME libname | LIB-VER libver>",
     .tips = "request_policy:all_nodes response_policy:all_succeeded",
     .local = SetInfo},
    {.name = "client|capa",
     .arity = -3,
     .flags = kFlagsLocal | store::kFlagWhileJoining | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Records what the client library supports, for CLIENT LIST.", "8.0.0", "connection",
              "O(1)"},
     .syntax = "capability [capability ...]",
     .local = Capabilities},
    {.name = "client|info",
     .arity = 2,
     .flags = kFlagsLocal,
     .scope = Scope::kConnection,
     .docs = {"Shows this connection's line of CLIENT LIST.", "6.2.0", "connection", "O(1)"},
     .tips = "nondeterministic_output",
     .local = Info},
    {.name = "client|list",
     .arity = -2,
     .flags = kFlagsAdmin,
     .scope = Scope::kAllClients,
     .docs = {"Describes the connections, one per line.", "2.4.0", "connection",
              "O(C), for C connections."},
     .syntax = kFilterSyntax,
     .tips = "nondeterministic_output",
     .local = ListClients},
    {.name = "client|kill",
     .arity = -3,
     .flags = kFlagsAdmin,
     .scope = Scope::kAllClients,
     .docs = {"Disconnects the clients that match an address or all filters.", "2.4.0",
              "connection", "O(C), for C connections."},
     .syntax = kKillSyntax,
     .local = KillClients},
    {.name = "client|unblock",
     .arity = -3,
     .flags = kFlagsAdmin,
     .scope = Scope::kAllClients,
     .docs = {"Ends another client's blocking command with a timeout or an error.", "5.0.0",
              "connection", "O(log C), for C blocked clients."},
     .syntax = "client-id [TIMEOUT | ERROR]",
     .local = UnblockClient},
    {.name = "client|reply",
     .arity = 3,
     .flags = kFlagsLocal | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"Turns replies to this connection on or off, or skips the next one.", "3.2.0",
              "connection", "O(1)"},
     .syntax = "<ON | OFF | SKIP>",
     .local = ReplyCommand},
    {.name = "client|no-evict",
     .arity = 3,
     .flags = kFlagsAdmin,
     .scope = Scope::kConnection,
     .docs = {"Exempts this connection from maxmemory-clients, or ends the exemption.", "7.0.0",
              "connection", "O(1)"},
     .syntax = "<ON | OFF>",
     .local = NoEvict},
    {.name = "client|no-touch",
     .arity = 3,
     .flags = kFlagsLocal,
     .scope = Scope::kConnection,
     .docs = {"Keeps this connection's reads, except TOUCH, from protecting keys against eviction.",
              "7.2.0", "connection", "O(1)"},
     .syntax = "<ON | OFF>",
     .local = NoTouch},
    {.name = "client|pause",
     .arity = -3,
     .flags = kFlagsAdmin,
     .scope = Scope::kAllClients,
     .docs = {"Holds all commands, or only writes, of clients for some milliseconds.", "2.9.50",
              "connection", "O(1)"},
     .syntax = "timeout [WRITE | ALL]",
     .local = PauseClients},
    {.name = "client|unpause",
     .arity = 2,
     .flags = kFlagsAdmin,
     .scope = Scope::kAllClients,
     .docs = {"Ends CLIENT PAUSE early.", "6.2.0", "connection", "O(C), for C connections."},
     .local = UnpauseClients},
    // In its place in a pipeline: earlier writes must be applied first, or the client would be told
    // of them.
    {.name = "client|tracking",
     .arity = -3,
     .flags = kFlagsLocal,
     .scope = Scope::kAllShards,
     .docs = {"Turns invalidation messages for a client-side cache on or off.", "6.0.0",
              "connection", "O(P), for P prefixes."},
     .syntax =
         "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] "
         "[OPTOUT] [NOLOOP]",
     .local = TrackClient},
    {.name = "client|trackinginfo",
     .arity = 2,
     .flags = kFlagsLocal,
     .scope = Scope::kConnection,
     .docs = {"Shows the CLIENT TRACKING options of this connection.", "6.2.0", "connection",
              "O(P), for P prefixes."},
     .local = TellTracking},
    {.name = "client|getredir",
     .arity = 2,
     .flags = kFlagsLocal,
     .scope = Scope::kConnection,
     .docs = {"Shows the id of the client that gets this connection's invalidation messages.",
              "6.0.0", "connection", "O(1)"},
     .local = TellRedirection},
    {.name = "client|caching",
     .arity = 3,
     .flags = kFlagsLocal | store::kFlagImmediate,
     .scope = Scope::kConnection,
     .docs = {"In OPTIN or OPTOUT mode, decides whether the next command's keys are tracked.",
              "6.0.0", "connection", "O(1)"},
     .syntax = "<YES | NO>",
     .local = ExceptNextCommand},
    {.name = "client|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "5.0.0", "connection", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "client",
     .arity = -2,
     .docs = {"Inspects and controls connections.", "2.4.0", "connection",
              "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ClientCommands() { return kRows; }

}  // namespace kvorum::server
