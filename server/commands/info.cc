// SPDX-License-Identifier: Apache-2.0
#include "server/commands/info.h"

#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <format>
#include <numeric>

#include "metrics/process.h"
#include "resp/format.h"
#include "server/commands/diagnosis.h"
#include "server/commands/memory_figures.h"
#include "server/commands/modules.h"
#include "server/config/cluster_id.h"
#include "server/config/version.h"
#include "server/node/capacity/room.h"
#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/forward/carrier.h"
#include "server/node/push/notifications.h"
#include "server/node/redis_sync/importer.h"
#include "server/node/redis_sync/replica_links.h"
#include "server/node/session/sessions.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/key_counts.h"
#include "server/node/topology/slot_ownership.h"
#include "store/search/status.h"

namespace kvorum::server {
namespace {

class Lines {
 public:
  template <class Value>
  void Add(std::string_view name, const Value& value) {
    text_.append(name).append(":");
    if constexpr (std::is_arithmetic_v<Value>) {
      text_ += std::to_string(value);
    } else {
      text_ += value;
    }
    text_ += "\r\n";
  }
  template <class Tag>
  void Add(std::string_view name, const Strong<Tag>& value) {
    Add(name, value.value());
  }
  void Title(std::string_view name) {
    if (!text_.empty()) text_ += "\r\n";
    text_.append("# ").append(name).append("\r\n");
  }
  std::string Take() { return std::move(text_); }

 private:
  std::string text_;
};

struct Scene {
  const Node& node;
  PortKind kind;
  bool tls;
  std::string_view local_address;
  metrics::Process process;

