// SPDX-License-Identifier: Apache-2.0
#include "store/command/help.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "resp/format.h"
#include "store/command/families.h"
#include "store/command/syntax.h"

namespace kvorum::store {
namespace {

// A script can store a reply, so what it gets is replicated behaviour. These are the texts of the
// first release, and must never change. Most lines are from Redis 7.0: see NOTICE.
constexpr std::string_view kObjectHelpInScripts[] = {
    "OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "ENCODING <key>",
    "    Return the kind of internal representation used in order to store the value",
    "    associated with a <key>.",
    "FREQ <key>",
    "    Return how often the <key> was used lately, 0 to 3, with an LFU maxmemory-policy.",
    "IDLETIME <key>",
    "    Return for how many seconds the <key> was not used: an estimate, 0 in a cache that is",
    "    not full.",
    "REFCOUNT <key>",
    "    Return the number of references of the value associated with the specified",
    "    <key>.",
    "HELP",
    "    Prints this help."};

constexpr std::string_view kXgroupHelpInScripts[] = {
    "XGROUP <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CREATE <key> <groupname> <id|$> [option]",
    "    Create a new consumer group. Options are:",
    "    * MKSTREAM",
    "      Create the empty stream if it does not exist.",
    "    * ENTRIESREAD entries_read",
    "      Set the group's entries_read counter (internal use).",
    "CREATECONSUMER <key> <groupname> <consumer>",
    "    Create a new consumer in the specified group.",
    "DELCONSUMER <key> <groupname> <consumer>",
    "    Remove the specified consumer.",
    "DESTROY <key> <groupname>",
    "    Remove the specified group.",
    "SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]",
    "    Set the current group ID and entries_read counter.",
    "HELP",
    "    Prints this help."};

constexpr std::string_view kXinfoHelpInScripts[] = {
    "XINFO <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CONSUMERS <key> <groupname>",
    "    Show consumers of <groupname>.",
    "GROUPS <key>",
    "    Show the stream consumer groups.",
    "STREAM <key> [FULL [COUNT <count>]",
    "    Show information about the stream.",
    "HELP",
    "    Prints this help."};

std::span<const std::string_view> HelpInScripts(const CommandRow& container) {
  if (container.name == "object") return kObjectHelpInScripts;
  if (container.name == "xgroup") return kXgroupHelpInScripts;
  if (container.name == "xinfo") return kXinfoHelpInScripts;
  return {};
}

std::string InCapitals(std::string_view text) {
  std::string capitals(text);
  std::ranges::transform(capitals, capitals.begin(), resp::ToUpper);
  return capitals;
}

}  // namespace

void ReplyHelp(const CommandRow& container, resp::Reply& reply) {
  reply.Array(1 + 2 * container.subcommand_count);
  reply.Simple(InCapitals(container.name) +
               " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (const CommandRow& row : container.subcommands()) {
    const std::string_view taught = row.alias.empty() ? row.name : row.alias;
    const std::string name = InCapitals(taught.substr(container.name.size() + 1));
    reply.Simple(row.syntax.empty() ? name : name + " " + WithoutTypes(row.syntax));
    reply.Simple("    " + std::string(row.docs.summary));
  }
}

void StoreHelp(Call& call) {
  const CommandRow& container = *StoreIndex().Find(call.argv[0]);
  if (!call.in_script()) return ReplyHelp(container, call.reply);
  const std::span<const std::string_view> lines = HelpInScripts(container);
  call.reply.Array(lines.size());
  for (const std::string_view line : lines) call.reply.Simple(line);
}

}  // namespace kvorum::store
