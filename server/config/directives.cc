// SPDX-License-Identifier: Apache-2.0
#include "server/config/directives.h"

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
#include "server/config/unix_socket.h"
#include "store/keyspace/group_state.h"
#include "store/keyspace/limits.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;
constexpr uint64_t kGiB = uint64_t{1} << 30;
constexpr uint64_t kMaxBytes = std::numeric_limits<int64_t>::max();
constexpr uint64_t kMaxSeconds = 30ULL * 24 * 3600;
constexpr uint64_t kMaxEntries = 1'000'000'000;

// ---- directives with a grammar of their own -----------------------------------------------------

std::string SetNodeId(Config& config, Words words) {
  config.auto_id = resp::EqualsIgnoreCase(words[0], "auto");
  if (config.auto_id) return {};
  const std::optional<uint64_t> value = ParseNumber(words[0]);
  if (!value || *value == 0) return "argument must be a number from 1 on, or auto";
  config.node_id = NodeId(*value);
  return {};
}
std::string GetNodeId(const Config& config) {
  return config.auto_id ? "auto" : std::to_string(config.node_id.value());
}

std::string AddAddress(std::vector<NodeAddress>& to, std::string_view word) {
  if (word.empty()) return {};
  const std::optional<NodeAddress> address = ParseAddress(NodeId(), word);
  if (!address || address->peer_port == 0)
    return "'" + std::string(word) + "' is not of the form host:port@peer-port";
  to.push_back(*address);
  return {};
}

std::string SetNodeAddress(Config& config, Words words) {
  std::vector<NodeAddress> parsed;
  std::string fault = AddAddress(parsed, words[0]);
  config.node_address = parsed.empty() ? std::nullopt : std::optional(parsed.front());
  return fault;
}
std::string GetNodeAddress(const Config& config) {
  return config.node_address ? AddressText(*config.node_address) : "";
}

template <auto kList>
std::string SetAddresses(Config& config, Words words) {
  (config.*kList).clear();
  for (const std::string_view word : words) {
    if (std::string fault = AddAddress(config.*kList, word); !fault.empty()) return fault;
  }
  return {};
}
template <auto kList>
std::string GetAddresses(const Config& config) {
  std::string text;
  for (const NodeAddress& node : config.*kList)
    text += (text.empty() ? "" : " ") + AddressText(node);
  return text;
}

// INFO has one line for it.
std::string SetZone(Config& config, Words words) {
  config.availability_zone = Joined(words);
  std::ranges::replace_if(config.availability_zone, [](unsigned char c) { return c < ' '; }, ' ');
  return {};
}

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

