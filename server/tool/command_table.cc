// SPDX-License-Identifier: Apache-2.0
#include "server/tool/command_table.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

#include "server/tool/commands.h"
#include "store/entry/import.h"

namespace kvorum::server {
namespace {

using enum CommandForm::Target;

struct ToolCommand {
  std::string_view command;
  std::array<CommandForm, 3> forms;
  std::string_view summary;
  std::string_view synopsis;  // indented as deep as "usage: "
  std::string_view details;
  bool reads_source = false;

  [[nodiscard]] bool Connects() const {
    return std::ranges::any_of(forms, [](const CommandForm& form) { return form.target >= kNode; });
  }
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
    --cluster ADDRESSES     host:port of any nodes, with commas, in place of an address
Each can also be a variable, such as KVORUMTOOL_CLUSTER or KVORUMTOOL_CACERT.
)";

constexpr std::string_view kExitHelp = R"(
Exit codes: 0 success; 1 error, corrupt data or unhealthy; 2 usage; 4 out of memory.
)";

constexpr ToolCommand kToolCommands[] = {
    {.command = "status",
     .forms = {{{ShowStatus, kCluster, 1, "--json --files= "}}},
     .summary = "Show a cluster's nodes, with role, lag and version.",
     .synopsis = "       kvorum-tool status [host:port] [--json]\n",
     .details =
         R"(Asks every node. LAG counts the committed log entries that a node has not applied.
The exit code is 1 if a shard has no leader, or if its users, functions or settings
differ from those of other shards. It is also 1 if a node does not answer within
3 seconds, lags by more than 10,000 entries, or reports a problem of its own, such
as no leader, a full disk, full memory or a certificate that expires soon.
Standard error gets the failures that each shard tolerates, and its last backup.
With --files DIR, it also names settings that do not fit DIR/haproxy.cfg.
    --json  print one JSON object instead of the table
)"},
    {.command = "init",
     .forms = {{{.run = InitCluster,
                 .words = 2,
                 .options = "--tls --shards= --balancer= --audit= --proxy-protocol-from= ",
                 .takes_more = true}}},
     .summary = "Write the configuration and secrets of a new cluster.",
     .synopsis =
         "       kvorum-tool init <new directory> <host>... [--tls] [--shards NUMBER]\n"
         "                   [--balancer HOST] [--audit LEVEL] [--proxy-protocol-from NETWORKS]\n",
     .details = R"(A host uses the ports 6379, 6479 (proxy), 16379 (peers) and 9101 (metrics).
With host:port, it uses that port and the next three. Nothing is overwritten.
    --tls            require TLS and a client certificate
    --shards NUMBER  divide the hosts, in their order, among so many shards
    --balancer HOST  the load balancer, for the certificates and the clients' URL
    --audit LEVEL    turn the audit log on: admin, write or all
    --proxy-protocol-from NETWORKS
                     the load balancers' IP addresses or ranges, with commas;
                     HAProxy then tells the nodes each client's address
)"},
    {.command = "certs",
     .forms = {{{RenewCertificates, kRawFiles, 1, "--balancer= ", "renew"},
                {IssueClientCertificate, kRawFiles, 2, "", "client"}}},
     .summary = "Renew the certificates of init, or issue one for a client.",
     .synopsis = R"(       kvorum-tool certs renew <directory of init> [--balancer HOST]
       kvorum-tool certs client <directory of init> <name>
)",
     .details = R"(renew signs the certificates of the nodes and clients again, for five years, and
prints how to install them. Their names and keys stay. --balancer adds the name of a
load balancer to the nodes' certificates.
client writes a key and a certificate with this common name into NAME.client.
)"},
    {.command = "reset",
     .forms = {{{ResetNode, kFiles, 1, "--yes "}}},
     .summary = "Let a stopped, unused node give up its own cluster.",
     .synopsis = "       kvorum-tool reset <data directory> [--yes]\n",
     .details = "It fails if a client has ever written to the node, or if it has had a peer.\n"},
    {.command = "member",
     .forms = {{{AddMember, kCluster, 2, "--shard= --learner --files= --yes --timeout= ", "add"},
                {ReplaceMember, kCluster, 3,
                 "--shard= --learner --files= --yes --timeout= ", "replace"},
                {RemoveMember, kCluster, 2, "--files= --yes --timeout= ", "remove"}}},
     .summary = "Add, replace or remove a node.",
     .synopsis = R"(       kvorum-tool member add <host> [--shard SHARD] [--learner]
       kvorum-tool member replace <node id> <host> [--yes]
       kvorum-tool member remove <node id or host> [--yes]
)",
     .details = R"(Prints a new node's configuration, and waits until it is started and votes.
    --shard SHARD      an id or slots; by default the shard with the fewest voters
    --learner          the new node does not vote
    --files DIR        the directory of init, to write the new node's files there
    --yes              do not ask before a removal
    --timeout SECONDS  give up then; a later run goes on
)"},
    {.command = "split",
     .forms =
         {{{.run = SplitShard,
            .target = kCluster,
            .words = 2,
            .options =
                "--shard= --keys= --slots= --empty --dry-run --force --files= --yes --timeout= ",
            .takes_more = true}}},
     .summary = "Move a part of a shard's slots to a new shard.",
     .synopsis =
         R"(       kvorum-tool split <host>... [--shard SHARD] [--keys PERCENT | --slots FIRST-LAST]
                   [--empty] [--dry-run] [--force] [--yes]
)",
     .details = R"(Prints the new nodes' configurations, waits until they have the data, shows the
