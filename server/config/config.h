// SPDX-License-Identifier: Apache-2.0
//
// The directives of a node, parsed and checked. They are filled in at the start
// (server/config/config_load.h). Only the reactor's thread changes them later, for CONFIG SET.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/slots.h"
#include "server/config/machine_memory.h"
#include "server/tls/settings.h"
#include "store/keyspace/feature.h"
#include "store/keyspace/settings.h"
#include "store/rdb/rdb_form.h"
#include "store/users/redis8_categories.h"

namespace kvorum::server {

// One member as `cluster-nodes` names it: id=host:port@peer-port.
struct NodeAddress {
  NodeId id;
  std::string host;
  uint16_t port = 0;       // clients
  uint16_t peer_port = 0;  // other members

  friend bool operator==(const NodeAddress&, const NodeAddress&) = default;
};

// One line of `cluster-group`.
struct FirstGroup {
  SlotSet slots;
  std::vector<NodeAddress> nodes;  // sorted by id
};

// A snapshot is due after so many seconds if there were so many changes.
struct SavePoint {
  uint32_t seconds = 0;
  uint64_t changes = 0;
};

enum class ProxyRole : uint8_t { kAny, kLeader, kStandalone };

enum class AuditLevel : uint8_t { kAdmin, kWrite, kAll };
inline constexpr std::string_view kAuditLevelNames[] = {"admin", "write", "all"};

struct Config {
  // identity and place
  NodeId node_id{1};
  std::vector<NodeAddress> cluster_nodes;    // sorted by id; one entry for a group of one
  std::string join;                          // host:port of a member; empty: no joiner
  uint64_t cluster_id = 0;                   // 0: computed from cluster_nodes' ids
  std::vector<std::string> cluster_secrets;  // the cluster's secret; two while it is being changed
  std::vector<std::string> cluster_trust;    // networks whose peers need no secret
  std::string dir = "./kvorum-data";
  bool dir_given = false;
  std::string service_dir;     // empty: none
  std::string configured_dir;  // the directive, which service_dir may outrank (service_dir.h)
  std::string availability_zone;

  // node-id auto (server/startup/auto_id.h)
  bool auto_id = false;
  std::optional<NodeAddress> node_address;
  std::vector<NodeAddress> extra_nodes;  // without ids
  uint32_t forget_after_s = 0;           // 0: never
  uint32_t shard_number = 1;
  std::vector<NodeAddress> parent_seeds;  // of the shard with the number before, without ids

  // several groups
  std::vector<FirstGroup> first_groups;  // sorted by slots; empty: the cluster begins as one group
  // The nodes of all cluster-group lines, also with `join` (server/node/topology/shard_search.h).
  std::vector<NodeAddress> shard_seeds;
  bool learner = false;  // this node joins as a learner that stays one
  bool strict_slots = false;
  bool proxy_split_commands = false;
  bool proxy_split_transactions = false;
  bool proxy_parallel_pipelines = false;
  uint32_t division_timeout_ms = 2'000;

  // sockets
  std::vector<std::string> bind{"127.0.0.1", "-::1"};  // '-': no error when not available
  uint16_t port = 6379;                                // 0: off
  uint16_t proxy_port = 0;                             // 0: off
  bool cluster_enabled = true;                         // as it was given
  bool is_standalone = false;  // set by LoadConfig: port and tls-port are proxy ports
  uint16_t raft_port = 0;      // 0: the peer port that cluster-nodes gives this node
  uint16_t metrics_port = 0;   // 0: off
  std::vector<std::string> metrics_bind{"127.0.0.1"};
  std::optional<bool> metrics_page;  // nothing: if metrics_bind is loopback
  uint32_t maxclients = 10'000;
  uint32_t tcp_backlog = 511;
  uint32_t tcp_keepalive_s = 300;
  uint32_t io_threads = 1;          // with the reactor's
  uint32_t timeout_s = 0;           // idle clients; 0: never
  uint32_t request_timeout_s = 30;  // a request that has begun
  uint32_t auth_timeout_s = 10;     // unauthenticated connections
  std::string requirepass;
  bool protected_mode = true;
  uint64_t proto_max_bulk_len = 512ULL << 20;
  uint64_t client_query_buffer_limit = 1ULL << 30;
  uint64_t output_hard_limit = 64ULL << 20;
  uint64_t output_soft_limit = 16ULL << 20;
  uint32_t output_soft_seconds = 10;
  // Bytes, or minus a percentage of maxmemory. 0: no limit. Nothing: see ClientMemoryLimit.
  std::optional<int64_t> maxmemory_clients;
  uint64_t tracking_table_max_keys = 1'000'000;  // 0: no limit
  std::string cluster_announce_hostname;
  std::string cluster_announce_ip;
  uint16_t cluster_announce_port = 0;
  uint16_t announce_proxy_port = 0;
  uint16_t sentinel_port = 0;   // 0: off
  std::string unixsocket;       // empty: none
  uint32_t unixsocketperm = 0;  // its mode; 0: as the umask makes it
  std::string unixsocketgroup;  // empty: that of the process
  uint32_t unixsocket_gid = 0;
  std::vector<std::string> proxy_protocol_from;  // networks
  ProxyRole proxy_role = ProxyRole::kAny;
  std::string sentinel_master_name = "mymaster";