template <auto Field>
std::string SetBind(Config& config, Words words) {
  (config.*Field).assign(words.begin(), words.end());
  std::erase(config.*Field, "");
  return (config.*Field).empty() ? "argument must name an address" : "";
}
template <auto Field>
std::string GetBind(const Config& config) {
  std::string text;
  for (const std::string& address : config.*Field) text += (text.empty() ? "" : " ") + address;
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

constexpr std::string_view kProxyRoles[] = {"any", "leader", "standalone"};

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

// -1 turns a log of commands off.
template <auto Field, bool kBytes>
std::string SetThreshold(Config& config, Words words) {
  const std::optional<int64_t> value = kBytes && !words[0].starts_with('-')
                                           ? resp::ParseMemory(words[0])
                                           : resp::ParseInteger(words[0]);
  if (!value) return "argument couldn't be parsed into an integer";
  if (*value < -1) return store::NotBetween("-1", std::to_string(kMaxBytes));
  config.*Field = *value;
  return {};
}

std::string SetBulkLength(Config& config, Words words) {
  std::string fault = SetBytes<&Config::proto_max_bulk_len, kMiB, kMaxBytes>(config, words);
  config.proto_max_bulk_len = std::min<uint64_t>(config.proto_max_bulk_len, resp::kMaxBulkBytes);
  return fault;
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

constexpr Directive kMembership[] = {
    {"node-id",
     "This node's id in cluster-nodes. auto: the cluster assigns an id to an empty data directory, "
     "and removes the member that had node-address before.",
     SetNodeId, GetNodeId},
    {"node-address",
     "With node-id auto: where the other nodes reach this one, as host:port@peer-port.",
     SetNodeAddress, GetNodeAddress},
    {"cluster-nodes",
     "The members at the first start, each written as id=host:port@peer-port. Empty: a single "
     "node.",
     SetClusterNodes, GetClusterNodes, false, true},
    {"cluster-extra-nodes",
     "With node-id auto: addresses at which further members may run. Empty nodes bootstrap a "
     "cluster only if these are empty too, or their names do not resolve.",
     SetAddresses<&C::extra_nodes>, GetAddresses<&C::extra_nodes>, false, true},
    Number<&C::forget_after_s, 0, kMaxSeconds>(
        "cluster-forget-after",
        "With node-id auto: seconds of silence after which the leader removes a member whose "
        "address is not in cluster-nodes. 0: never.",
        kRuntime),
    Number<&C::shard_number, 1, store::kMaxGroups>(
        "shard-number",
        "With node-id auto: the shard that this node belongs to. Above 1, cluster-nodes has that "
        "shard's three seeds, and the node never bootstraps a cluster."),
    {"shard-parent",
     "With a shard-number above 1: the seeds of the shard before this one, each written as "
     "host:port@peer-port. This shard's seeds join it as learners, until they are split off.",
     SetAddresses<&C::parent_seeds>, GetAddresses<&C::parent_seeds>, false, true},
    Text<&C::join>(
        "join",
        "Peer address (host:port) of any member. At its first start this node asks to be added."),
    YesNo<&C::learner>(
        "learner",
        "Use it with join or node-id auto: the node stays a learner, which replicates the data but "
        "does not vote. The nodes of a new shard start this way."),
    {.name = "cluster-shard",
     .doc =
         "Starts a cluster with several shards. Write one line for each shard: its slots, such "
         "as 0-8191, and then its members as in cluster-nodes. A node that has data uses only the "
         "addresses.",
     .set = SetFirstGroups,
     .get = GetFirstGroups,
     .list = true,
     .old_name = "cluster-group",
     .adds = true},
    Number<&C::division_timeout_ms, 1, 600'000>(
        "division-timeout",
        "A shard split is aborted if the nodes of the new shard are not ready within this many "
        "milliseconds. Commands for the slots that move wait until the split has ended."),
    YesNo<&C::strict_slots>("cluster-strict-slots",
                            "Refuse commands whose keys are in several hash slots with CROSSSLOT, "
                            "even while the cluster has only one shard.",
                            kRuntime),
    YesNo<&C::proxy_split_commands>(
        "proxy-split-commands",
        "On the proxy port of a sharded cluster, run MGET, MSET, their JSON forms, DEL, UNLINK, "
        "EXISTS and TOUCH across hash slots, and FLUSHDB and FLUSHALL in all shards. They are then "
        "not atomic.",
        kRuntime),
    YesNo<&C::proxy_split_transactions>(
        "proxy-split-transactions",
        "On the proxy port of a sharded cluster, run a transaction without WATCH whose keys are in "
        "several hash slots as one transaction for each slot. It is then atomic only within a "
        "slot.",
        kRuntime),
    YesNo<&C::proxy_parallel_pipelines>(
        "proxy-parallel-pipelines",
        "On the proxy port, send the commands of a pipeline to all shards at once. Replies keep "
        "their order, but commands are executed in order only within a hash slot.",
        kRuntime),
    Number<&C::cluster_id, 0, UINT64_MAX>("cluster-id",
                                          "Identifies the cluster, and must be the same on all its "
                                          "nodes. 0: derive it from the node ids."),
    {"cluster-secret",
     "Shared secret for peer authentication, at least 16 characters. To rotate it, give two "
     "values, the new secret and then the old one: the node accepts both.",
     SetClusterSecret, GetClusterSecret, false, true, true},
    {"cluster-secret-file", "File that contains cluster-secret.", SetClusterSecretFile,
     GetText<&C::cluster_secret_file>},
    {"cluster-trust",
     "Networks whose peers may connect without cluster-secret, for example 10.1.0.0/16. Separate "
     "several with spaces.",
     SetNetworks<&C::cluster_trust>, GetWords<&C::cluster_trust>, false, true},
    {"dir", "Data directory, for the write-ahead log (WAL), snapshots and the node's identity.",
     SetDir, GetText<&C::dir>},
    Text<&C::service_dir>("service-dir",
                          "For a systemd unit: the default of dir. While it contains a node, the "
                          "server does not start empty in another directory."),
};

constexpr Directive kListeners[] = {
    {"bind",
     "Addresses to listen on. If an address has a '-' prefix, the server starts even when that "
     "address is unavailable.",
     SetBind<&C::bind>, GetBind<&C::bind>, false, true},
    Number<&C::port, 0, 65535>("port",
                               "Plaintext port for cluster clients, which follow MOVED. 0: off."),
    Number<&C::proxy_port, 0, 65535>(
        "proxy-port",
        "Plaintext port for standalone clients. Followers forward their commands. 0: off."),
    {.name = "cluster-enabled",
     .doc = "With no, port and tls-port of a node without a peer port serve standalone clients.",
     .set = SetYesNo<&C::cluster_enabled>,
     .get = [](const Config& config) { return std::string(config.is_standalone ? "no" : "yes"); },
     .why = "it applies only at the start of a node without a peer port; use proxy-port for "
            "standalone clients",
     .repeats = true},
    {.name = "proxy-protocol-from",
     .doc = "Addresses or networks of load balancers, which must send the PROXY protocol's header "
            "on the proxy ports. Empty: off.",
     .set = SetNetworks<&C::proxy_protocol_from>,
     .get = GetWords<&C::proxy_protocol_from>,
     .list = true},
    {.name = "peer-port",
     .doc = "Port for peer connections. 0: use this node's peer port from cluster-nodes.",
     .set = SetNumber<&C::raft_port, 0, 65535>,
     .get = GetNumber<&C::raft_port>,
     .old_name = "raft-port"},
    Number<&C::metrics_port, 0, 65535>(
        "metrics-port",
        "HTTP port for Prometheus metrics, health probes and the status page. 0: off."),
    {"metrics-bind", "Addresses that metrics-port listens on, written as in bind.",
     SetBind<&C::metrics_bind>, GetBind<&C::metrics_bind>, false, true},
    {"metrics-page",
     "Whether metrics-port serves the status page, which shows the addresses of all nodes. auto: "
     "only if metrics-bind has only loopback addresses.",
     SetMetricsPage, GetMetricsPage},
};

constexpr Directive kConnections[] = {
    Number<&C::maxclients, 1, 1'000'000>("maxclients", "Maximum number of client connections.",
                                         kRuntime),
    Number<&C::tcp_backlog, 1, INT32_MAX>(
        "tcp-backlog", "Length of the queue of connections that wait to be accepted."),
    Number<&C::io_threads, 1, 128>("io-threads",
                                   "Threads for client socket I/O. 1: only the main thread."),
    Number<&C::tcp_keepalive_s, 0, kMaxSeconds>(
        "tcp-keepalive", "Seconds of silence before TCP keepalive probes a client. 0: never.",
        kRuntime),
    Number<&C::timeout_s, 0, INT32_MAX>(
        "timeout", "Seconds until an idle client is disconnected. 0: never.", kRuntime),
    Number<&C::request_timeout_s, 0, kMaxSeconds>(
        "request-timeout",
        "A client is disconnected if it starts a request and does not finish it within this many "
        "seconds. The timer restarts after every 32 KiB received. 0: never.",
        kRuntime),
    Number<&C::auth_timeout_s, 0, kMaxSeconds>(
        "auth-timeout",
        "Seconds until a client that has not authenticated is disconnected. 0: never.", kRuntime),
    {.name = "busy-reply-threshold",
     .doc = "Milliseconds after which other clients get BUSY while a read-only script blocks this "
            "node. 0: they wait.",
     .set = SetNumber<&C::busy_reply_threshold_ms, 0, INT64_MAX>,
     .get = GetNumber<&C::busy_reply_threshold_ms>,
     .runtime = kRuntime,
     .old_name = "lua-time-limit"},
};

constexpr Directive kAuthentication[] = {
    {"requirepass", "Password of the default user. Empty: none.", SetText<&C::requirepass>,
     GetText<&C::requirepass>, kRuntime, false, true},
    {"requirepass-file", "File that contains requirepass.", SetRequirepassFile,
     GetText<&C::requirepass_file>},
    {.name = "user",
     .doc = "An ACL user: its name, then rules as in ACL SETUSER. One line per user.",
     .set = AddUserLine,
     .get = GetNothing,
     .list = true,
     .secret = true,
     .adds = true},
    Text<&C::aclfile>("aclfile", "File of user lines, for ACL LOAD and ACL SAVE. Empty: none."),
    {"acl-pubsub-default",
     "Channel permissions of a new user: resetchannels (none) or allchannels.", SetChannelsDefault,
     GetChannelsDefault, kRuntime},
    {"tls-auth-clients-user",
     "Log clients in as the user named in this field of their certificate: off, CN or URI.",
     SetCertificateUser, GetText<&C::certificate_user>, kRuntime},
    Number<&C::acllog_max_len, 0, kMaxBytes>("acllog-max-len",
                                             "Maximum number of entries in ACL LOG.", kRuntime),
    {"protected-mode", "Without a password, accept only clients on this machine.",
     SetYesNo<&C::protected_mode>, GetYesNo<&C::protected_mode>, kRuntime},
};

constexpr Directive kClientBuffers[] = {
    {.name = "proto-max-bulk-len",
     .doc = "Maximum size of one argument in bytes. Applies to new connections.",
     .set = SetBulkLength,
     .get = GetNumber<&C::proto_max_bulk_len>,
     .runtime = true,
     .why = "an argument has at most 512 MiB"},
    Bytes<&C::client_query_buffer_limit, kMiB, kMaxBytes>(
        "client-query-buffer-limit",
        "Maximum size of one client's input that has not been executed yet. A client that exceeds "
        "it is disconnected.",
        kRuntime),
    Bytes<&C::output_hard_limit, kMiB, kMaxBytes>(
        "output-hard-limit",
        "Bytes of unread Pub/Sub and other pushed messages at which a client is disconnected.",
        kRuntime),
    {"maxmemory-clients",
     "Limit for all client buffers together: bytes, or a percentage of maxmemory. 0: no limit. "
     "auto: a quarter of the machine's memory, or less if the data nearly fills it. "
     "CONFIG GET then shows the present limit.",
     SetClientMemory, GetClientMemory, kRuntime},
    Bytes<&C::output_soft_limit, 64 * 1024, kMaxBytes>(
        "output-soft-limit",
        "While a client has this many bytes of unread replies, its next commands are not executed.",
        kRuntime),
    Number<&C::output_soft_seconds, 0, kMaxSeconds>(
        "output-soft-seconds",
        "A client is disconnected if its unread replies exceed output-soft-limit and it reads "
        "nothing for this many seconds. 0: "
        "never.",
        kRuntime),
    Number<&C::tracking_table_max_keys, 0, kMaxEntries>(
        "tracking-table-max-keys",
        "Maximum number of keys tracked for client-side caching (CLIENT TRACKING). 0: no limit.",
        kRuntime),
};

constexpr Directive kRouting[] = {
    {"cluster-announce-hostname",
     "Host name of this node in redirects and CLUSTER replies. Empty: use the host from "
     "cluster-nodes.",
     SetHost<&C::cluster_announce_hostname>, GetText<&C::cluster_announce_hostname>},
    {"cluster-announce-ip", "Like cluster-announce-hostname, with an IP address.",
     SetHost<&C::cluster_announce_ip>, GetText<&C::cluster_announce_ip>},
    Number<&C::cluster_announce_port, 0, 65535>(
        "cluster-announce-port",
        "Port of this node in redirects and CLUSTER replies. 0: use the value of port."),
    Number<&C::announce_proxy_port, 0, 65535>(
        "cluster-announce-proxy-port",
        "Proxy port of this node in SENTINEL and ROLE replies. 0: use the value of proxy-port."),
    {"availability-zone",
     "Name of this node's zone in INFO and HELLO. Some clients use it to read from a nearby node.",
     SetZone, GetText<&C::availability_zone>, kRuntime, true},
    Choice<&C::proxy_role, kProxyRoles>("proxy-role",
                                        "Which nodes report the role master on their proxy port. "
                                        "any: every node that can reach the "
                                        "leader. leader: only the leader. standalone: all nodes, "
                                        "as one server without replicas, for "
                                        "use behind a load balancer.",
                                        kRuntime),
    Number<&C::sentinel_port, 0, 65535>(
        "sentinel-port",
        "Separate port for Sentinel clients. 0: every client port answers SENTINEL."),
    {"unixsocket", "Path of a Unix socket that behaves like proxy-port. Empty: none.",
     SetUnixSocket, GetText<&C::unixsocket>},
    {"unixsocketperm", "Permissions of the Unix socket in octal, such as 770. 0: follow the umask.",
     SetUnixSocketRights, GetUnixSocketRights},
    {"unixsocketgroup",
     "Group of the Unix socket. The server's user must belong to it. Empty: that user's own group.",
     SetUnixSocketGroup, GetText<&C::unixsocketgroup>},
    Text<&C::sentinel_master_name>("sentinel-master-name",
                                   "Master name under which Sentinel clients find this cluster."),
};

constexpr Directive kMigration[] = {
    Text<&C::import_path>("import",
                          "RDB file, AOF or AOF directory to import once into an empty cluster."),
    {.name = "masteruser",
     .doc = "User for logging in to the source server of REPLICAOF.",
     .set = SetText<&C::masteruser>,
     .get = GetText<&C::masteruser>,
     .runtime = true,
     .old_name = "primaryuser"},
    {.name = "masterauth",
     .doc = "Password for logging in to the source server of REPLICAOF.",
     .set = SetText<&C::masterauth>,
     .get = GetText<&C::masterauth>,
     .runtime = true,
     .secret = true,
     .old_name = "primaryauth"},
    Text<&C::tls_client_cert_file>(
        "tls-client-cert-file",
        "Client certificate for peers, REPLICAOF and MIGRATE. Empty: use tls-cert-file.", kRuntime),
    Text<&C::tls_client_key_file>("tls-client-key-file", "Private key of tls-client-cert-file.",
                                  kRuntime),
    {.name = "tls-client-key-file-pass",
     .doc = "Password of tls-client-key-file.",
     .set = SetText<&C::tls_client_key_file_pass>,
     .get = GetText<&C::tls_client_key_file_pass>,
     .runtime = true,
     .secret = true},
};

constexpr Directive kStorage[] = {
    Bytes<&C::wal_segment_bytes, kMiB, kGiB>("wal-segment-size", "Size of one WAL file in bytes."),
    {"wal-direct-io",
     "Write the WAL with direct I/O, bypassing the page cache, if the file system supports it.",
     SetYesNo<&C::wal_direct_io>, GetYesNo<&C::wal_direct_io>},
    Bytes<&C::snapshot_log_bytes, kMiB, kMaxBytes>(
        "snapshot-log-size",
        "Minimum Raft log size, in bytes, that triggers a snapshot and compaction."),
    Number<&C::snapshot_log_percentage, 0, 1'000>(
        "snapshot-log-percentage",
        "A snapshot is taken when the Raft log since the last one has reached both "
        "snapshot-log-size and this "
        "percentage of the data's size. 0: snapshot-log-size alone decides. The default is 10 if "
        "snapshot-log-size is given."),
    Number<&C::snapshot_log_entries, 1'000, kMaxEntries>(
        "snapshot-log-entries",
        "Number of Raft log entries that triggers a snapshot and compaction. The default grows "
        "with the data."),
    Bytes<&C::snapshot_rate, 0, kMaxBytes>("snapshot-rate",
                                           "Bytes per second for all snapshot transfers together, "
                                           "for the log that replaces one, and for a slot "
                                           "migration. 0: no limit.",
                                           kRuntime),
    Bytes<&C::keep_log_bytes, 0, kMaxBytes>(
        "keep-log-size",
        "Bytes of the Raft log that are kept after a snapshot, so that a lagging follower can "
        "catch up without a snapshot transfer. The default grows to three quarters of the data's "
        "size."),
    Bytes<&C::min_free_disk_bytes, 0, kMaxBytes>(
        "min-free-disk",
        "Free disk space, in bytes, below which writes that add data are refused. 0: only a "
        "large write that does not fit is refused.",
        kRuntime),

    {.name = "save",
     .doc = "As in Redis, pairs of numbers: take a snapshot after this many seconds if there were "
            "this many changes. Writes are durable without it.",
     .set = SetSave,
     .get = GetSave,
     .runtime = true,
     .list = true,
     .adds = true},
    {.name = "databases",
     .doc = "Number of databases that SELECT offers, at most 16.",
     .set = SetDatabases,
     .get = GetNumber<&C::databases>,
     .why = "there are 16: SELECT takes 0 to 15"},
};