plan, and asks for confirmation. A learner's id can stand for a host.
    --shard SHARD       the id or slots of the shard to split, if there are several
    --keys PERCENT      the share of its data that moves; 50 by default
    --slots FIRST-LAST  the slots that move
    --empty             no slots move; rebalance fills the new shard later
    --dry-run           only show the plan, for learners that have joined
    --force             split although recent requests would break
    --files DIR         the directory of init, to write the new nodes' files there
    --timeout SECONDS   give up then; a later run goes on
)"},
    {.command = "rebalance",
     .forms = {{{Rebalance, kCluster, 1,
                 "--by= --drain= --retire --dry-run --force --files= --timeout= "}}},
     .summary = "Move slots until the shards are even, or one is empty.",
     .synopsis = R"(       kvorum-tool rebalance [host:port] [--by bytes|keys|slots] [--dry-run]
                   [--drain SHARD [--retire]] [--force]
)",
     .details = R"(Prints its plan, and migrates the slots while clients keep writing.
    --by MEASURE       what should be even, within 5 %; bytes by default
    --drain SHARD      move all slots of this shard: its id, its slots or a member
    --retire           then remove that shard from the cluster
    --dry-run          only show the plan
    --force            move although a shard may evict keys, or the shards differ
    --files DIR        the directory of init, to take retired nodes out of its files
    --timeout SECONDS  give up then; a later run goes on
)"},
    {.command = "scale",
     .forms = {{{ScaleShards, kCluster, 2, "--force --timeout= "}}},
     .summary = "Change the number of shards of a cluster with node-id auto.",
     .synopsis = "       kvorum-tool scale <number of shards> [--force] [--timeout SECONDS]\n",
     .details = R"(Drains and retires the shards with higher numbers, or splits off the nodes that
wait with the next shard-number. Then it gives each shard as many slots.
Before the first split of a cluster with keys, it waits until each voter has run for
ten minutes, and stops if a request of that time would break.
    --force            do not wait for that, and go on although requests would break,
                       a shard may evict keys, or the shards differ
    --timeout SECONDS  give up then; a later run goes on
)"},
    {.command = "upgrade",
     .forms = {{{HoldUpgrade, kCluster, 1, "--yes --timeout= ", "hold"},
                {FinalizeUpgrade, kCluster, 1, "--yes --timeout= ", "finalize"}}},
     .summary = "Keep a rollback possible during an upgrade, or end that.",
     .synopsis = R"(       kvorum-tool upgrade hold [host:port]
       kvorum-tool upgrade finalize [host:port] [--yes] [--timeout SECONDS]
)",
     .details = R"(hold keeps the feature level from rising. It refuses a cluster that cannot be
