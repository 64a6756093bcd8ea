// SPDX-License-Identifier: Apache-2.0
#include "server/config/directives.h"

#include <sys/un.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <filesystem>
#include <iterator>
#include <limits>
#include <optional>
#include <utility>

#include "disk/limits.h"
#include "resp/format.h"
#include "resp/limits.h"
#include "server/config/cluster_nodes.h"
#include "server/config/directive_rows.h"
#include "server/config/first_groups.h"
#include "server/config/peer_trust.h"
#include "server/config/secrets.h"
#include "store/keyspace/limits.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;
constexpr uint64_t kGiB = uint64_t{1} << 30;
constexpr uint64_t kMaxBytes = std::numeric_limits<int64_t>::max();
constexpr uint64_t kMaxSeconds = 30ULL * 24 * 3600;
constexpr uint64_t kMaxMillis = 600'000;
constexpr uint64_t kMaxEntries = 1'000'000'000;

// ---- directives with a grammar of their own -----------------------------------------------------

std::string SetNodeId(Config& config, Words words) {
  const std::optional<uint64_t> value = ParseNumber(words[0]);
  if (!value || *value == 0) return "argument must be a number from 1 on";
  config.node_id = NodeId(*value);
  return {};
}
std::string GetNodeId(const Config& config) { return std::to_string(config.node_id.value()); }

std::string SetDir(Config& config, Words words) {
  if (words[0].empty()) return "argument must name a directory";
  config.dir = words[0];
  config.dir_given = true;
  return {};
}

template <auto Field>
std::string SetHost(Config& config, Words words) {
  if (!IsPrintableHost(words[0])) return "a host has no blanks or control characters";
  return SetText<Field>(config, words);
}

std::string SetBind(Config& config, Words words) {
  config.bind.assign(words.begin(), words.end());
  std::erase(config.bind, "");
  return config.bind.empty() ? "argument must name an address" : "";
}
std::string GetBind(const Config& config) {
  std::string text;
  for (const std::string& address : config.bind) text += (text.empty() ? "" : " ") + address;
  return text;
}

std::string SetLogLevel(Config& config, Words words) {
  if (resp::EqualsIgnoreCase(words[0], "nothing")) {
    config.loglevel = "warning";
    return {};
  }
  for (const std::string_view level : {"debug", "verbose", "notice", "warning"}) {
    if (!resp::EqualsIgnoreCase(words[0], level)) continue;
    config.loglevel = level;
    return {};
  }
  return "argument(s) must be one of the following: debug, verbose, notice, warning";
}

std::string SetReadMode(Config& config, Words words) {
  const bool lease = resp::EqualsIgnoreCase(words[0], "lease");
  if (!lease && !resp::EqualsIgnoreCase(words[0], "quorum")) {
    return "argument(s) must be one of the following: lease, quorum";
  }
  config.lease_reads = lease;
  return {};
}
std::string GetReadMode(const Config& config) { return config.lease_reads ? "lease" : "quorum"; }

std::string SetProxyRole(Config& config, Words words) {
  const bool any = resp::EqualsIgnoreCase(words[0], "any");
  if (!any && !resp::EqualsIgnoreCase(words[0], "leader")) {
    return "argument(s) must be one of the following: any, leader";
  }
  config.proxy_role_any = any;
  return {};
}
std::string GetProxyRole(const Config& config) { return config.proxy_role_any ? "any" : "leader"; }

std::string SetMetricsPage(Config& config, Words words) {
  config.metrics_page.reset();
  if (resp::EqualsIgnoreCase(words[0], "auto") ||
      SetYesNo<&Config::metrics_page>(config, words).empty())
    return {};
  return "argument(s) must be one of the following: auto, yes, no";
}
std::string GetMetricsPage(const Config& config) {
  return !config.metrics_page ? "auto" : *config.metrics_page ? "yes" : "no";
}

std::string SetUnixSocket(Config& config, Words words) {
  if (words[0].size() >= sizeof(sockaddr_un::sun_path)) return "argument is too long for a socket";
  config.unixsocket = words[0];
  return {};
}

std::string SetUnixSocketRights(Config& config, Words words) {
  constexpr uint32_t kAllRights = 0777;
  const char* end = words[0].data() + words[0].size();
  uint32_t rights = 0;
  const auto [stop, error] = std::from_chars(words[0].data(), end, rights, 8);
  if (words[0].empty() || error != std::errc() || stop != end || rights > kAllRights) {
    return "argument must be an octal number between 0 and 777";
  }
  config.unixsocketperm = rights;
  return {};
}
std::string GetUnixSocketRights(const Config& config) {
  std::array<char, 8> text{};
  const auto written = std::to_chars(text.begin(), text.end(), config.unixsocketperm, 8);
  return {text.begin(), written.ptr};
}