constexpr Directive kDiagnostics[] = {
    {.name = "loglevel",
     .doc = "Level of the server log: debug, verbose, notice or warning.",
     .set = SetLogLevel,
     .get = GetText<&C::loglevel>,
     .runtime = true,
     .why = "warnings are always written"},
    Text<&C::logfile>("logfile", "File for the server log. Empty: standard output."),
    {.name = "slowlog-log-slower-than",
     .doc = "Microseconds above which SLOWLOG records a command. -1: off.",
     .set = SetThreshold<&C::slowlog_slower_than_us, false>,
     .get = GetNumber<&C::slowlog_slower_than_us>,
     .runtime = true,
     .old_name = "commandlog-execution-slower-than"},
    {.name = "slowlog-max-len",
     .doc = "Maximum number of entries in SLOWLOG.",
     .set = SetNumber<&C::slowlog_max_len, 0, kMaxEntries>,
     .get = GetNumber<&C::slowlog_max_len>,
     .runtime = true,
     .old_name = "commandlog-slow-execution-max-len"},
    {.name = "commandlog-request-larger-than",
     .doc = "Size in bytes of a request from which COMMANDLOG records its command. -1: off.",
     .set = SetThreshold<&C::large_request_bytes, true>,
     .get = GetNumber<&C::large_request_bytes>,
     .runtime = true},
    Bytes<&C::large_request_max_len, 0, INT64_MAX>(
        "commandlog-large-request-max-len",
        "Maximum number of entries in COMMANDLOG's large-request log.", kRuntime),
    {.name = "commandlog-reply-larger-than",
     .doc = "Size in bytes of a reply from which COMMANDLOG records its command. -1: off.",
     .set = SetThreshold<&C::large_reply_bytes, true>,
     .get = GetNumber<&C::large_reply_bytes>,
     .runtime = true},
    Bytes<&C::large_reply_max_len, 0, INT64_MAX>(
        "commandlog-large-reply-max-len",
        "Maximum number of entries in COMMANDLOG's large-reply log.", kRuntime),
    YesNo<&C::slot_stats>("cluster-slot-stats-enabled",
                          "Whether CLUSTER SLOT-STATS counts CPU time and network bytes. Every "
                          "command is timed then.",
                          kRuntime),
    Number<&C::latency_threshold_ms, 0, kMaxMillis>(
        "latency-monitor-threshold",
        "Minimum duration, in milliseconds, of an event that LATENCY records. 0: off.", kRuntime),
    Text<&C::pidfile>("pidfile",
                      "File that contains the process id while the server runs. Empty: none."),
};

}  // namespace