upgraded one node at a time, and says what to do. finalize needs all nodes on the
same release, but only a majority of a shard that has the problem upgrade_needed.
)"},
    {.command = "reload-secrets",
     .forms = {{{ReloadSecrets, kCluster}}},
     .summary = "Make every node read its secret and password files again.",
     .synopsis = "       kvorum-tool reload-secrets [host:port]\n",
     .details = "If any file is empty or unreadable, no node changes anything.\n"},
    {.command = "undo-flush",
     .forms = {{{UndoFlush, kCluster, 1, "--since= --restart-ttls --dry-run --yes "}}},
     .summary = "Bring back the keys of the last FLUSHALL or FLUSHDB.",
     .synopsis = "       kvorum-tool undo-flush [host:port] [--since TIME] [--restart-ttls] "
                 "[--dry-run] [--yes]\n",
     .details = R"(Covers all shards, and keeps keys that exist. It needs a node's memory, and room
for a snapshot and a log of each flushed shard in TMPDIR.
    --since TIME    undo all flushes from that time on
    --restart-ttls  give each key the TTL that it had left, even if it has expired since
    --dry-run       list the keys that would be restored or skipped
)"},
    {.command = "backup",
     .forms = {{{TakeBackup, kCluster, 2,
                 "--rate= --all-shards --one-shard --recent-log --no-report "}}},
     .summary = "Copy and verify a snapshot of one shard or of all.",
     .synopsis = "       kvorum-tool backup [host:port,...] <file> [--one-shard] [--rate BYTES]\n"
                 "       kvorum-tool backup [host:port,...] <directory> --all-shards\n"
                 "       kvorum-tool backup [host:port] <directory> --recent-log\n",
     .details = R"(Prefers a follower of the first node that answers. The file - is standard output.
    --all-shards  back up every shard at one moment, from its leader
    --one-shard   succeed although the file lacks the keys of other shards
    --recent-log  save that node's log since its last snapshot, as an archive
    --no-report   the nodes count this backup only when they get RAFT BACKUP DONE
    --rate BYTES  the limit per second; 64mb by default
)"},
    {.command = "verify",
     .forms = {{{VerifySource, kFiles, 1, "--history= "}}},
     .summary = "Check that a backup or an archive can be restored.",
     .synopsis = "       kvorum-tool verify <source> [--history NAME]\n",
     .details = R"(The exit code is 1 if a file is damaged, or if an archive has a gap.
    --history NAME  only this cluster or shard of an archive
)"},
    {.command = "restore",
     .forms =
         {{{.run = RestoreKeys,
            .target = kNode,
            .options = "--to= --match= --slots= --index= --before= --skip= --history= --replace "
                       "--db= --restart-ttls --dry-run ",
            .chosen_by = "--to"},
           {.run = RestoreByConfig,
            .options =
                "--config= --dir= --layout= --maxmemory= --new-members --cluster-id= --yes "
                "--index= --before= --skip= --history= --allow-idle --hold-expiry --reset-users ",
            .chosen_by = "--config"},
           {.run = RestoreNewNode,
            .words = 3,
            .options = "--members= --cluster-id= --shard= --slots= --maxmemory= --index= "
                       "--before= --skip= --history= --allow-idle --hold-expiry --reset-users ",
            .check = CheckNewNode}}},
     .summary = "Create a new cluster's data, or copy keys to a running one.",
     .synopsis = R"(       kvorum-tool restore <source> --config FILE [MOMENT] [SKIP] [--yes]
                   [--layout backup|present|config] [--maxmemory BYTES] [--dir DIR]
                   [--new-members] [--allow-idle] [--hold-expiry] [--reset-users]
       kvorum-tool restore <source> <new directory> <node id> [MOMENT] [SKIP]
                   [--members ID,ID... --cluster-id NUMBER] [--shard SHARD] [--slots RANGES]
                   [--maxmemory BYTES] [--allow-idle] [--hold-expiry] [--reset-users]
       kvorum-tool restore <source> --to <host:port> [--slots RANGES] [--restart-ttls]
                   [--match PATTERN] [--db NUMBER] [MOMENT] [SKIP] [--replace] [--dry-run]
)",
     .details = R"(Run the first form on every machine, with that node's configuration.
    --layout LAYOUT          the shards of the source (backup, the default), of the nodes'
                             data (present) or of their files (config)
    --maxmemory BYTES        set maxmemory, for shards that get more data than before
    --dir DIR                the data directory, if the file names none
    --new-members            take the members from the file, not from the backup
    --allow-idle             accept a shard whose archive ends before the time of --before
    --cluster-id NUMBER      the new cluster's id, if this source was restored before
    --yes                    do not ask before present data is moved aside