  [[nodiscard]] const raft::Core& core() const { return node.member().core(); }
  [[nodiscard]] bool cluster() const { return kind == PortKind::kCluster; }
  [[nodiscard]] bool sentinel() const { return kind == PortKind::kSentinel; }
  [[nodiscard]] uint16_t port() const {
    const Config& config = node.config();
    if (sentinel()) return config.sentinel_port;
    const uint16_t main = tls ? config.tls_port : config.port;
    if (cluster() || (main != 0 && local_address.ends_with(":" + std::to_string(main))))
      return main;
    return tls ? config.tls_proxy_port : config.proxy_port;
  }
  [[nodiscard]] int64_t uptime_s() const { return node.UptimeUs() / 1'000'000; }
};

// Two digits behind the point, whatever the locale.
std::string Fixed(double value) {
  char digits[64];
  const auto end =
      std::to_chars(digits, digits + sizeof(digits), value, std::chars_format::fixed, 2);
  return {digits, end.ptr};
}

std::string Human(uint64_t bytes) {
  constexpr std::pair<uint64_t, std::string_view> kUnits[] = {
      {uint64_t{1} << 40, "T"}, {uint64_t{1} << 30, "G"}, {1 << 20, "M"}, {1 << 10, "K"}};
  for (const auto& [unit, name] : kUnits) {
    if (bytes >= unit) {
      return Fixed(static_cast<double>(bytes) / static_cast<double>(unit)) + std::string(name);
    }
  }
  return std::to_string(bytes) + "B";
}

std::string Percent(uint64_t part, uint64_t whole) {
  if (whole == 0) return "0.00%";
  return Fixed(100.0 * static_cast<double>(part) / static_cast<double>(whole)) + "%";
}

void Server(const Scene& scene, Lines& lines) {
  utsname name{};
  uname(&name);
  const Config& config = scene.node.config();
  lines.Add("redis_version", kRedisVersion);
  lines.Add("redis_git_sha1", "00000000");
  lines.Add("redis_git_dirty", 0);
  lines.Add("redis_build_id", "0000000000000000");
  lines.Add("redis_mode", scene.sentinel()  ? "sentinel"
                          : scene.cluster() ? "cluster"
                                            : "standalone");
  lines.Add("os", std::string(name.sysname) + " " + name.release + " " + name.machine);
  lines.Add("arch_bits", 8 * sizeof(void*));
  lines.Add("multiplexing_api", "epoll");
  lines.Add("process_id", getpid());
  lines.Add("process_supervised", "no");
  lines.Add("run_id", scene.node.neighbours().HidesMembersFrom(scene.kind)
                          ? ClusterNodeName(ClusterIdOf(config), NodeId())
                          : ClusterNodeName(ClusterIdOf(config) ^ scene.node.carrier().start(),
                                            config.node_id));
  lines.Add("tcp_port", scene.port());
  lines.Add("server_time_usec", scene.node.now().wall_ms * 1000);
  lines.Add("uptime_in_seconds", scene.uptime_s());
  lines.Add("uptime_in_days", scene.uptime_s() / 86'400);
  std::error_code ignored;
  lines.Add("executable", std::filesystem::read_symlink("/proc/self/exe", ignored).string());
  lines.Add("config_file", config.config_file);
  lines.Add("availability_zone", config.availability_zone);
}

void Clients(const Scene& scene, Lines& lines) {
  size_t blocked = 0;
  size_t watching = 0;
  size_t largest_input = scene.node.stats().count().input_peak.bytes();
  size_t largest_output = scene.node.stats().count().output_peak.bytes();
  for (const auto& [id, session] : scene.node.sessions().all()) {
    // As in Redis, CLIENT PAUSE blocks clients, too.
    if (session->CountsAsBlocked()) ++blocked;
    if (!session->watched.empty() || !session->across.watched.empty()) ++watching;
    largest_input = std::max(largest_input, session->input.size());
    largest_output = std::max(largest_output, session->output.size());
  }
  lines.Add("connected_clients", scene.node.stats().count().connections.Get());
  lines.Add("cluster_connections",
            std::max<size_t>(scene.core().configuration().Members().size(), 1) - 1);
  lines.Add("maxclients", scene.node.config().maxclients);
  lines.Add("client_recent_max_input_buffer", largest_input);
  lines.Add("client_recent_max_output_buffer", largest_output);
  lines.Add("blocked_clients", blocked);
  lines.Add("total_blocking_keys", scene.node.blocked().keys());
  lines.Add("tracking_clients", scene.node.notifications().tracking().clients());
  lines.Add("pubsub_clients", scene.node.notifications().pubsub().clients());
  lines.Add("watching_clients", watching);
  lines.Add("parked_clients", scene.node.stats().count().parked.Get());
}

void AddAllocator(const Scene& scene, Lines& lines) {
  const AllocatorFigures figures = AllocatorFigures::Of(scene.node.machine());
  lines.Add("mem_allocator", figures.name);
  lines.Add("allocator_allocated", figures.allocated);
  lines.Add("allocator_active", figures.active);
  lines.Add("allocator_resident", figures.resident);
  lines.Add("allocator_frag_ratio", Fixed(RatioOf(figures.active, figures.allocated)));
  lines.Add("allocator_frag_bytes", figures.active - figures.allocated);
  lines.Add("allocator_rss_ratio", Fixed(RatioOf(figures.resident, figures.active)));
  lines.Add("allocator_rss_bytes", figures.resident - figures.active);
}

void Memory(const Scene& scene, Lines& lines) {
  const size_t used = scene.node.machine().MemoryBytes();
  const auto resident = static_cast<uint64_t>(scene.process.resident_bytes);
  const uint64_t total =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  lines.Add("used_memory", used);
  lines.Add("used_memory_human", Human(used));
  lines.Add("used_memory_rss", resident);
  lines.Add("used_memory_rss_human", Human(resident));
  const size_t peak = std::max(scene.node.stats().memory_peak(), used);
  lines.Add("used_memory_peak", peak);
  lines.Add("used_memory_peak_human", Human(peak));
  lines.Add("used_memory_peak_perc", Percent(used, peak));
  lines.Add("used_memory_dataset", used);
  lines.Add("total_system_memory", total);
  lines.Add("total_system_memory_human", Human(total));
  const store::Settings& settings = scene.node.machine().settings();
  const uint64_t maxmemory = scene.node.room().Limit();
  lines.Add("maxmemory", maxmemory);
  lines.Add("maxmemory_human", Human(maxmemory));
  const uint64_t ceiling = scene.node.room().Ceiling();
  lines.Add("maxmemory_hard", ceiling == store::kNoLimit ? 0 : ceiling);
  lines.Add("maxmemory_effective", scene.node.room().LimitInForce());
  lines.Add("process_memory_limit", scene.node.config().machine_memory);
  lines.Add("short_of_memory_node", scene.node.room().ShortNode().value());
  lines.Add("maxmemory_policy", store::SettingText(store::RowOf(store::Setting::kMaxmemoryPolicy),
                                                   settings.Get(store::Setting::kMaxmemoryPolicy)));
  lines.Add("mem_fragmentation_ratio",
            Fixed(used == 0 ? 1.0 : static_cast<double>(resident) / static_cast<double>(used)));
  lines.Add("mem_fragmentation_bytes", static_cast<int64_t>(resident - used));
  AddAllocator(scene, lines);
  lines.Add("lazyfree_pending_objects", scene.node.machine().PendingFrees());
  lines.Add("mem_reclaimable", scene.node.machine().ReclaimableBytes());
  lines.Add("active_defrag_running", scene.node.machine().compacts() ? 1 : 0);
  lines.Add("mem_clients_normal", ClientMemory::BytesOf(scene.node.sessions().all()));
  lines.Add("mem_raft_log", scene.core().log().bytes());
  const store::Machine::ScriptCounts scripts = scene.node.machine().scripts();
  lines.Add("used_memory_lua", scripts.lua_bytes);
  lines.Add("used_memory_lua_human", Human(scripts.lua_bytes));
  lines.Add("used_memory_scripts_eval", scripts.cached_bytes);
  lines.Add("number_of_cached_scripts", scripts.cached_scripts);
  lines.Add("number_of_functions", scripts.functions);
  lines.Add("number_of_libraries", scripts.libraries);
}

void Persistence(const Scene& scene, Lines& lines) {
  const replica::SnapshotTaker& taker = scene.node.member().taker();
  lines.Add("loading",
            scene.node.machine().import().stage == store::ImportState::Stage::kCopying ? 1 : 0);
  lines.Add("async_loading", scene.node.member().restoring() ? 1 : 0);
  lines.Add("rdb_changes_since_last_save",
            scene.node.member().applied() -
                std::min(scene.node.member().applied(), scene.core().snapshot().index));
  lines.Add("rdb_bgsave_in_progress", taker.running() ? 1 : 0);
  lines.Add("rdb_last_save_time", LastSaveTime(scene.node));
  lines.Add("rdb_last_bgsave_status", taker.last_failed() ? "err" : "ok");
  // A snapshot is also the rewrite of the log.
  const int64_t last_s =
      taker.stats().taken.Get() == 0 ? -1 : taker.stats().took_us.Get() / 1'000'000;
  const Micros now = scene.node.now().boot_us;
  lines.Add("rdb_last_bgsave_time_sec", last_s);
  lines.Add("rdb_current_bgsave_time_sec",
            taker.running() ? (now - taker.began_at().value_or(now)) / 1'000'000 : -1);
  lines.Add("rdb_saves", taker.stats().taken.Get());
  lines.Add("aof_enabled", 1);
  lines.Add("aof_rewrite_in_progress", 0);
  lines.Add("aof_rewrite_scheduled", 0);
  lines.Add("aof_last_rewrite_time_sec", last_s);
  lines.Add("aof_current_rewrite_time_sec", -1);
  lines.Add("aof_last_bgrewrite_status", taker.last_failed() ? "err" : "ok");
  lines.Add("aof_last_write_status", scene.node.room().disk_full() ? "err" : "ok");
  lines.Add("aof_current_size", scene.node.member().stored_log().bytes);
  if (scene.node.machine().holds_expiry()) lines.Add("expiry_held", 1);
  if (scene.node.archive() == nullptr) return;
  const EntryArchive::Facts& archive = scene.node.archive()->facts();
  lines.Add("archive_index", archive.index);
  lines.Add("archive_oldest_time", archive.oldest / 1000);
  lines.Add("archive_bytes", archive.bytes);
  lines.Add("archive_gaps", archive.gaps);
  if (!archive.trouble.empty()) lines.Add("archive_error", archive.trouble);
}

void Stats(const Scene& scene, Lines& lines) {
  const NodeCounters& stats = scene.node.stats().count();
  const Statistics::Base& base = scene.node.stats().base();
  lines.Add("total_connections_received", stats.connections_total.Get() - base.connections_total);
  lines.Add("total_commands_processed", stats.commands.Get() - base.commands);
  const Rates::PerSecond rates = scene.node.stats().PerSecond();
  lines.Add("instantaneous_ops_per_sec", static_cast<uint64_t>(rates.commands));
  lines.Add("instantaneous_input_kbps", Fixed(rates.bytes_in / 1024));
  lines.Add("instantaneous_output_kbps", Fixed(rates.bytes_out / 1024));
  lines.Add("total_error_replies", stats.error_replies.Get() - base.error_replies);
  constexpr std::string_view kDenied[] = {"db", "cmd", "key", "channel", "auth"};
  for (size_t i = 0; i < std::size(kDenied); ++i)
    lines.Add("acl_access_denied_" + std::string(kDenied[i]), stats.denied[i].Get());
  lines.Add("total_net_input_bytes", stats.bytes_in.Get() - base.bytes_in);
  lines.Add("total_net_output_bytes", stats.bytes_out.Get() - base.bytes_out);
  lines.Add("rejected_connections", stats.connections_rejected.Get() - base.connections_rejected);
  lines.Add("sync_full", scene.node.replicas().stats().full_syncs.Get());
  lines.Add("sync_partial_ok", scene.node.replicas().stats().partial_syncs.Get());
  lines.Add("expired_keys", stats.applied_expired_keys.Get() - base.expired_keys);
  for (const std::string_view name : {"expired_fields", "expired_subkeys"})  // Valkey's and Redis's
    lines.Add(name, stats.applied_expired_fields.Get() - base.expired_fields);
  lines.Add("evicted_keys", stats.store.evicted_keys.Get() - base.evicted_keys);
  lines.Add("evicted_scripts", scene.node.machine().scripts().evicted_scripts);
  lines.Add("evicted_clients",
            scene.node.stats().count().evicted_clients.Get() - base.evicted_clients);
  lines.Add("client_query_buffer_limit_disconnections",
            stats.input_disconnections.Get() - base.input_disconnections);
  lines.Add("client_output_buffer_limit_disconnections",
            stats.output_disconnections.Get() - base.output_disconnections);
  lines.Add("refused_by_maxmemory_hard", stats.store.refused_for_memory.Get());
  lines.Add("replies_too_large", stats.store.replies_too_large.Get());
  lines.Add("scripts_stopped", stats.store.scripts_stopped.Get());
  lines.Add("scripts_half_done", stats.store.scripts_half_done.Get());
  lines.Add("script_work_peak_ms",
            scene.node.machine().stats().script_work_peak_ns.Get() / 1'000'000);
  lines.Add("keyspace_hits", stats.keyspace_hits.Get() - base.keyspace_hits);
  lines.Add("keyspace_misses", stats.keyspace_misses.Get() - base.keyspace_misses);
  lines.Add("pubsub_channels", scene.node.notifications().pubsub().Names(Subject::kChannel).size());
  lines.Add("pubsub_patterns", scene.node.notifications().pubsub().patterns());
  lines.Add("pubsubshard_channels",
            scene.node.notifications().pubsub().Names(Subject::kShardChannel).size());
  lines.Add("tracking_total_keys", scene.node.notifications().tracking().keys());
  lines.Add("tracking_total_items", scene.node.notifications().tracking().items());
  lines.Add("tracking_total_prefixes", scene.node.notifications().tracking().prefixes());
  lines.Add("latest_fork_usec", 0);
  lines.Add("total_forks", 0);
  lines.Add("migrate_cached_sockets", scene.node.host().IdleOutsideConnections());
}

void AddFollowers(const Scene& scene, Lines& lines) {
  if (scene.node.neighbours().HidesMembersFrom(scene.kind)) return lines.Add("connected_slaves", 0);
  size_t number = 0;
  std::vector<std::pair<std::string, std::string>> followers;
  for (const NodeId id : scene.core().configuration().Members()) {
    const raft::Progress* progress = scene.core().ProgressOf(id);
    if (progress == nullptr || !scene.node.wire().IsConnected(id)) continue;
    const Address address = scene.node.neighbours().AddressOf(id, scene.tls);
    const Micros lag_s = (scene.node.now().boot_us - progress->last_heard()) / 1'000'000;
    followers.emplace_back(
        "slave" + std::to_string(number++),
        "ip=" + address.host + ",port=" + std::to_string(address.PortFor(scene.kind)) +
            ",state=" + (SendsSnapshotTo(scene.node, id) ? "send_bulk" : "online") + ",offset=" +
            std::to_string(progress->match().value()) + ",lag=" + std::to_string(lag_s));
  }
  lines.Add("connected_slaves", followers.size());
  for (const auto& [name, value] : followers) lines.Add(name, value);
}

// While the cluster follows a server, each node describes itself as that server's replica.
void AddSource(const Scene& scene, const store::ImportState& import, Lines& lines) {
  const bool follows = import.stage == store::ImportState::Stage::kFollowing;
  const UnixMs silence = std::max<UnixMs>(scene.node.member().log_time() - import.piece_at, 0);
  lines.Add("role", "slave");
  lines.Add("master_host", import.source);
  lines.Add("master_port", import.port);
  lines.Add("master_link_status", import.linked() ? "up" : "down");
  lines.Add("master_last_io_seconds_ago", import.piece_at == 0 ? -1 : silence / 1000);
  lines.Add("master_sync_in_progress", !follows && import.trouble.empty() ? 1 : 0);
  lines.Add("slave_repl_offset", follows ? import.offset : 0);
  lines.Add("slave_priority", 0);  // so that no Sentinel of the source promotes it
  lines.Add("slave_read_only", 1);
  lines.Add("connected_slaves", 0);
  lines.Add("master_replid", import.stream_id);
  lines.Add("master_repl_offset", follows ? import.offset : 0);
}

// Redis's own fields describe the members and the log, so the stream has fields of its own.
void AddReplicas(const Scene& scene, Lines& lines) {
  const ReplicaLinks& replicas = scene.node.replicas();
  if (replicas.HasStream()) {
    const store::ReplicationStream& stream = scene.node.machine().replication();
    lines.Add("stream_id", stream.id());
    lines.Add("stream_offset", stream.offset());
    lines.Add("stream_backlog_bytes", stream.offset() - stream.first());
  }
  size_t number = 0;
  for (const std::string& line : replicas.Describe())
    lines.Add("stream_replica" + std::to_string(number++), line);
  if (!replicas.last_trouble().empty()) lines.Add("stream_last_error", replicas.last_trouble());
}

void Replication(const Scene& scene, Lines& lines) {
  AddReplicas(scene, lines);
  const store::ImportState& import = scene.node.machine().import();
  if (import.active()) {
    lines.Add("import_stage", import.StageName());
    lines.Add("import_offset", import.offset);
    if (import.from_cluster) lines.Add("import_masters", import.masters);
    lines.Add("import_lag_bytes", scene.node.importer().LagBytes());
    if (!import.trouble.empty()) lines.Add("import_error", import.trouble);
  }
  if (import.from_server()) return AddSource(scene, import, lines);
  const raft::Core& core = scene.core();
  const Index last = core.log().last_index();
  const bool master = scene.node.neighbours().IsMasterFor(scene.kind);
  lines.Add("role", master ? "master" : "slave");
  if (master) {
    AddFollowers(scene, lines);
  } else {
    const NodeId leader = scene.node.leader_watch().Followed();
    const bool syncs = scene.node.member().takes_snapshot();
    const bool up =
        !syncs && core.leader() != NodeId() && scene.node.wire().IsConnected(core.leader());
    const Address address = scene.node.neighbours().AddressOf(leader, scene.tls);
    lines.Add("master_host", address.host);
    lines.Add("master_port", address.PortFor(scene.kind));
    lines.Add("master_link_status", up ? "up" : "down");
    lines.Add("master_last_io_seconds_ago", up ? 0 : -1);
    lines.Add("master_sync_in_progress", syncs ? 1 : 0);
    if (const auto& inbox = scene.node.member().inbox(); syncs && inbox.receiving()) {
      lines.Add("master_sync_total_bytes", inbox.total());
      lines.Add("master_sync_read_bytes", inbox.arrived());
    }
    lines.Add("slave_repl_offset", last);
    lines.Add("slave_priority", 100);
    lines.Add("slave_read_only", 1);
    lines.Add("replica_announced", 1);
    lines.Add("connected_slaves", 0);
  }
  const std::string replication_id = ClusterNodeName(ClusterIdOf(scene.node.config()), NodeId());
  lines.Add("master_failover_state",
            core.IsTransferring() ? "failover-in-progress" : "no-failover");
  lines.Add("master_replid", replication_id);
  lines.Add("master_replid2", std::string(40, '0'));
  lines.Add("master_repl_offset", last);
  lines.Add("second_repl_offset", -1);
  lines.Add("repl_backlog_active", 1);
  lines.Add("repl_backlog_size", core.log().bytes());
  lines.Add("repl_backlog_first_byte_offset", core.log().evicted_index() + 1);
  lines.Add("repl_backlog_histlen", last - core.log().evicted_index());
}

void Cpu(const Scene& /*scene*/, Lines& lines) {
  const auto seconds = [](const timeval& time) {
    return std::to_string(time.tv_sec) + "." + std::to_string(1'000'000 + time.tv_usec).substr(1);
  };
  rusage self{};
  rusage children{};
  getrusage(RUSAGE_SELF, &self);
  getrusage(RUSAGE_CHILDREN, &children);
  lines.Add("used_cpu_sys", seconds(self.ru_stime));
  lines.Add("used_cpu_user", seconds(self.ru_utime));
  lines.Add("used_cpu_sys_children", seconds(children.ru_stime));
  lines.Add("used_cpu_user_children", seconds(children.ru_utime));
}

void AddCommandStats(const Scene& scene, const store::CommandRow& row, Lines& lines) {
  const CommandTotals totals = scene.node.stats().SinceReset(row);
  // A command from another shard takes its time here, but its client's node counts the call.
  const bool ran_for_others = totals.us != 0 && scene.node.ownership().KnowsRemoteNodes();
  if (totals.calls == 0 && totals.rejected == 0 && !ran_for_others) return;
  const double each =
      static_cast<double>(totals.us) / static_cast<double>(std::max<uint64_t>(totals.calls, 1));
  lines.Add("cmdstat_" + std::string(row.name),
            "calls=" + std::to_string(totals.calls) + ",usec=" + std::to_string(totals.us) +
                ",usec_per_call=" + Fixed(each) + ",rejected_calls=" +
                std::to_string(totals.rejected) + ",failed_calls=" + std::to_string(totals.failed));
}

// The upper bound of the bucket that has this percentile.
Micros PercentileOf(const CommandTotals& totals, uint64_t count, uint64_t per_mille) {
  uint64_t below = 0;
  size_t bucket = 0;
  while ((below += totals.histogram[bucket]) * 1000 < count * per_mille) ++bucket;
  return Histogram::BoundUs(bucket);
}

void AddLatencyStats(const Scene& scene, const store::CommandRow& row, Lines& lines) {
  const CommandTotals totals = scene.node.stats().SinceReset(row);
  const uint64_t count = std::reduce(totals.histogram.begin(), totals.histogram.end());
  if (count == 0) return;
  const auto at = [&](uint64_t per_mille) {
    return std::to_string(PercentileOf(totals, count, per_mille)) + ".000";
  };
  lines.Add("latency_percentiles_usec_" + std::string(row.name),
            "p50=" + at(500) + ",p99=" + at(990) + ",p99.9=" + at(999));
}

template <void (*kAdd)(const Scene&, const store::CommandRow&, Lines&)>
void EachCommand(const Scene& scene, Lines& lines) {
  for (const store::CommandRow* row : scene.node.commands().rows()) {
    kAdd(scene, *row, lines);
    for (const store::CommandRow& below : row->subcommands()) kAdd(scene, below, lines);
  }
}

void Errorstats(const Scene& scene, Lines& lines) {
  for (const auto& [kind, count] : scene.node.stats().errors()) {
    lines.Add("errorstat_" + kind, "count=" + std::to_string(count));
  }
}

void Hotkeys(const Scene& scene, Lines& lines) {
  lines.Add("hotkeys-tracking-active", scene.node.stats().profiler().tracks_hot_keys() ? 1 : 0);
}

void Cluster(const Scene& scene, Lines& lines) {
  lines.Add("cluster_enabled", scene.cluster() ? 1 : 0);
}

void Keyspace(const Scene& scene, Lines& lines) {
  const std::expected<KeyCounts, SlotSet> counts =
      scene.kind == PortKind::kProxy ? KeyCountsOfCluster(scene.node.machine(), scene.node.groups())
                                     : OwnKeyCounts(scene.node.machine());
  if (!counts) return lines.Add("missing_slots", counts.error().Text());
  for (const KeyCounts::Database& database : counts->databases) {
    lines.Add(std::format("db{}", database.number),
              std::format("keys={},expires={},avg_ttl={},subexpiry={}", database.keys,
                          database.with_ttl, database.average_ttl_ms, database.with_field_ttls));
  }
}

void Kvorum(const Scene& scene, Lines& lines) {
  const replica::Member& member = scene.node.member();
  const raft::Core& core = scene.core();
  const raft::RoleKind role = core.role();
  lines.Add("kvorum_version", kVersion);
  lines.Add("kvorum_node_id", core.id());
  lines.Add("kvorum_role", role == raft::RoleKind::kLeader      ? "leader"
                           : role == raft::RoleKind::kCandidate ? "candidate"
                                                                : "follower");
  lines.Add("kvorum_serves", member.Serves() ? 1 : 0);
  lines.Add("kvorum_term", core.term());
  lines.Add("kvorum_leader", core.leader());
  lines.Add("kvorum_voters", core.configuration().voters.size());
  lines.Add("kvorum_commit_index", core.commit());
  lines.Add("kvorum_applied_index", member.applied());
  lines.Add("kvorum_last_index", core.log().last_index());
  lines.Add("kvorum_durable_index", core.log().durable_index());
  lines.Add("kvorum_snapshot_index", core.snapshot().index);
  lines.Add("kvorum_read_mode", scene.node.config().lease_reads ? "lease" : "quorum");
  lines.Add("kvorum_proposals_pending", member.proposals_pending());
  lines.Add("kvorum_proposals_committed", member.stats().proposals_committed.Get());
  lines.Add("kvorum_proposals_failed", member.stats().proposals_failed.Get());
  lines.Add("kvorum_carried_pending", scene.node.carrier().pending());
  lines.Add("kvorum_forwarded", scene.node.stats().count().forwarded.Get());
  lines.Add("kvorum_indoubt", scene.node.stats().count().indoubt.Get());
}

void Tls(const Scene& scene, Lines& lines) {
  const auto add = [&](const std::string& name, const CertificateFacts& certificate) {
    const int64_t left = certificate.expires_s - scene.node.now().wall_ms / 1000;
    lines.Add(name + "_serial", certificate.serial.empty() ? "none" : certificate.serial);
    lines.Add(name + "_expires_in_seconds", std::max<int64_t>(left, 0));
  };
  const TlsFacts facts = scene.node.host().TlsInForce();
  add("tls_server_cert", facts.own);
  add("tls_client_cert", facts.client);
  add("tls_ca_cert", facts.authority);
}

void Modules(const Scene& /*scene*/, Lines& lines) {
  for (const store::GroupRow& group : BuiltinModules()) {
    lines.Add("module", "name=" + std::string(group.module) +
                            ",ver=" + std::to_string(group.module_version) +
                            ",api=1,filters=0,usedby=[],using=[],options=[]");
  }
}

void Search(const Scene& scene, Lines& lines) {
  const store::search::Summary all = store::search::SummaryOf(scene.node.machine().search());
  lines.Add("search_number_of_indexes", all.indexes);
  lines.Add("search_documents", all.documents);
  lines.Add("search_indexing_failures", all.failures);
  lines.Add("search_used_memory_indexes", all.bytes);
  lines.Add("search_used_memory_queries", all.query_bytes);
  lines.Add("search_backfills", all.backfills);
  lines.Add("search_backfill_percent", static_cast<size_t>(100 * all.progress));
  lines.Add("search_indexes_without_memory", all.without_memory);
  lines.Add("search_running_queries", all.queries);
  lines.Add("search_cursors", all.cursors);
}

struct Section {
  std::string_view name;
  std::string_view title;
  bool by_default;
  void (*write)(const Scene&, Lines&);
};
constexpr Section kSections[] = {
    {"server", "Server", true, Server},
    {"tls", "TLS", false, Tls},
    {"clients", "Clients", true, Clients},
    {"memory", "Memory", true, Memory},
    {"persistence", "Persistence", true, Persistence},
    {"stats", "Stats", true, Stats},
    {"replication", "Replication", true, Replication},
    {"cpu", "CPU", true, Cpu},
    {"modules", "Modules", true, Modules},
    {"search", "Search", true, Search},
    {"commandstats", "Commandstats", false, EachCommand<AddCommandStats>},
    {"errorstats", "Errorstats", true, Errorstats},
    {"latencystats", "Latencystats", false, EachCommand<AddLatencyStats>},
    {"hotkeys", "Hotkeys", false, Hotkeys},
    {"cluster", "Cluster", true, Cluster},
    {"keyspace", "Keyspace", true, Keyspace},
    {"kvorum", "Kvorum", true, Kvorum}};

bool Wanted(const Section& section, std::span<const std::string_view> names) {
  if (names.empty()) return section.by_default;
  return std::any_of(names.begin(), names.end(), [&](std::string_view name) {
    return resp::EqualsIgnoreCase(name, section.name) || resp::EqualsIgnoreCase(name, "all") ||
           resp::EqualsIgnoreCase(name, "everything") ||
           (section.by_default && resp::EqualsIgnoreCase(name, "default"));
  });
}

}  // namespace

int64_t LastSaveTime(const Node& node) {
  const Micros saved = node.member().SavedAt();
  const Micros at = saved == 0 ? node.started_at() : saved;
  // Rounded once, so that the result does not alternate between two seconds.
  return (node.now().wall_ms - (node.now().boot_us - at) / 1000) / 1000;
}

std::string InfoText(const Node& node, const Session& client,
                     std::span<const std::string_view> sections) {
  const Scene scene{node, client.kind, client.tls, client.local_address, metrics::ReadProcess()};
  Lines lines;
  for (const Section& section : kSections) {
    if (!Wanted(section, sections)) continue;
    lines.Title(section.title);
    section.write(scene, lines);
  }
  return lines.Take();
}

}  // namespace kvorum::server