  // encryption
  uint16_t tls_port = 0;        // 0: off
  uint16_t tls_proxy_port = 0;  // 0: off
  uint16_t announce_tls_port = 0;
  uint16_t announce_tls_proxy_port = 0;
  bool metrics_tls = false;
  TlsSettings tls;
  uint32_t tls_reload_s = 60;  // 0: only when told
  PeerTls peer_tls = PeerTls::kRequire;
  bool tls_cluster = false;
  bool tls_replication = false;

  // users
  std::vector<std::vector<std::string>> user_lines;  // of each `user`: a name and its rules
  std::string aclfile;
  bool acl_all_channels = false;         // acl-pubsub-default
  std::string certificate_user = "off";  // tls-auth-clients-user: off, CN or URI
  uint64_t acllog_max_len = 128;
  // No directive: the rules of user_lines or aclfile by name (server/config/user_files.h).
  std::map<std::string, std::string> users;
  // The same, also with the rules for categories that the cluster does not keep yet.
  std::map<std::string, std::string> users_as_written;
  store::KeptCategories kept_categories = store::KeptCategories::kNone;

  // data of Redis
  std::string import_path;         // empty: no files to import
  bool import_is_found = false;    // in `dir`, and not given (server/config/old_data.h)
  std::optional<bool> appendonly;  // as given: it says which of Redis's files has the data
  std::string masteruser;
  std::string masterauth;
  std::string tls_client_cert_file;  // empty: the server's certificate and key
  std::string tls_client_key_file;
  std::string tls_client_key_file_pass;

  // replicas that follow by PSYNC
  uint64_t repl_backlog_bytes = 64ULL << 20;
  uint64_t repl_backlog_ttl_s = 3'600;  // 0: for ever
  uint64_t repl_ping_period_s = 10;
  store::RdbForm repl_rdb_form = store::RdbForm::kCommon;  // for replicas that tell no version

  // the archive
  std::string archive_dir;  // empty: none
  uint32_t archive_interval_ms = 5'000;
  uint32_t archive_max_age_s = 7 * 86'400;
  uint64_t archive_max_bytes = 10ULL << 30;
  uint32_t flush_undo_s = 3'600;  // 0: off

  // consensus
  uint32_t election_timeout_ms = 150;
  uint32_t election_timeout_max_ms = 0;  // 0: ten times election_timeout_ms
  uint32_t heartbeat_interval_ms = 50;
  uint32_t long_command_limit_ms = 30'000;  // so long it counts as alive in one long command
  uint64_t busy_reply_threshold_ms = 0;     // 0: clients wait for a script, and never get BUSY
  uint32_t lease_duration_ms = 10;
  uint32_t lease_most_ms = 200;  // a slow network lengthens the lease up to this; 0: it is fixed
  uint32_t clock_drift_percent = 50;
  uint32_t leader_priority = 100;
  bool lease_reads = false;  // read-mode lease|quorum
  uint32_t election_park_timeout_ms = 5'000;
  uint32_t indoubt_timeout_ms = 5'000;
  uint32_t min_replicas = 0;  // min-replicas-to-write
  uint32_t min_replicas_lag_s = 10;
  uint16_t feature_level_max = 0;  // 0: what this release can