std::span<const Directive> Directives() {
  static const std::vector<Directive> all = [] {
    std::vector<Directive> built;
    const auto add = [&built](std::string_view topic, std::span<const Directive> rows) {
      for (const Directive& row : rows) built.emplace_back(row).topic = topic;
    };
    add("Cluster membership", kMembership);
    add("Listeners", kListeners);
    add("Connections", kConnections);
    add("Authentication and ACL", kAuthentication);
    add("Client buffers", kClientBuffers);
    add("Client routing and Sentinel", kRouting);
    add("Migration from Redis", kMigration);
    add("Elections, failover and reads", RaftDirectives());
    add("Storage", kStorage);
    add("Logging and diagnostics", kDiagnostics);
    add("Audit log", AuditDirectives());
    add("TLS", TlsDirectives());
    add("Archive and Redis replicas", BackupDirectives());
    add("Settings shared by all nodes of a shard", GroupDirectives());
    add("Redis files", RedisDirectives());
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

void FitBulkIntoQueryBuffer(Config& config) {
  const uint64_t limit = std::max(config.client_query_buffer_limit, 2 * kBufferBeyondBulk);
  config.proto_max_bulk_len = std::min(config.proto_max_bulk_len, limit - kBufferBeyondBulk);
}

std::string FaultOf(const Config& config) {
  if (std::string fault = RaftFaultOf(config); !fault.empty()) return fault;
  if (!config.archive_dir.empty() &&
      std::filesystem::absolute(config.archive_dir + "/").lexically_normal() ==
          std::filesystem::absolute(config.dir + "/").lexically_normal()) {
    return "archive-dir must be another folder than dir";
  }
  // If these limits were nearly equal, one would always be reached with the other.
  if (config.output_soft_limit > config.output_hard_limit) {
    return "output-soft-limit must not exceed output-hard-limit";
  }
  if (config.client_query_buffer_limit < config.proto_max_bulk_len + kBufferBeyondBulk) {
    return "client-query-buffer-limit must exceed proto-max-bulk-len by at least 1 MiB";
  }
  if (2 * config.keep_log_bytes > config.snapshot_log_bytes) {
    return "keep-log-size must be at most half of snapshot-log-size, or a snapshot is taken for "
           "every few entries";
  }
  if (config.min_free_disk_bytes != 0 &&
      config.min_free_disk_bytes < 4 * config.wal_segment_bytes) {
    return "min-free-disk must be 0 or at least four times wal-segment-size: compaction needs "
           "space for a new file";
  }
  if (std::string fault = TlsFaultOf(config); !fault.empty()) return fault;
  if (std::string fault = AutoIdFaultOf(config); !fault.empty()) return fault;
  return ClusterFaultOf(config);
}

}  // namespace kvorum::server