// "900 1 300 100": also as one word, which CONFIG SET gives. Empty: no save points.
std::string SetSave(Config& config, Words words) {
  std::vector<uint64_t> numbers;
  for (std::string_view word : words) {
    while (!word.empty()) {
      const size_t size = std::min(word.find(' '), word.size());
      const std::optional<uint64_t> number = ParseNumber(word.substr(0, size));
      if (size > 0 && !number) return "Invalid save parameters";
      if (number) numbers.push_back(*number);
      word.remove_prefix(std::min(size + 1, word.size()));
    }
  }
  std::vector<SavePoint> points;
  for (size_t i = 0; i + 1 < numbers.size(); i += 2) {
    if (numbers[i] < 1 || numbers[i] > kMaxSeconds) return "Invalid save parameters";
    points.push_back({static_cast<uint32_t>(numbers[i]), numbers[i + 1]});
  }
  if (numbers.size() % 2 != 0) return "Invalid save parameters";
  config.save = std::move(points);
  return {};
}
std::string GetSave(const Config& config) {
  std::string text;
  for (const SavePoint& point : config.save) {
    if (!text.empty()) text += " ";
    text += std::to_string(point.seconds) + " " + std::to_string(point.changes);
  }
  return text;
}

std::string SetSlowerThan(Config& config, Words words) {
  const std::optional<int64_t> value = resp::ParseInteger(words[0]);
  if (!value) return "argument couldn't be parsed into an integer";
  if (*value < -1) return store::NotBetween("-1", std::to_string(kMaxBytes));
  config.slowlog_slower_than_us = *value;
  return {};
}

// There are never more than kDatabases.
std::string SetDatabases(Config& config, Words words) {
  const std::optional<uint64_t> value = ParseNumber(words[0]);
  if (!value || *value == 0) return "argument must be a number from 1 on";
  config.databases = static_cast<uint32_t>(std::min<uint64_t>(*value, store::kDatabases));
  return {};
}

// ReadUsers checks the rules, when all directives are known.
std::string AddUserLine(Config& config, Words words) {
  if (!words[0].empty()) config.user_lines.emplace_back(words.begin(), words.end());
  return {};
}
// The lines may have passwords. ACL LIST shows the users.
std::string GetNothing(const Config& /*config*/) { return {}; }

std::string SetChannelsDefault(Config& config, Words words) {
  const bool all = resp::EqualsIgnoreCase(words[0], "allchannels");
  if (!all && !resp::EqualsIgnoreCase(words[0], "resetchannels")) {
    return "argument(s) must be one of the following: allchannels, resetchannels";
  }
  config.acl_all_channels = all;
  return {};
}
std::string GetChannelsDefault(const Config& config) {
  return config.acl_all_channels ? "allchannels" : "resetchannels";
}

std::string SetCertificateUser(Config& config, Words words) {
  for (const std::string_view field : {"off", "CN", "URI"}) {
    if (!resp::EqualsIgnoreCase(words[0], field)) continue;
    config.certificate_user = field;
    return {};
  }
  return "argument(s) must be one of the following: off, CN, URI";
}

using C = Config;

// The same forms as maxmemory has, and "0%".
std::string SetClientMemory(Config& config, Words words) {
  if (words[0] == "auto") {
    config.maxmemory_clients.reset();
    return {};
  }
  int64_t value = 0;
  if (words[0] != "0%") {
    std::string fault =
        store::ParseSetting(store::RowOf(store::Setting::kMaxmemory), words[0], value);
    if (!fault.empty()) return fault;
  }
  config.maxmemory_clients = value;
  return {};
}

// Clients of Redis expect a number, so "auto" is resolved as soon as the memory is known.
std::string GetClientMemory(const Config& config) {
  if (!config.maxmemory_clients && config.machine_memory == 0) return "auto";
  if (!config.maxmemory_clients) return std::to_string(ClientMemoryLimit(config, 0));
  return store::SettingText(store::RowOf(store::Setting::kMaxmemory), *config.maxmemory_clients);
}

