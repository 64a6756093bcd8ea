// SPDX-License-Identifier: Apache-2.0
#include "server/tool/usage.h"

#include <algorithm>

namespace kvorum::server {
namespace {

struct ToolHelp {
  std::string_view command;
  std::string_view summary;
  std::string_view synopsis;  // indented as deep as "usage: "
  std::string_view details;
  bool reads_source = false;
  bool connects = false;
};

constexpr std::string_view kSourceHelp = R"(
A source is a backup file or directory, an RDB file, an archive, or the data
directory of a stopped node. As a file name, - means standard input or output.
MOMENT is --index POSITION or --before TIME: the state just before it.
SKIP is --skip POSITION[,POSITION...]: replay the Raft log without these commands.
'kvorum-tool log' prints positions (entry.command, such as 12.3) and times.
--history NAME selects one of several clusters in an archive.
)";

constexpr std::string_view kConnectionHelp = R"(
Commands that connect to a node read the password from REDISCLI_AUTH, and take:
    --user NAME             the ACL user
    --tls                   connect with TLS; each option below implies it
    --cacert FILE           the CA certificates to trust
    --cert FILE --key FILE  the client certificate, for mutual TLS
    --sni NAME              the name expected in the server's certificate
    --tls-verify MODE       full (the default); ca accepts any name; none checks nothing
)";

constexpr std::string_view kExitHelp = R"(
Exit codes: 0 success; 1 error, corrupt data or unhealthy; 2 usage; 4 out of memory.
)";

constexpr ToolHelp kToolHelp[] = {
    {.command = "status",
     .summary = "Show the shards and nodes of a cluster, with role, lag and version.",
     .synopsis = "       kvorum-tool status <host:port> [--json]\n",
     .details =
         R"(Asks every node. LAG counts the committed log entries that a node has not applied.
The exit code is 1 if a shard has no leader, or if its users, functions or settings
differ from those of other shards. It is also 1 if a node does not answer within
3 seconds, lags by more than 10,000 entries, or reports a problem of its own, such
as no leader, a full disk, full memory or a certificate that expires soon.
    --json  print one JSON object instead of the table
)",
     .connects = true},
    {.command = "backup",
     .summary = "Copy a snapshot of one shard or of all shards, and verify it.",
     .synopsis = "       kvorum-tool backup <host:port[,host:port...]> <file> [--rate BYTES]\n"
                 "       kvorum-tool backup <host:port[,host:port...]> <directory> --all-groups\n",
     .details = R"(Prefers a follower of the first node that answers. The file - is standard output.
    --all-groups  back up every shard at one moment, from its leader
    --rate BYTES  the limit per second; 64mb by default
)",
     .connects = true},
    {.command = "verify",
     .summary = "Check that a backup, or every file of an archive, can be restored.",
     .synopsis = "       kvorum-tool verify <source> [--history NAME]\n",
     .details = R"(The exit code is 1 if a file is damaged, or if an archive has a gap.
    --history NAME  only this cluster or shard of an archive
)"},
    {.command = "restore",
     .summary = "Create the data directory of a new cluster, or copy keys into a running one.",
     .synopsis = R"(       kvorum-tool restore <source> <new directory> <node id> [MOMENT] [SKIP]
                   [--members ID,ID... --cluster-id NUMBER] [--group GROUP]
                   [--hold-expiry] [--reset-users]
       kvorum-tool restore <source> --to <host:port>
                   [--match PATTERN] [--db NUMBER] [MOMENT] [SKIP] [--replace] [--dry-run]
)",
     .details = R"(The first form creates a single node, which other nodes can join.
    --members, --cluster-id  create each member from the same source instead
    --group GROUP            the shard that the node is for, as in RAFT GROUPS
    --hold-expiry            let no key expire until RAFT RESUME-EXPIRY
    --reset-users            leave out the source's ACL users