  // disk
  uint64_t wal_segment_bytes = 16ULL << 20;
  bool wal_direct_io = true;
  uint64_t snapshot_log_bytes = 128ULL << 20;
  uint32_t snapshot_log_percentage = 100;
  uint32_t snapshot_log_entries = 1'000'000;
  uint64_t snapshot_rate = 64ULL << 20;  // bytes a second to followers; 0: no limit
  uint64_t keep_log_bytes = 16ULL << 20;
  uint64_t log_memory_bytes = 16ULL << 20;  // no directive; the simulator lowers it
  // Set by LoadConfig; see replica/log_limits.h.
  bool snapshot_log_entries_is_default = false;
  bool keep_log_is_default = false;
  uint64_t min_free_disk_bytes = 64ULL << 20;
  std::vector<SavePoint> save;

  // store
  uint32_t databases = 16;
  uint64_t machine_memory = 0;   // bytes; read each second (server/config/machine_memory.h)
  uint64_t tmpfs_bytes = 0;      // see TmpfsBytes there
  uint64_t memory_of_files = 0;  // machine_memory was so much lower at the start because of that
  // The group's settings in this node's file, by store::Setting. The group's own values may differ.
  std::array<std::optional<int64_t>, store::kSettingCount> settings{};

  // what operators look at
  int64_t slowlog_slower_than_us = 10'000;  // -1: no log
  uint64_t slowlog_max_len = 128;
  int64_t large_request_bytes = 1 << 20;  // -1: no log
  uint64_t large_request_max_len = 128;
  int64_t large_reply_bytes = 1 << 20;  // -1: no log
  uint64_t large_reply_max_len = 128;
  bool slot_stats = false;
  uint64_t latency_threshold_ms = 0;  // 0: latencies are not watched

  // logging
  std::string loglevel = "notice";  // debug, verbose, notice, warning
  std::string logfile;              // empty: standard output

  // audit log
  std::string audit_file;  // a path or "stderr"; empty: off
  AuditLevel audit_level = AuditLevel::kAdmin;
  std::vector<std::string> audit_exempt_users;

  // The highest feature level of this release. It is no directive. Tests lower it to get an older
  // release.
  uint16_t feature_level_known = store::kFeatureLevel;

  // Redis's directives without effect here, as they were given (redis_directives.cc).
  std::map<std::string_view, std::string> knobs;

  // The process, and how it was started
  std::string pidfile;              // empty: none
  std::string requirepass_file;     // where requirepass was read from, or empty
  std::string cluster_secret_file;  // the same for cluster_secrets
  std::string password_in_file;     // the contents of those two, when they were last read
  std::vector<std::string> secrets_in_file;
  std::string config_file;  // the file that CONFIG REWRITE writes. Empty: there is none
  bool config_from_stdin = false;
  std::vector<std::string> arguments;    // the others of the command line
  std::vector<std::string> environment;  // the variables that set directives
  std::set<std::string_view> changed;    // the directives that CONFIG SET has changed

  [[nodiscard]] bool UsesTls() const { return tls_port != 0 || tls_proxy_port != 0 || metrics_tls; }
  // No other node can ever connect.
  [[nodiscard]] bool IsAlone() const {
    return raft_port == 0 && cluster_nodes.size() == 1 && cluster_nodes.front().peer_port == 0;
  }
  [[nodiscard]] bool UsesGreeter() const { return UsesTls() || !proxy_protocol_from.empty(); }
  [[nodiscard]] bool MigratesWithTls() const { return tls_cluster || tls_replication; }
  // The ids in cluster-nodes are those of the first shard's founders.
  [[nodiscard]] const NodeAddress* Find(NodeId id) const {
    if (shard_number > 1) return nullptr;
    for (const NodeAddress& node : cluster_nodes) {
      if (node.id == id) return &node;
    }
    return nullptr;
  }
  [[nodiscard]] const NodeAddress& Self() const {
    return node_address ? *node_address : *Find(node_id);
  }
};

// For the connections that this node opens.
TlsSettings TlsAsClient(const Config& config);
NodeTls NodeTlsOf(const Config& config);

inline uint32_t ElectionTimeoutMostMs(const Config& config) {
  if (config.election_timeout_max_ms != 0) return config.election_timeout_max_ms;
  return std::min<uint32_t>(10 * config.election_timeout_ms, 600'000);
}

// maxmemory-clients in bytes, by default a quarter of the machine's memory. 0: no limit.
inline uint64_t ClientMemoryLimit(const Config& config, uint64_t maxmemory) {
  if (!config.maxmemory_clients) return config.machine_memory / 4;
  return BytesOrPercentOf(*config.maxmemory_clients, maxmemory);
}

}  // namespace kvorum::server
