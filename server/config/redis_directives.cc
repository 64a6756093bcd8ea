// SPDX-License-Identifier: Apache-2.0
//
// Directives of Redis and Valkey that Kvorum has no use for, or solves differently. Configuration
// files, command lines, scripts and test suites name them.
//
// A row that gets an effect later must take every value that it took so far, and its default must
// suit the files that name it for Redis.
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "resp/format.h"
#include "server/config/directive_rows.h"
#include "server/config/directives.h"

namespace kvorum::server {
namespace {

struct Reason {
  Fate fate;
  std::string_view why;
};

// ---- why nothing depends on them ---------------------------------------------------------------

constexpr Reason kSlices{Fate::kIgnored, "Large values are always freed incrementally."};
constexpr Reason kAllocator{
    Fate::kIgnored, "Defragmentation always runs, and returns unused memory to the system."};
constexpr Reason kTables{Fate::kIgnored, "Kvorum's data structures and key expiry need no tuning."};
constexpr Reason kNoSamples{
    Fate::kIgnored,
    "Kvorum chooses the keys to evict with its own algorithm, which needs no tuning."};
constexpr Reason kLog{Fate::kIgnored,
                      "The Raft log and snapshots replace AOF and RDB: see snapshot-log-size."};
constexpr Reason kFollowers{
    Fate::kIgnored,
    "Nodes use Raft, not Redis replication: see heartbeat-interval and snapshot-rate."};
constexpr Reason kElections{
    Fate::kIgnored,
    "Raft handles membership and failover instead: see cluster-nodes and election-timeout."};
constexpr Reason kHandshakes{Fate::kIgnored, "TLS handshakes run on a separate thread."};
constexpr Reason kCurves{Fate::kIgnored, "Key exchange uses elliptic curves only."};
constexpr Reason kNoSuchType{Fate::kIgnored, "Kvorum does not have this data type."};
constexpr Reason kStop{Fate::kIgnored,
                       "Shutdown needs no options: a leader transfers leadership first, and every "
                       "write is already on disk."};
constexpr Reason kBackups{Fate::kIgnored, "Use kvorum-tool backup instead of the BACKUP command."};
constexpr Reason kTitle{Fate::kIgnored, "Kvorum does not change its process title."};
constexpr Reason kNothing{Fate::kIgnored, "Kvorum has no such feature."};
constexpr Reason kOldData{
    Fate::kTaken,
    "At its first start, a single node imports the Redis data in dir that has this name."};

// ---- what differs, and what is refused ---------------------------------------------------------

constexpr Reason kProcessors{Fate::kDiffers,
                             "to pin the server to CPUs, use taskset or systemd's CPUAffinity="};
constexpr Reason kAnnounce{Fate::kDiffers,
                           "use cluster-announce-ip and cluster-announce-port instead"};
constexpr Reason kPeerPort{Fate::kDiffers, "the port for other nodes is peer-port"};
constexpr Reason kSyslog{Fate::kDiffers,
                         "the server log goes to logfile or to standard output, never to syslog"};
constexpr Reason kNoSocket{Fate::kDiffers, "kvorum does not support RDMA"};

// The values that a row takes.
struct Values {
  int64_t least = 0;
  int64_t most = 0;
};
constexpr Values kYesNo{0, 0};
constexpr Values kNumber{0, INT64_MAX};
constexpr Values kText{0, -1};
constexpr Values kLines{0, -2};  // text, and each line counts

struct Row {
  std::string_view name;
  std::string_view by_default;  // this server's value, if the row has another fate than kIgnored
  Values values;
  Reason reason;
  std::string_view old_name = {};
  bool secret = false;
};

constexpr Row kRows[] = {
    {"lazyfree-lazy-eviction", "no", kYesNo, kSlices},
    {"lazyfree-lazy-expire", "no", kYesNo, kSlices},
    {"lazyfree-lazy-server-del", "no", kYesNo, kSlices},
    {"lazyfree-lazy-user-del", "no", kYesNo, kSlices},
    {"lazyfree-lazy-user-flush", "no", kYesNo, kSlices},
    {"replica-lazy-flush", "no", kYesNo, kSlices, "slave-lazy-flush"},

    {"activedefrag", "no", kYesNo, kAllocator},
    {"active-defrag-cycle-max", "25", kNumber, kAllocator},
    {"active-defrag-cycle-min", "1", kNumber, kAllocator},
    {"active-defrag-cycle-us", "500", kNumber, kAllocator},
    {"active-defrag-ignore-bytes", "104857600", kNumber, kAllocator},
    {"active-defrag-max-scan-fields", "1000", kNumber, kAllocator},
    {"active-defrag-threshold-lower", "10", kNumber, kAllocator},
    {"active-defrag-threshold-upper", "100", kNumber, kAllocator},
    {"jemalloc-bg-thread", "yes", kYesNo, kAllocator},
    {"disable-thp", "yes", kYesNo, kNothing},

    {"lua-replicate-commands", "yes", kYesNo, kNothing},

    {"activerehashing", "yes", kYesNo, kTables},
    {"active-expire-effort", "1", {1, 10}, kTables},
    {"hz", "10", kNumber, kTables},
    {"dynamic-hz", "yes", kYesNo, kTables},
    {"hash-max-template-entries", "0", kNumber, kTables},
    {"hash-min-template-entries", "0", kNumber, kTables},
    {"hash-rdb-load-max-template-entries", "0", kNumber, kTables},
    {"hash-rdb-load-min-template-entries", "0", kNumber, kTables},
    {"hash-rdb-load-template-disassembly-threshold", "0", kNumber, kTables},
    {"list-compress-depth", "0", kNumber, kTables},
    {"list-max-ziplist-entries", "512", kNumber, kTables},
    {"list-max-ziplist-value", "64", kNumber, kTables},
    {"lookahead", "16", kNumber, kTables},
    {"prefetch-batch-max-size", "16", kNumber, kTables},

    {"maxmemory-samples", "5", {1, INT64_MAX}, kNoSamples},
    {"maxmemory-eviction-tenacity", "10", {0, 100}, kNoSamples},
    {"lfu-log-factor", "10", kNumber, kNoSamples},
    {"lfu-decay-time", "1", kNumber, kNoSamples},

    {"auto-aof-rewrite-percentage", "100", kNumber, kLog},
    {"auto-aof-rewrite-min-size", "67108864", kNumber, kLog},
    {"no-appendfsync-on-rewrite", "no", kYesNo, kLog},
    {"aof-disable-auto-gc", "no", kYesNo, kLog},
    {"aof-load-corrupt-tail-max-size", "0", kNumber, kLog},
    {"aof-load-truncated", "yes", kYesNo, kLog},
    {"aof-rewrite-incremental-fsync", "yes", kYesNo, kLog},
    {"aof-timestamp-enabled", "no", kYesNo, kLog},
    {"aof-use-rdb-preamble", "yes", kYesNo, kLog},
    {"rdb-del-sync-files", "no", kYesNo, kLog},
    {"rdb-save-incremental-fsync", "yes", kYesNo, kLog},
    {"rdb-version-check", "strict", kText, kNothing},
    {"rdbcompression", "yes", kYesNo, kLog},
    {"rdbchecksum", "yes", kYesNo, kLog},
    {"sanitize-dump-payload", "no", kText, kNothing},
    {"stop-writes-on-bgsave-error", "yes", kYesNo, kLog},

    {"backup-sealed-ttl", "0", kNumber, kBackups},
    {"backupdirname", "backupdir", kText, kBackups},

    {"dual-channel-replication-enabled", "no", kYesNo, kFollowers},
    {"import-mode", "no", kYesNo, kFollowers},
    {"propagation-error-behavior", "ignore", kText, kFollowers},
    {"repl-compression", "0", kNumber, kFollowers},
    {"repl-compression-max-latency", "100", kNumber, kFollowers},
    {"repl-disable-tcp-nodelay", "no", kYesNo, kFollowers},
    {"repl-diskless-load", "disabled", kText, kFollowers},
    {"repl-diskless-sync", "yes", kYesNo, kFollowers},
    {"repl-diskless-sync-delay", "5", kNumber, kFollowers},
    {"repl-diskless-sync-max-replicas", "0", kNumber, kFollowers},
    {"repl-mptcp", "no", kYesNo, kFollowers},
    {"repl-timeout", "60", {1, INT64_MAX}, kFollowers},
    {"replica-announced", "yes", kYesNo, kFollowers},
    {"replica-full-sync-buffer-limit", "0", kNumber, kFollowers},
    {"replica-ignore-disk-write-errors", "no", kYesNo, kFollowers},
    {"replica-ignore-maxmemory", "yes", kYesNo, kFollowers, "slave-ignore-maxmemory"},
    {"replica-read-only", "yes", kYesNo, kFollowers, "slave-read-only"},
    {"replica-serve-stale-data", "yes", kYesNo, kFollowers, "slave-serve-stale-data"},

    {"cluster-allow-pubsubshard-when-down", "yes", kYesNo, kElections},
    {"cluster-allow-replica-migration", "yes", kYesNo, kElections},
    {"cluster-announce-human-nodename", "", kText, kElections},
    {"cluster-blacklist-ttl", "60", kNumber, kElections},
    {"cluster-bus-port-protected-mode",
     "no",
     kYesNo,
     {Fate::kIgnored, "cluster-secret protects the port for other nodes."}},
    {"cluster-compatibility-sample-ratio", "0", kNumber, kElections},
    {"cluster-config-file", "nodes.conf", kText, kElections},
    {"cluster-config-save-behavior", "sync", kText, kElections},
    {"cluster-databases", "1", kNumber, kElections},
    {"cluster-link-sendbuf-limit", "0", kNumber, kElections},
    {"cluster-manual-failover-timeout", "5000", kNumber, kElections},
    {"cluster-message-gossip-perc", "10", kNumber, kElections},
    {"cluster-migration-barrier", "1", kNumber, kElections},
    {"cluster-node-timeout", "15000", kNumber, kElections},
    {"cluster-preferred-endpoint-type", "ip", kText, kElections},
    {"cluster-replica-no-failover", "no", kYesNo, kElections, "cluster-slave-no-failover"},
    {"cluster-replica-validity-factor", "10", kNumber, kElections, "cluster-slave-validity-factor"},
    {"cluster-require-full-coverage", "yes", kYesNo, kElections},
    {"cluster-slot-migration-handoff-max-lag-bytes", "1048576", kNumber, kElections},
    {"cluster-slot-migration-log-max-len", "1000", kNumber, kElections},
    {"cluster-slot-migration-write-pause-timeout", "10000", kNumber, kElections},
    {"slot-migration-max-failover-repl-bytes", "0", kText, kElections},

    {"proxy-all-events",
     "yes",
     kYesNo,
     {Fate::kIgnored, "A proxy port always has the keyspace notifications of all shards."}},

    {"enable-debug-assert", "no", kYesNo, kNothing},

    {"cluster-announce-client-tls-port",
     "0",
     kNumber,
     {Fate::kDiffers, "use cluster-announce-tls-port instead"}},
    {"max-new-tls-connections-per-cycle", "1", kNumber, kHandshakes},
    {"tls-dh-params-file", "", kText, kCurves},

    {"array-slice-size", "4096", kNumber, kNoSuchType},
    {"array-sparse-kmax", "10", kNumber, kNoSuchType},
    {"array-sparse-kmin", "5", kNumber, kNoSuchType},
    {"vset-force-single-threaded-execution", "no", kYesNo, kNoSuchType},

    {"shutdown-on-sigint", "default", kText, kStop},
    {"shutdown-on-sigterm", "default", kText, kStop},
    {"shutdown-timeout", "10", kNumber, kStop},

    {"always-show-logo", "no", kYesNo, kNothing},
    {"proc-title-template", "{title} {listen-addr} {server-mode}", kText, kTitle},
    {"set-proc-title", "yes", kYesNo, kTitle},
    {"supervised",
     "no",
     kText,
     {Fate::kIgnored,
      "In a systemd unit with Type=notify, the server always reports when it is ready."}},

    {"crash-log-enabled", "yes", kYesNo, kNothing},
    {"crash-memcheck-enabled", "yes", kYesNo, kNothing},
    {"enable-debug-command", "no", kText, kNothing},
    {"enable-module-command", "no", kText, kNothing},
    {"enable-protected-configs", "no", kText, kNothing},
    {"extended-redis-compatibility", "no", kYesNo, kNothing},
    {"gopher-enabled", "no", kYesNo, kNothing},
    {"hash-seed", "", kText, kNothing},
    {"hide-user-data-from-log", "yes", kYesNo, kNothing},
    {"ignore-warnings", "", kText, kNothing},
    {"io-threads-do-reads",
     "yes",
     kYesNo,
     {Fate::kIgnored, "I/O threads always handle both reads and writes."}},
    {"key-memory-histograms", "no", kYesNo, kNothing},
    {"latency-tracking",
     "yes",
     kYesNo,
     {Fate::kIgnored,
      "Latency tracking for LATENCY HISTOGRAM and INFO latencystats is always on."}},
    {"latency-tracking-info-percentiles",
     "50 99 99.9",
     kText,
     {Fate::kIgnored, "INFO latencystats always shows p50, p99 and p99.9."}},
    {"locale-collate", "", kText, kNothing},
    {"log-format", "legacy", kText, kNothing},
    {"log-timestamp-format", "legacy", kText, kNothing},
    {"max-new-connections-per-cycle", "10", kNumber, kNothing},
    {"mptcp", "no", kYesNo, kNothing},
    {"rdma-bind", "", kText, kNothing},
    {"rdma-completion-vector", "-1", kText, kNothing},
    {"rdma-rx-size", "1048576", kNumber, kNothing},
    {"slowlog-entry-max-argc", "32", kNumber, kNothing},
    {"slowlog-entry-max-string-len", "128", kNumber, kNothing},
    {"syslog-facility", "local0", kText, kNothing},
    {"syslog-ident", "redis", kText, kNothing},
    {"tcp-keepalive-probes", "3", kNumber, kNothing},

    {"appenddirname", "appendonlydir", kText, kOldData},
    {"appendfilename", "appendonly.aof", kText, kOldData},
    {"dbfilename", "dump.rdb", kText, kOldData},

    {"aof-rewrite-cpulist", "", kText, kProcessors, "aof_rewrite_cpulist"},
    {"bgsave-cpulist", "", kText, kProcessors, "bgsave_cpulist"},
    {"bio-cpulist", "", kText, kProcessors, "bio_cpulist"},
    {"server-cpulist", "", kText, kProcessors, "server_cpulist"},
    {"appendfsync",
     "always",
     kText,
     {Fate::kDiffers,
      "every write is synced to disk on a majority of the nodes before it is acknowledged"}},
    {"bind-source-addr",
     "",
     kText,
     {Fate::kDiffers, "the operating system chooses the source address of outgoing connections"}},
    {"cluster-allow-reads-when-down",
     "no",
     kYesNo,
     {Fate::kDiffers,
      "a node without a leader refuses reads, because they could be stale. Use READONLY to accept "
      "stale reads"}},
    {"cluster-announce-bus-port", "0", kNumber, kPeerPort},
    {"cluster-announce-client-ipv4", "", kText, kAnnounce},
    {"cluster-announce-client-ipv6", "", kText, kAnnounce},
    {"cluster-announce-client-port", "0", kNumber, kAnnounce},
    {"cluster-port", "0", kNumber, kPeerPort},
    {"daemonize",
     "no",
     kYesNo,
     {Fate::kDiffers,
      "the server always runs in the foreground. Use systemd or another service manager"}},
    {"loadmodule",
     "",
     kLines,
     {Fate::kDiffers,
      "no file is loaded. JSON, Bloom filters and search are built in (builtin-modules), and the "
      "commands of other modules are unknown. For DEFAULT_DIALECT, set search-default-dialect"}},
    {"loadmodule-ex",
     "",
     kLines,
     {Fate::kDiffers,
      "no file is loaded. JSON, Bloom filters and search are built in (builtin-modules), and the "
      "commands of other modules are unknown"}},
    {"oom-score-adj", "no", kText, {Fate::kDiffers, "use OOMScoreAdjust= of systemd"}},
    {"oom-score-adj-values", "0 200 800", kText, kNothing},
    {"rdma-port", "0", kNumber, kNoSocket},
    {"replica-announce-ip", "", kText, kAnnounce, "slave-announce-ip"},
    {"replica-announce-port", "0", kNumber, kAnnounce, "slave-announce-port"},
    {"replica-priority",
     "100",
     kNumber,
     {Fate::kDiffers, "use leader-priority instead, which prefers the node with the highest value"},
     "slave-priority"},
    {"socket-mark-id",
     "0",
     kNumber,
     {Fate::kDiffers, "kvorum does not set SO_MARK on its sockets"}},
    {"syslog-enabled", "no", kYesNo, kSyslog},

    {"preload-file",
     "",
     kText,
     {Fate::kRefused, "the file would not be loaded. Use import instead"}},
    {"tls-expected-peer-name",
     "",
     kText,
     {Fate::kRefused,
      "this name would not be checked. Remove this line: nodes authenticate each other with "
      "cluster-secret, and peer-tls verify checks their certificates"}},
    {"replicaof",
     "",
     kText,
     {Fate::kRefused,
      "remove this line, and send REPLICAOF to the running cluster: see docs/migration.md. To add "
      "a node to a Kvorum cluster, use join"},
     "slaveof"},
    {"sentinel",
     "",
     kLines,
     {Fate::kRefused,
      "there is no separate Sentinel process: every node answers SENTINEL commands"}},
};

bool IsText(const Row& row) { return row.values.most < row.values.least; }

// Stores what Redis accepts. A value that this server cannot have is accepted, but not stored.
std::string Store(const Row& row, Config& config, Words words) {
  std::string text = Joined(words);
  if (row.values.most == 0) {
    const bool yes = resp::EqualsIgnoreCase(text, "yes");
    if (!yes && !resp::EqualsIgnoreCase(text, "no")) return "argument must be 'yes' or 'no'";
    text = yes ? "yes" : "no";
  } else if (!IsText(row)) {
    const std::optional<int64_t> value = resp::ParseMemory(text);
    if (!value) return "argument couldn't be parsed into an integer";
    if (*value < row.values.least || *value > row.values.most) {
      return store::NotBetween(std::to_string(row.values.least), std::to_string(row.values.most));
    }
    text = std::to_string(*value);
  }
  if (row.reason.fate <= Fate::kIgnored && !row.secret) config.knobs[row.name] = text;
  return {};
}

std::string ValueOfRow(const Row& row, const Config& config) {
  const auto found = config.knobs.find(row.name);
  return found == config.knobs.end() ? std::string(row.by_default) : found->second;
}

// There are hundreds of rows, so only these two calls are compiled for each.
template <size_t kAt>
constexpr Directive kAccessors{
    .set = [](Config& config, Words words) { return Store(kRows[kAt], config, words); },
    .get = [](const Config& config) { return ValueOfRow(kRows[kAt], config); }};

Directive DirectiveOf(const Row& row, Directive directive) {
  directive.name = row.name;
  directive.doc = row.reason.why;
  // CONFIG SET takes the value that this server has anyway, and explains why it refuses others.
  directive.runtime = !IsText(row) || row.reason.fate >= Fate::kDiffers;
  directive.list = IsText(row);
  directive.secret = row.secret;
  directive.adds = row.values.most == kLines.most;
  directive.old_name = row.old_name;
  directive.fate = row.reason.fate;
  directive.why = row.reason.why;
  return directive;
}

template <size_t... kAt>
std::vector<Directive> AllOf(std::index_sequence<kAt...> /*all*/) {
  std::vector<Directive> all;
  for (const Directive* const accessors : {&kAccessors<kAt>...})
    all.push_back(DirectiveOf(kRows[all.size()], *accessors));
  return all;
}

// ---- rows with a grammar of their own -----------------------------------------------------------

std::string Accept(Config& /*config*/, Words /*words*/) { return {}; }

// A new name is a secret, and is not repeated.
std::string DisableCommand(Config& config, Words words) {
  if (words.size() == 1 && words[0].empty()) return {};
  if (words.size() != 2 || !(words[1].empty() || words[1] == R"("")")) {
    return "kvorum can disable a command (rename-command NAME \"\"), but not rename it. To "
           "reserve a command for some clients, use ACL users, and remove this line";
  }
  constexpr store::Setting kDisabled = store::Setting::kDisabledCommands;
  int64_t bit = 0;
  if (!store::ParseSetting(store::RowOf(kDisabled), words[0], bit).empty())
    return std::string(words[0]) + " cannot be disabled this way: deny it with an ACL rule";
  std::optional<int64_t>& disabled = config.settings[static_cast<size_t>(kDisabled)];
  disabled = disabled.value_or(0) | bit;
  return {};
}

// The limits of this server in Redis's form.
std::string GetOutputLimits(const Config& config) {
  const std::string limits = std::to_string(config.output_hard_limit) + " " +
                             std::to_string(config.output_soft_limit) + " " +
                             std::to_string(config.output_soft_seconds);
  return "normal " + limits + " slave 0 0 0 pubsub " + limits;
}

}  // namespace

std::vector<Directive> RedisDirectives() {
  std::vector<Directive> all = AllOf(std::make_index_sequence<std::size(kRows)>());
  all.push_back(
      {.name = "client-output-buffer-limit",
       .doc = "Has no effect here.",
       .set = Accept,
       .get = GetOutputLimits,
       .runtime = true,
       .list = true,
       .adds = true,
       .fate = Fate::kDiffers,
       .why = "use output-hard-limit and output-soft-limit, which apply to all kinds of clients"});
  all.push_back({.name = "rename-command",
                 .doc = "With an empty new name, adds the command to disabled-commands.",
                 .set = DisableCommand,
                 .get = [](const Config& /*config*/) { return std::string(); },
                 .list = true,
                 .secret = true,
                 .adds = true});
  all.push_back({.name = "appendonly",
                 .doc = "Chooses between the AOF and the RDB file of Redis for an import.",
                 .set = SetYesNo<&Config::appendonly>,
                 .get = [](const Config& /*config*/) { return std::string("yes"); },
                 .runtime = true,
                 .fate = Fate::kDiffers,
                 .why = "every write always goes to the Raft log on disk"});
  return all;
}

}  // namespace kvorum::server