The second form creates a single node, which other nodes can join.
    --members, --cluster-id  create each member from the same source instead
    --shard SHARD            the shard that the node is for, as in RAFT SHARDS
    --slots RANGES           that shard's present slots; 0-16383 alone takes all shards
    --hold-expiry            let no key expire until RAFT RESUME-EXPIRY
    --reset-users            leave out the source's ACL users
The third form writes the source's keys to a running cluster.
    --match PATTERN          only keys that match this glob pattern
    --slots RANGES           only keys in these slots, such as 0-4095,8192-12287
    --db NUMBER              only keys of this database
    --replace                overwrite keys that exist
    --restart-ttls           give each key the TTL that it had left, even if it has expired since
    --dry-run                list the keys that would be restored or skipped
)",
     .reads_source = true},
    {.command = "export",
     .forms = {{{ExportRdb, kFiles, 2,
                 "--match= --index= --before= --skip= --history= --for= --one-shard "}}},
     .summary = "Write an RDB file for Redis or Valkey.",
     .synopsis = R"(       kvorum-tool export <source> <RDB file>
                   [--match PATTERN] [MOMENT] [SKIP] [--for redis|valkey] [--one-shard]
)",
     .details = R"(    --match PATTERN     only keys that match this glob pattern
    --for redis|valkey  the format of hash field TTLs; required if there are any
    --one-shard         succeed although the source lacks the keys of other shards
)",
     .reads_source = true},
    {.command = "migrate",
     .forms = {{{Migrate, kNode, 2,
                 "--yes --force --compare= --from-tls --from-cacert= --from-cert= --from-key= "
                 "--from-sni= --from-tls-verify= --from-user= "}}},
     .summary = "Move a running Redis or Valkey into an empty cluster.",
     .synopsis =
         R"(       kvorum-tool migrate <Redis host:port> <host:port> [--yes] [--compare KEYS]
                   [--from-user NAME] [--from-tls] [--from-cacert FILE] [--from-sni NAME]
                   [--from-cert FILE --from-key FILE] [--from-tls-verify MODE] [--force]
)",
     .details = R"(Checks Redis, replicates from it, asks for confirmation, pauses its writes, and
cuts over. The options with "from" are for Redis, whose password is read from
FROM_PASSWORD. The nodes need their own masterauth and tls-replication.
For a Redis Cluster, name any of its nodes.
    --yes           do not ask before the cutover
    --compare KEYS  compare so many values in each database, or all; 100000 by default
    --force         cut over although a shard is above its maxmemory, or a
                    missing permission prevents a check
)"},
    {.command = "log",
     .forms = {{{ListCommands, kFiles, 1, "--match= --index= --history= "}}},
     .summary = "List the commands in a Raft log, with positions and times.",
     .synopsis = R"(       kvorum-tool log <archive or data directory>
                   [--match TEXT | --index POSITION] [--history NAME]
)",
     .details = R"(    --match TEXT      only commands that contain this text
    --index POSITION  only this entry (12) or command (12.3)
    --history NAME    select one of several clusters in an archive
)"},
    {.command = "wal",
     .forms = {{{.run = PrintWal,
                 .target = kRawFiles,
                 .options = "--from= --limit= ",
                 .action = "dump",
                 .check = CheckWalDump},
                {CheckWal, kRawFiles, 1, "", "verify"}}},
     .summary = "Verify or print the write-ahead log of a stopped node.",
     .synopsis = R"(       kvorum-tool wal dump <dir> [--from INDEX] [--limit LINES]
       kvorum-tool wal verify <dir>
)",
     .details = R"(<dir> is the directory wal inside the data directory. Nothing is changed.
dump prints one line per record. verify checks what a start of the node would
check, and prints the last index and term.
)"},
    {.command = "snapshot",
     .forms = {{{DescribeSnapshots, kRawFiles, 1, "", "info"}}},
     .summary = "Verify and describe snapshot files.",
     .synopsis = "       kvorum-tool snapshot info <file or dir>\n",
     .details = "A backup is such a file, too. Nothing is changed.\n"},
    {.command = "call",
     .forms = {{{.run = CallNode,
                 .target = kCluster,
                 .words = 2,
                 .options = "--follow --all-shards --all-nodes ",
                 .takes_more = true}}},
     .summary = "Send one command to a node, to each leader or to all nodes.",
     .synopsis = R"(       kvorum-tool call [--follow | --all-shards | --all-nodes] [host:port]
                   <command> [argument ...]
)",
     .details = R"(Prints one value per line. Without an address, it asks the first node of