constexpr Directive kDirectives[] = {
    // identity and place
    {"node-id", "This node's number in cluster-nodes.", SetNodeId, GetNodeId},
    {"cluster-nodes",
     "All members: 1=host:port@peer-port 2=..., separated by blanks or commas. Empty: one node.",
     SetClusterNodes, GetClusterNodes, false, true},
    Text<&C::join>(
        "join", "host:peer-port of any member: this node asks to be taken in at its first start."),
    YesNo<&C::learner>("learner",
                       "With join: this node stays a learner, so that it can found a group."),
    {.name = "cluster-group",
     .doc = "In place of cluster-nodes, one line for each first group: 0-8191 "
            "1=host:port@peer-port ...",
     .set = SetFirstGroups,
     .get = GetFirstGroups,
     .list = true,
     .adds = true},
    Number<&C::division_timeout_ms, 1, 600'000>(
        "division-timeout",
        "Milliseconds for which slots stay closed while RAFT DIVIDE waits for a founder."),
    YesNo<&C::strict_slots>(
        "cluster-strict-slots",
        "Keys of several slots get CROSSSLOT, as they do when there are several groups.", kRuntime),
    Number<&C::cluster_id, 0, UINT64_MAX>(
        "cluster-id", "A number that the members of one cluster share. 0: made of their ids."),
    {"cluster-secret",
     "What members prove to each other to know, the same on all: 16 characters at least. A second "
     "one is accepted, too, while it is changed.",
     SetClusterSecret, GetClusterSecret, false, true, true},
    {"cluster-secret-file", "A file to read cluster-secret from.", SetClusterSecretFile,
     GetText<&C::cluster_secret_file>},
    {"cluster-trust", "Networks whose peers are believed without a cluster-secret: 10.1.0.0/16 ...",
     SetClusterTrust, GetClusterTrust, false, true},
    {"dir", "Where log, snapshots and identity live.", SetDir, GetText<&C::dir>},

    // sockets
    {"bind", "Addresses to listen on; '-' before one that may be missing.", SetBind, GetBind, false,
     true},
    Number<&C::port, 0, 65535>("port", "For cluster clients, without TLS. 0: off."),
    Number<&C::proxy_port, 0, 65535>("proxy-port",
                                     "For plain clients: every node serves them. 0: off."),
    Number<&C::raft_port, 0, 65535>("raft-port",
                                    "Where members listen for each other. 0: as in cluster-nodes."),
    Number<&C::metrics_port, 0, 65535>("metrics-port", "Prometheus metrics by HTTP. 0: off."),
    Text<&C::metrics_bind>("metrics-bind", "The address that metrics-port listens on."),
    {"metrics-page",
     "A page for people at metrics-port; it shows addresses. auto: if metrics-bind is loopback.",
     SetMetricsPage, GetMetricsPage},
    Number<&C::maxclients, 1, 1'000'000>("maxclients", "Connections at a time.", kRuntime),
    Number<&C::tcp_backlog, 1, 65535>("tcp-backlog", "Connections waiting to be accepted."),
    Number<&C::io_threads, 1, 128>(
        "io-threads", "Threads that read from and write to clients; 1: none but the main one."),
    Number<&C::tcp_keepalive_s, 0, kMaxSeconds>(
        "tcp-keepalive", "Silent clients are probed after so many seconds. 0: never.", kRuntime),
    Number<&C::timeout_s, 0, kMaxSeconds>("timeout", "Idle clients are closed, s. 0: never.",
                                          kRuntime),
    Number<&C::request_timeout_s, 0, kMaxSeconds>(
        "request-timeout",
        "A request that has begun must end, or bring 32 KiB, within, s. 0: never.", kRuntime),
    Number<&C::auth_timeout_s, 0, kMaxSeconds>(
        "auth-timeout", "Connections must authenticate within, s. 0: never.", kRuntime),
    {"requirepass", "The password of clients. Empty: none.", SetText<&C::requirepass>,
     GetText<&C::requirepass>, kRuntime, false, true},
    {"requirepass-file", "A file to read requirepass from.", SetRequirepassFile,
     GetText<&C::requirepass_file>},
    {.name = "user",
     .doc = "A user: its name and its rules, as in ACL SETUSER. One line for each.",
     .set = AddUserLine,
     .get = GetNothing,
     .list = true,
     .secret = true,
     .adds = true},
    Text<&C::aclfile>("aclfile", "A file of user lines, for ACL LOAD and ACL SAVE. Empty: none."),
    {"acl-pubsub-default", "The channels of a new user: resetchannels or allchannels.",
     SetChannelsDefault, GetChannelsDefault, kRuntime},
    {"tls-auth-clients-user",
     "A client is the user that its certificate names here: off, CN or URI.", SetCertificateUser,
     GetText<&C::certificate_user>, kRuntime},
    Number<&C::acllog_max_len, 0, kMaxBytes>("acllog-max-len", "ACL LOG keeps so many refusals.",
                                             kRuntime),
    {"protected-mode", "Without a password, only this machine's clients.",
     SetYesNo<&C::protected_mode>, GetYesNo<&C::protected_mode>, kRuntime},
    Bytes<&C::proto_max_bulk_len, kMiB, resp::kMaxBulkBytes>(
        "proto-max-bulk-len", "The longest argument, bytes; for new connections.", kRuntime),
    Bytes<&C::client_query_buffer_limit, kMiB, kMaxBytes>(
        "client-query-buffer-limit", "Bytes of a client that wait to be executed.", kRuntime),
    Bytes<&C::output_hard_limit, kMiB, kMaxBytes>(
        "output-hard-limit", "A client with more bytes of unread messages is disconnected.",
        kRuntime),
    {"maxmemory-clients",
     "Buffers of all clients together: bytes, or a percentage of maxmemory. 0: no limit. auto: a "
     "quarter of the machine's memory.",
     SetClientMemory, GetClientMemory, kRuntime},
    Bytes<&C::output_soft_limit, 64 * 1024, kMaxBytes>(
        "output-soft-limit", "A client with more unread bytes is served no further.", kRuntime),
    Number<&C::output_soft_seconds, 0, kMaxSeconds>(
        "output-soft-seconds", "... and closed when it stays so, s. 0: never.", kRuntime),
    Number<&C::tracking_table_max_keys, 0, kMaxEntries>(
        "tracking-table-max-keys",
        "Keys of which this node remembers who has a copy (CLIENT TRACKING). 0: no limit.",
        kRuntime),
    {"cluster-announce-hostname", "The host that clients are told of this node.",
     SetHost<&C::cluster_announce_hostname>, GetText<&C::cluster_announce_hostname>},
    {"cluster-announce-ip", "The same as an address.", SetHost<&C::cluster_announce_ip>,
     GetText<&C::cluster_announce_ip>},
    Number<&C::cluster_announce_port, 0, 65535>("cluster-announce-port",
                                                "The port that clients are told. 0: port."),
    Number<&C::announce_proxy_port, 0, 65535>(
        "cluster-announce-proxy-port",
        "The proxy port that SENTINEL and ROLE tell. 0: proxy-port."),
    {"proxy-role",
     "Which nodes call themselves a master on their proxy port. any: all that reach the leader, "
     "since "
     "they take writes. leader: it alone.",
     SetProxyRole, GetProxyRole, kRuntime},
    Number<&C::sentinel_port, 0, 65535>(
        "sentinel-port",
        "For clients of Redis Sentinel. SENTINEL is then answered here alone. 0: on every port."),
    {"unixsocket",
     "A file for plain clients on this machine; it behaves like proxy-port. Empty: none.",
     SetUnixSocket, GetText<&C::unixsocket>},
    {"unixsocketperm", "Its rights as an octal number: 770. 0: as the umask makes them.",
     SetUnixSocketRights, GetUnixSocketRights},
    Text<&C::sentinel_master_name>("sentinel-master-name",
                                   "The name under which SENTINEL knows this cluster."),

    // data of Redis
    Text<&C::import_path>(
        "import", "An RDB file, an AOF or its folder, for an empty cluster. Imported once."),
    {.name = "masteruser",
     .doc = "The user at the server of REPLICAOF.",
     .set = SetText<&C::masteruser>,
     .get = GetText<&C::masteruser>,
     .runtime = true,
     .old_name = "primaryuser"},
    {.name = "masterauth",
     .doc = "And its password.",
     .set = SetText<&C::masterauth>,
     .get = GetText<&C::masterauth>,
     .runtime = true,
     .secret = true,
     .old_name = "primaryauth"},
    Text<&C::tls_client_cert_file>(
        "tls-client-cert-file", "The certificate for that server. Empty: tls-cert-file.", kRuntime),
    Text<&C::tls_client_key_file>("tls-client-key-file", "Its key.", kRuntime),
    {.name = "tls-client-key-file-pass",
     .doc = "The password of that key.",
     .set = SetText<&C::tls_client_key_file_pass>,
     .get = GetText<&C::tls_client_key_file_pass>,
     .runtime = true,
     .secret = true},

    // consensus
    Number<&C::election_timeout_ms, 10, kMaxMillis>(
        "election-timeout",
        "Silence of the leader that starts an election, ms; up to twice it. More where round trips "
        "are long."),
    Number<&C::election_timeout_max_ms, 0, kMaxMillis>(
        "election-timeout-max", "And no more than that. 0: ten times election-timeout."),
    Number<&C::heartbeat_interval_ms, 1, kMaxMillis>("heartbeat-interval",
                                                     "The leader's pulse, ms."),
    Number<&C::long_command_limit_ms, 0, kMaxMillis>(
        "long-command-limit",
        "A node that is at one command counts as alive for so long, ms. 0: not at all."),
    Number<&C::lease_duration_ms, 1, kMaxMillis>(
        "lease-duration", "How long a majority's answer lets the leader read alone, ms."),
    Number<&C::clock_drift_percent, 1, 1000>(
        "clock-drift-percent", "How much faster the fastest clock may run than the slowest."),
    Number<&C::leader_priority, 0, 255>(
        "leader-priority", "A leader hands over to a voter that keeps up and has more of it.",
        kRuntime),
    {"read-mode", "lease: by the leader's lease. quorum: a majority is asked for every read.",
     SetReadMode, GetReadMode, kRuntime},
    Number<&C::election_park_timeout_ms, 0, kMaxMillis>(
        "election-park-timeout", "Commands wait for a leader, ms; then CLUSTERDOWN.", kRuntime),
    Number<&C::indoubt_timeout_ms, 100, kMaxMillis>(
        "indoubt-timeout", "The outcome of a write is looked for, ms; then INDOUBT.", kRuntime),
    Number<&C::feature_level_max, 0, UINT16_MAX>(
        "feature-level-max",
        "The cluster's feature level is not raised above it while this node is a member. 0: as far "
        "as this release can.",
        kRuntime),

    // disk
    Bytes<&C::wal_segment_bytes, kMiB, kGiB>("wal-segment-size", "A file of the log, bytes."),
    {"wal-direct-io",
     "The log is written past the operating system's cache, where the file system allows it.",
     SetYesNo<&C::wal_direct_io>, GetYesNo<&C::wal_direct_io>},
    Bytes<&C::snapshot_log_bytes, kMiB, kMaxBytes>(
        "snapshot-log-size", "A log of so many bytes is cut behind a snapshot, at the earliest."),
    Number<&C::snapshot_log_percentage, 0, 1'000>(
        "snapshot-log-percentage",
        "Not before the log is so many percent of the data, so that much data is written down "
        "seldom. 0: snapshot-log-size alone counts."),
    Number<&C::snapshot_log_entries, 1'000, kMaxEntries>(
        "snapshot-log-entries", "A log of so many entries is cut behind a snapshot."),
    Bytes<&C::snapshot_rate, 0, kMaxBytes>(
        "snapshot-rate", "Snapshots go to followers with so many bytes a second. 0: no limit.",
        kRuntime),
    Bytes<&C::keep_log_bytes, 0, kMaxBytes>("keep-log-size",
                                            "Bytes of log kept for followers that lag."),
    Bytes<&C::min_free_disk_bytes, 0, kMaxBytes>(
        "min-free-disk", "With less than that free, writes are refused, bytes.", kRuntime),

    {.name = "save",
     .doc = "A snapshot after so many seconds if there were so many changes; several pairs.",
     .set = SetSave,
     .get = GetSave,
     .runtime = true,
     .list = true,
     .adds = true},

    // store
    {.name = "databases",
     .doc = "Numbers that SELECT takes, of the 16 that there are.",
     .set = SetDatabases,
     .get = GetNumber<&C::databases>,
     .why = "there are 16: SELECT takes 0 to 15"},

    // logging
    {.name = "loglevel",
     .doc = "debug, verbose, notice or warning.",
     .set = SetLogLevel,
     .get = GetText<&C::loglevel>,
     .runtime = true,
     .why = "warnings are always written"},
    Text<&C::logfile>("logfile", "Empty: standard output."),

    // what operators look at
    {.name = "slowlog-log-slower-than",
     .doc = "SLOWLOG keeps commands that took longer, us. -1: none.",
     .set = SetSlowerThan,
     .get = GetNumber<&C::slowlog_slower_than_us>,
     .runtime = true,
     .old_name = "commandlog-execution-slower-than"},
    {.name = "slowlog-max-len",
     .doc = "And so many of them.",
     .set = SetNumber<&C::slowlog_max_len, 0, kMaxEntries>,
     .get = GetNumber<&C::slowlog_max_len>,
     .runtime = true,
     .old_name = "commandlog-slow-execution-max-len"},
    Number<&C::latency_threshold_ms, 0, kMaxMillis>(
        "latency-monitor-threshold", "LATENCY keeps what took as long, ms. 0: nothing.", kRuntime),

    // the process
    Text<&C::pidfile>("pidfile", "Holds the number of the process while it runs. Empty: none."),
};

}  // namespace