The second form writes the source's keys to a running cluster.
    --match PATTERN          only keys that match this glob pattern
    --db NUMBER              only keys of this database
    --replace                overwrite keys that exist
    --dry-run                list the keys that would be restored or skipped
)",
     .reads_source = true,
     .connects = true},
    {.command = "export",
     .summary = "Write the data of a source as an RDB file for Redis or Valkey.",
     .synopsis = R"(       kvorum-tool export <source> <RDB file>
                   [--match PATTERN] [MOMENT] [SKIP] [--for redis|valkey]
)",
     .details = R"(    --match PATTERN     only keys that match this glob pattern
    --for redis|valkey  the format of hash field TTLs; required if there are any
)",
     .reads_source = true},
    {.command = "migrate",
     .summary = "Move the data of a running Redis or Valkey into an empty cluster.",
     .synopsis =
         R"(       kvorum-tool migrate <Redis host:port> <host:port> [--yes] [--compare KEYS]
                   [--from-user NAME] [--from-tls] [--from-cacert FILE] [--from-sni NAME]
                   [--from-cert FILE --from-key FILE] [--from-tls-verify MODE]
)",
     .details = R"(Checks Redis, replicates from it, asks for confirmation, pauses its writes, and
cuts over. The options with "from" are for Redis, whose password is read from
FROM_PASSWORD. The nodes need their own masterauth and tls-replication.
    --yes           do not ask before the cutover
    --compare KEYS  compare so many values in each database, or all; 100000 by default
)",
     .connects = true},
    {.command = "log",
     .summary = "List the commands in a Raft log, with their positions and times.",
     .synopsis = R"(       kvorum-tool log <archive or data directory>
                   [--match TEXT | --index POSITION] [--history NAME]
)",
     .details = R"(    --match TEXT      only commands that contain this text
    --index POSITION  only this entry (12) or command (12.3)
    --history NAME    select one of several clusters in an archive
)"},
    {.command = "wal",
     .summary = "Verify or print the write-ahead log of a stopped node.",
     .synopsis = R"(       kvorum-tool wal dump <dir> [--from INDEX] [--limit LINES]
       kvorum-tool wal verify <dir>
)",
     .details = R"(<dir> is the directory wal inside the data directory. Nothing is changed.
dump prints one line per record. verify checks what a start of the node would
check, and prints the last index and term.
)"},
    {.command = "snapshot",
     .summary = "Verify snapshot files, and print their index, members and size.",
     .synopsis = "       kvorum-tool snapshot info <file or dir>\n",
     .details = "A backup is such a file, too. Nothing is changed.\n"},
    {.command = "call",
     .summary = "Send one command to a node.",
     .synopsis =
         R"(       kvorum-tool call [--tls] [--cacert FILE] [--cert FILE --key FILE] [--sni NAME]
                   [--user NAME] <host:port> <command> [argument ...]
)",
     .details = "Prints one value per line. It does not follow MOVED.\n",
     .connects = true},
    {.command = "alive",
     .summary = "Check that the kvorum-server in this container is running.",
     .synopsis = "       kvorum-tool alive\n",
     .details = "A liveness probe that needs no port and no password.\n"},
};

std::string WithUsagePrefix(std::string text) {
  constexpr std::string_view kPrefix = "usage:";
  return text.replace(0, kPrefix.size(), kPrefix);
}

std::string Overview() {
  constexpr size_t kNameColumns = 10;
  std::string text;
  for (const ToolHelp& help : kToolHelp) text += help.synopsis;
  text += "       kvorum-tool --version\n\n";
  for (const ToolHelp& help : kToolHelp) {
    text.append("    ").append(help.command).append(kNameColumns - help.command.size(), ' ');
    text.append(help.summary).append("\n");
  }
  text += "\n'kvorum-tool COMMAND --help' explains the options of a command.\n";
  return text.append(kSourceHelp).append(kConnectionHelp).append(kExitHelp);
}

}  // namespace

std::string ToolUsage(std::string_view command) {
  const ToolHelp* const help = std::ranges::find(kToolHelp, command, &ToolHelp::command);
  if (help == std::end(kToolHelp)) return WithUsagePrefix(Overview());
  std::string text(help->synopsis);
  text.append("\n").append(help->summary).append("\n").append(help->details);
  if (help->reads_source) text += kSourceHelp;
  if (help->connects) text += kConnectionHelp;
  return WithUsagePrefix(text.append(kExitHelp));
}

}  // namespace kvorum::server