--cluster that answers.
    --follow      follow MOVED
    --all-shards  ask each shard's leader
    --all-nodes   ask every node, and name it at the start of each line
)"},
    {.command = "alive",
     .forms = {},
     .summary = "Check that the kvorum-server in this container is running.",
     .synopsis = "       kvorum-tool alive\n",
     .details = "A liveness probe that needs no port and no password.\n"},
};

std::string WithUsagePrefix(std::string text) {
  constexpr std::string_view kPrefix = "usage:";
  return text.replace(0, kPrefix.size(), kPrefix);
}

std::string CommandList() {
  constexpr size_t kNameColumns = 16;
  std::string text;
  for (const ToolCommand& help : kToolCommands) {
    text.append("    ").append(help.command).append(kNameColumns - help.command.size(), ' ');
    text.append(help.summary).append("\n");
  }
  return text +
         "\n'kvorum-tool COMMAND --help' explains a command, and '--help all' has all forms.\n";
}

size_t EditDistance(std::string_view from, std::string_view to) {
  std::vector<size_t> row(to.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char letter : from) {
    size_t diagonal = row[0]++;
    for (size_t i = 1; i < row.size(); ++i) {
      const size_t replaced = diagonal + (letter == to[i - 1] ? 0 : 1);
      diagonal = std::exchange(row[i], std::min({replaced, row[i] + 1, row[i - 1] + 1}));
    }
  }
  return row.back();
}

}  // namespace

const CommandForm* FindForm(std::span<const std::string> line) {
  if (line.empty()) return nullptr;
  const ToolCommand* const command =
      std::ranges::find(kToolCommands, line[0], &ToolCommand::command);
  if (command == std::end(kToolCommands)) return nullptr;
  for (const CommandForm& form : command->forms) {
    if (form.run != nullptr &&
        (form.action.empty() || (line.size() > 1 && line[1] == form.action)) &&
        (form.chosen_by.empty() || std::ranges::count(line, form.chosen_by) > 0))
      return &form;
  }
  return nullptr;
}

std::string UnknownCommandError(std::span<const std::string> line) {
  if (line.empty() || FindForm(line) != nullptr) return {};
  const ToolCommand* const command =
      std::ranges::find(kToolCommands, line[0], &ToolCommand::command);
  std::string typed = line[0];
  std::string help = "kvorum-tool";
  std::vector<std::string> names;
  if (command == std::end(kToolCommands)) {
    for (const ToolCommand& one : kToolCommands) names.emplace_back(one.command);
  } else if (line.size() > 1 && !line[1].starts_with('-')) {
    typed += " " + line[1];
    help += " " + line[0];
    for (const CommandForm& form : command->forms) {
      if (!form.action.empty()) names.push_back(line[0] + " " + std::string(form.action));
    }
  }
  if (names.empty()) return {};
  const auto distance = [&typed](const std::string& name) {
    return typed.size() > 2 && name.starts_with(typed) ? 1 : EditDistance(typed, name);
  };
  const std::string& nearest = *std::ranges::min_element(names, {}, distance);
  return "unknown command '" + store::PlainLine(typed) + "'; " +
         (distance(nearest) <= 2 ? "did you mean '" + nearest + "'?"
                                 : "'" + help + " --help' lists the commands");
}

std::string FullToolUsage() {
  std::string text;
  for (const ToolCommand& help : kToolCommands) text += help.synopsis;
  text += "       kvorum-tool --version\n\n" + CommandList();
  return WithUsagePrefix(text.append(kSourceHelp).append(kConnectionHelp).append(kExitHelp));
}

std::string ToolUsage(std::string_view command) {
  const ToolCommand* const help = std::ranges::find(kToolCommands, command, &ToolCommand::command);
  if (help == std::end(kToolCommands))
    return "usage: kvorum-tool COMMAND [arguments] | --help [all] | --version\n" + CommandList();
  std::string text(help->synopsis);
  text.append("\n").append(help->summary).append("\n").append(help->details);
  if (help->reads_source) text += kSourceHelp;
  if (help->Connects()) text += kConnectionHelp;
  return WithUsagePrefix(text.append(kExitHelp));
}

}  // namespace kvorum::server