std::span<const Directive> Directives() {
  static const std::vector<Directive> all = [] {
    std::vector<Directive> built(std::begin(kDirectives), std::end(kDirectives));
    for (const std::vector<Directive>& more :
         {TlsDirectives(), BackupDirectives(), GroupDirectives(), RedisDirectives()}) {
      built.insert(built.end(), more.begin(), more.end());
    }
    return built;
  }();
  return all;
}

const Directive* FindDirective(std::string_view name) {
  for (const Directive& directive : Directives()) {
    const bool old =
        !directive.old_name.empty() && resp::EqualsIgnoreCase(directive.old_name, name);
    if (old || resp::EqualsIgnoreCase(directive.name, name)) return &directive;
  }
  return nullptr;
}

std::string Joined(Words words) {
  std::string text;
  for (const std::string_view word : words) text.append(text.empty() ? "" : " ").append(word);
  return text;
}

bool Differs(const Directive& directive, const Config& config, Words given) {
  if (directive.why.empty() || directive.fate == Fate::kIgnored) return false;
  const std::string here = directive.get(config);
  const std::string there = Joined(given);
  if (resp::EqualsIgnoreCase(here, there)) return false;
  if (here.empty() && resp::EqualsIgnoreCase(there, "no one")) return false;  // replicaof no one
  const std::optional<int64_t> number = resp::ParseMemory(there);  // 0b is 0, 1mb is 1048576
  return !number || number != resp::ParseMemory(here);
}

std::string FaultOf(const Config& config) {
  const auto text = [](uint64_t number) { return std::to_string(number); };
  if (config.election_timeout_ms <= 2 * uint64_t{config.heartbeat_interval_ms}) {
    return "election-timeout (" + text(config.election_timeout_ms) +
           " ms) must be more than twice heartbeat-interval (" +
           text(config.heartbeat_interval_ms) + " ms)";
  }
  if (ElectionTimeoutMostMs(config) < config.election_timeout_ms) {
    return "election-timeout-max must not be below election-timeout";
  }
  // A member's promise for a lease must end long before an election is due.
  const uint64_t promise_ms =
      uint64_t{config.lease_duration_ms} * (100 + config.clock_drift_percent) / 100;
  if (2 * promise_ms >= config.election_timeout_ms) {
    return "lease-duration stretched by clock-drift-percent (" + text(promise_ms) +
           " ms) must be less than half of election-timeout (" + text(config.election_timeout_ms) +
           " ms)";
  }
  // If these limits were nearly equal, one would always be reached with the other.
  if (!config.archive_dir.empty() &&
      std::filesystem::absolute(config.archive_dir + "/").lexically_normal() ==
          std::filesystem::absolute(config.dir + "/").lexically_normal()) {
    return "archive-dir must be another folder than dir";
  }
  if (config.output_soft_limit > config.output_hard_limit) {
    return "output-soft-limit must not exceed output-hard-limit";
  }
  if (config.client_query_buffer_limit < config.proto_max_bulk_len + kBufferBeyondBulk) {
    return "client-query-buffer-limit must exceed proto-max-bulk-len by 1 MiB at least: the rest "
           "of "
           "a request";
  }
  if (2 * config.keep_log_bytes > config.snapshot_log_bytes) {
    return "keep-log-size must be at most half of snapshot-log-size, or a snapshot is taken for "
           "every few entries";
  }
  if (config.min_free_disk_bytes != 0 &&
      config.min_free_disk_bytes < 4 * config.wal_segment_bytes) {
    return "min-free-disk must be 0 or at least four times wal-segment-size: the log needs a file "
           "to be cut";
  }
  if (std::string fault = TlsFaultOf(config); !fault.empty()) return fault;
  return ClusterFaultOf(config);
}

}  // namespace kvorum::server
