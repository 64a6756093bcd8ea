// SPDX-License-Identifier: Apache-2.0
#include "server/exporter.h"

#include <set>

#include "server/commands/fields.h"
#include "server/config/version.h"
#include "server/node/cluster/consistency_watch.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/forward/carrier.h"
#include "server/node/redis_sync/importer.h"
#include "server/node/redis_sync/replica_links.h"
#include "server/node/session/statistics.h"
#include "store/entry/envelope.h"

namespace kvorum::server {
namespace {

constexpr const char* kPeerLabel = "peer";

}  // namespace

Exporter::Exporter(const Config& config, const Node& node, const WalThread& wal_thread,
                   const disk::Wal& wal, const PeerLinks& links, const ReactorWatch& watch,
                   const LogLines& lines)
    : config_(config),
      node_(node),
      wal_thread_(wal_thread),
      wal_(wal),
      links_(links),
      watch_(watch),
      lines_(lines) {
  catalog_.AddProcess();
  catalog_.Add("kvorum_log_lines_dropped_total",
               "Server log lines dropped because the output was blocked or its disk was full.",
               lines_.dropped());
  catalog_.AddInfo(
      "kvorum_build_info", "Version of the running server.",
      {{"version", std::string(kVersion)}, {"redis_version", std::string(kRedisVersion)}});
  AddConsensus();
  AddAdmission();
  AddExecution();
  AddDisk();
  AddClients();
  AddCommands();
  AddData();
  AddReplicas();
  AddPeers();
  AddPages();
}

Status Exporter::Start(const TlsService& tls, const ArchiveService& archive,
                       const AuditFile& audit) {
  catalog_.Add("kvorum_audit_lines_total", "Lines written to the audit log.", audit.written());
  catalog_.Add("kvorum_audit_dropped_total",
               "Audit log lines dropped because the output failed or was blocked.",
               audit.dropped());
  archive.AddSeries(catalog_);
  tls.AddSeries(catalog_);
  tls.Protect(http_);
  Publish(Diagnose(node_));
  if (config_.metrics_port == 0) return Status::Ok();
  return http_.Start(config_.metrics_bind, config_.metrics_port);
}

void Exporter::AddConsensus() {
  const raft::Core::Stats& raft = node_.member().core().stats();
  catalog_.Add("kvorum_raft_elections_started_total", "Elections this node has started.",
               raft.elections_started);
  catalog_.Add("kvorum_raft_elections_won_total", "Elections this node has won.",
               raft.elections_won);
  catalog_.Add("kvorum_raft_leader_changes_total",
               "Leader changes (failovers and transfers) seen by this node.", raft.leader_changes);
  catalog_.Add("kvorum_raft_matches_lost_total",
               "Times a follower had lost Raft log entries that it had acknowledged.",
               raft.matches_lost);
  catalog_.Add("kvorum_raft_role", "Raft role of this node: 0 follower, 1 candidate, 2 leader.",
               role_);
  catalog_.Add("kvorum_raft_is_leader", "1 on the leader.", is_leader_);
  catalog_.Add("kvorum_raft_has_leader",
               "1 while this node knows a leader, and the leader hears it.", has_leader_);
  catalog_.Add("kvorum_acknowledged_lost",
               "1 if this node has committed entries that the leader lacks. The node then neither "
               "votes nor serves.",
               lost_by_others_);
  catalog_.Add("kvorum_raft_term", "Current term.", term_);
  catalog_.Add("kvorum_feature_level", "Active feature level.", feature_level_);
  catalog_.Add("kvorum_feature_level_supported",
               "Highest feature level that this release supports.", feature_level_supported_);
  catalog_.Add("kvorum_raft_commit_index", "Highest committed log index.", commit_index_);
  catalog_.Add("kvorum_raft_applied_index", "Highest applied log index.", applied_index_);
  catalog_.Add("kvorum_raft_last_index", "Highest log index.", last_index_);
  catalog_.Add("kvorum_raft_snapshot_index", "Log index of the newest snapshot.", snapshot_index_);
  log_.AddSeries(catalog_, wal_.stored());
  catalog_.Add("kvorum_raft_election_timeout_seconds",
               "Current election timeout, adapted to network and disk latency.",
               election_timeout_us_, {}, 1e-6);
  catalog_.Add("kvorum_raft_uncommitted_bytes", "Bytes proposed but not yet committed.",
               uncommitted_bytes_);
}

void Exporter::AddAdmission() {
  const NodeCounters& stats = node_.stats().count();
  for (size_t i = 0; i < kAdmissionResources.size(); ++i) {
    const metrics::Labels labels{{"resource", std::string(kAdmissionResources[i])}};
    catalog_.Add("kvorum_admission_waiting_clients",
                 "Clients whose next request waits for its share of a resource.",
                 stats.admission[i].waiting, labels);
    catalog_.AddCounter(
        "kvorum_admission_wait_seconds_total",
        "Time that all clients together have waited for their share of a resource.",
        [&us = stats.admission[i].waited_us] { return static_cast<double>(us.Get()) / 1e6; },
        labels);
  }
}

void Exporter::AddExecution() {
  const replica::MemberStats& member = node_.member().stats();
  catalog_.Add("kvorum_proposals_pending",
               "Log entries proposed by this node that are not applied yet.", proposals_pending_);
  catalog_.Add("kvorum_proposals_committed_total",
               "Log entries proposed by this node that were committed.",
               member.proposals_committed);
  catalog_.Add("kvorum_proposals_failed_total",
               "Log entries proposed by this node that were dropped, or whose outcome is unknown.",
               member.proposals_failed);
  catalog_.Add("kvorum_entries_applied_total", "Log entries applied.", member.entries_applied);
  catalog_.Add("kvorum_time_pulses_total",
               "Empty log entries written so that keys expire while no client writes.",
               member.pulses_proposed);
  for (const auto& [mode, reads] : {std::pair("lease", &member.reads_by_lease),
                                    {"quorum", &member.reads_by_quorum},
                                    {"leader", &member.reads_by_leader}}) {
    catalog_.Add("kvorum_reads_total",
                 "Linearizable reads, by mode: served under the leader's lease, confirmed by a "
                 "quorum, or served by a follower that has asked the leader.",
                 *reads, {{"mode", mode}});
  }
  catalog_.Add("kvorum_leases_dropped_total",
               "Times the leader gave up its read lease because its wall clock and monotonic clock "
               "disagreed, as after a VM pause.",
               member.leases_dropped);
  catalog_.Add("kvorum_clock_offset_seconds",
               "How far this node's wall clock is ahead of the cluster time used for TTLs.",
               clock_offset_ms_, {}, 1e-3);
  for (const auto& [why, times] : {std::pair("disk", &member.handed_over_disk),
                                   {"full", &member.handed_over_full},
                                   {"loop", &member.handed_over_loop},
                                   {"link", &member.handed_over_link},
                                   {"priority", &member.handed_over_wish}}) {
    catalog_.Add("kvorum_leadership_handed_over_total",
                 "Automatic leadership transfers from this node, by reason.", *times,
                 {{"why", why}});
  }
  catalog_.Add("kvorum_commit_latency_seconds",
               "Time from the proposal of a log entry to its commit.", member.commit_us);
  catalog_.Add("kvorum_apply_latency_seconds", "Time to apply one log entry.", member.apply_us);
}

void Exporter::AddDisk() {
  const disk::WalStats& wal = wal_.stats();
  const replica::TakerStats& taker = node_.member().taker().stats();
  catalog_.Add("kvorum_wal_fsync_latency_seconds",
               "Duration of one sync of the write-ahead log (WAL).", wal_thread_.sync_us());
  catalog_.Add("kvorum_wal_appended_bytes_total", "Bytes appended to the write-ahead log.",
               wal.appended_bytes);
  catalog_.Add("kvorum_wal_appended_batches_total", "Batches appended to the write-ahead log.",
               wal.appended_batches);
  catalog_.Add("kvorum_wal_syncs_total", "Syncs of the write-ahead log.", wal.syncs);
  catalog_.Add("kvorum_wal_segments", "WAL segment files in use.", wal.segments);
  catalog_.Add("kvorum_wal_direct_io", "1 if the WAL is written with direct I/O.", wal.direct_io);
  catalog_.Add("kvorum_wal_bytes", "Size of all WAL segment files, including preallocated ones.",
               wal.disk_bytes);
  catalog_.Add("kvorum_backup_last_timestamp_seconds",
               "Unix time at which kvorum-tool last finished a backup from this node. 0: none.",
               node_.stats().count().backup_at_ms, {}, 1e-3);
  catalog_.Add("kvorum_snapshots_total", "Snapshots written.", taker.taken);
  catalog_.Add("kvorum_snapshot_failures_total", "Snapshots that could not be written.",
               taker.failed);
  catalog_.Add("kvorum_snapshot_bytes",
               "Size of the content of the last snapshot written since this process started.",
               taker.bytes);
  catalog_.Add("kvorum_snapshot_received_bytes_total", "Bytes of snapshots received from leaders.",
               node_.member().inbox().bytes_received());
  catalog_.Add("kvorum_snapshot_age_seconds",
               "Time since the last snapshot was written. 0 before the first.", snapshot_age_us_,
               {}, 1e-6);
}

void Exporter::AddClients() {
  const NodeCounters& stats = node_.stats().count();
  catalog_.Add("kvorum_connected_clients", "Open client connections.", stats.connections);
  catalog_.Add("kvorum_socket_limited_clients",
               "Clients whose socket buffers the node keeps small for lack of memory.",
               stats.limited_sockets);
  catalog_.Add("kvorum_connections_received_total", "Client connections accepted.",
               stats.connections_total);
  catalog_.Add("kvorum_connections_rejected_total", "Client connections refused.",
               stats.connections_rejected);
  catalog_.Add("kvorum_pubsub_gap_disconnections_total",
               "Subscribers that were disconnected because they may have missed a message.",
               stats.gap_disconnections);
  catalog_.Add("kvorum_pubsub_buffer_bytes",
               "Pub/Sub messages that this node keeps, to repeat them for other nodes.",
               stats.buffered_message_bytes);
  catalog_.Add("kvorum_parked_clients", "Clients that wait for a leader.", stats.parked);
  catalog_.Add("kvorum_parked_total", "Times a client had to wait for a leader.",
               stats.parked_total);
  catalog_.Add("kvorum_park_timeouts_total", "Commands answered CLUSTERDOWN.", stats.park_timeouts);
  catalog_.Add("kvorum_abandoned_commands_total",
               "Delayed commands that were not executed because their client had closed.",
               stats.abandoned);
  catalog_.Add("kvorum_redirected_total", "Commands answered MOVED.", stats.redirected);
  catalog_.Add("kvorum_forwarded_total", "Commands forwarded to the leader.", stats.forwarded);
  catalog_.Add("kvorum_forwards_resent_total", "Forwarded commands that were retried.",
               stats.forwards_resent);
  catalog_.Add("kvorum_forwards_from_log_total",
               "Forwarded writes whose reply did not come from the leader in time, so that this "
               "node took it from its own copy of the Raft log.",
               stats.forwards_from_log);
  const ConsistencyWatch::Stats& watch = node_.watch().stats();
  catalog_.Add("kvorum_state_comparisons_total",
               "Consistency checks in which another node's checksum matched the leader's.",
               watch.compared);
  catalog_.Add("kvorum_state_divergences_total",
               "Consistency checks in which nodes had different data at the same log index.",
               watch.divergences);
  catalog_.Add("kvorum_forwards_pending", "Forwarded commands that wait for their outcome.",
               carried_pending_);
  catalog_.Add("kvorum_import_stage",
               "Stage of the migration from Redis. 0 none, 1 full sync, 2 replicating, 3 failed.",
               import_stage_);
  catalog_.Add("kvorum_import_trouble",
               "1 if the migration has failed or is disconnected from its source.",
               import_trouble_);
  catalog_.Add("kvorum_import_offset_bytes",
               "How far the migration from Redis has got: the offset in the source's RDB file or "
               "replication stream that has been applied.",
               import_offset_);
  catalog_.Add("kvorum_import_lag_bytes", "Imported bytes that are not yet applied.", import_lag_);
  catalog_.Add("kvorum_indoubt_total", "Writes answered INDOUBT because their outcome is unknown.",
               stats.indoubt);
  catalog_.Add("kvorum_access_denied_total",
               "Failed logins and commands denied by ACL permissions.", stats.denied_total);
  catalog_.Add(
      "kvorum_commands_processed_total",
      "Commands of this node's clients that were executed: the sum of kvorum_commands_total.",
      stats.commands);
  catalog_.Add("kvorum_received_bytes_total", "Bytes received from clients.", stats.bytes_in);
  catalog_.Add("kvorum_sent_bytes_total", "Bytes sent to clients.", stats.bytes_out);
  catalog_.Add("kvorum_error_replies_total", "Error replies to clients of this node.",
               stats.error_replies);
  catalog_.Add("kvorum_protocol_errors_total", "Connections closed for invalid RESP.",
               stats.protocol_errors);
  catalog_.Add("kvorum_evicted_clients_total",
               "Clients disconnected because client buffers exceeded maxmemory-clients.",
               node_.stats().count().evicted_clients);
}

void Exporter::AddData() {
  catalog_.Add("kvorum_keys", "Keys, including expired ones that are not yet removed.", keys_);
  catalog_.Add("kvorum_expiring_keys", "Keys with a TTL.", expiring_keys_);
  catalog_.Add("kvorum_expiry_held", "1 if expiry is paused until RAFT RESUME-EXPIRY.",
               expiry_held_);
  catalog_.Add(
      "kvorum_store_bytes",
      "Memory of keys, values, hash tables and search indexes, without allocator overhead.",
      store_bytes_);
  search_.AddSeries(catalog_);
  const NodeCounters& stats = node_.stats().count();
  catalog_.Add("kvorum_expired_keys_total",
               "Keys removed because their TTL ended. Only the leader counts them.",
               stats.store.expired_keys);
  catalog_.Add("kvorum_evicted_keys_total",
               "Keys evicted to stay below maxmemory. Only the leader counts them.",
               stats.store.evicted_keys);
  catalog_.Add("kvorum_hard_limit_refusals_total",
               "Commands refused because they would exceed maxmemory-hard.",
               stats.store.refused_for_memory);
  catalog_.Add("kvorum_replies_too_large_total",
               "Replies that were too large, and were replaced by an error.",
               stats.store.replies_too_large);
  catalog_.Add("kvorum_capture_events_total", "Events that capture rules appended to streams.",
               stats.store.capture_events);
  catalog_.Add("kvorum_capture_lost_total",
               "Captured events that were dropped, or trimmed before a consumer group had "
               "acknowledged them.",
               stats.store.capture_lost);
  catalog_.Add("kvorum_scripts_stopped_total", "Scripts stopped at a work limit.",
               stats.store.scripts_stopped);
  catalog_.Add("kvorum_scripts_half_done_total",
               "Scripts that a work or memory limit stopped after they had written.",
               stats.store.scripts_half_done);
  catalog_.Add(
      "kvorum_script_work_peak_seconds",
      "Estimated CPU time of the costliest script since startup, as counted for script-work-limit.",
      node_.machine().stats().script_work_peak_ns, {}, 1e-9);
  catalog_.Add("kvorum_keyspace_hits_total", "Key lookups that found the key.",
               stats.keyspace_hits);
  catalog_.Add("kvorum_keyspace_misses_total", "Key lookups that did not find the key.",
               stats.keyspace_misses);
}

void Exporter::AddReplicas() {
  const ReplicaLinks::Stats& stats = node_.replicas().stats();
  catalog_.Add("kvorum_stream_replicas",
               "Redis replicas connected to this node with PSYNC or SYNC.", stats.connected);
  catalog_.Add("kvorum_stream_offset_bytes",
               "Offset of the replication stream for Redis replicas. 0 if it is off.",
               stats.offset);
  catalog_.Add("kvorum_stream_syncs_total", "Full and partial syncs of Redis replicas.",
               stats.full_syncs, {{"kind", "full"}});
  catalog_.Add("kvorum_stream_syncs_total", "Full and partial syncs of Redis replicas.",
               stats.partial_syncs, {{"kind", "partial"}});
  catalog_.Add("kvorum_stream_hang_ups_total", "Redis replicas that were refused or disconnected.",
               stats.hung_up);
}

// increase() misses the first call of a command unless its series exists before.
void Exporter::AddCommands() {
  const auto add = [this](const store::CommandRow& row) {
    if (row.subcommand_count != 0) return;
    uncalled_.push_back(&row);
    catalog_.Add("kvorum_commands_total",
                 "Calls by this node's clients, by command. Commands inside transactions and "
                 "scripts are included.",
                 node_.stats().Of(row).calls, {{"command", std::string(row.name)}});
  };
  for (const store::CommandRow* row : node_.commands().rows()) {
    add(*row);
    for (const store::CommandRow& subcommand : row->subcommands()) add(subcommand);
  }
  const NodeCounters& stats = node_.stats().count();
  for (const auto& [kind, counter] : {std::pair("read", &stats.reads), {"write", &stats.writes}}) {
    catalog_.Add("kvorum_operations_total",
                 "Commands of this node's clients that read or write keys, including those inside "
                 "transactions and scripts.",
                 *counter, {{"kind", kind}});
  }
  catalog_.Add("kvorum_replies_total",
               "Replies to this node's clients, including errors. Each request gets one.",
               stats.replies);
  for (size_t i = 0; i < std::size(kErrorCodes); ++i) {
    catalog_.Add("kvorum_errors_total",
                 "Error replies to this node's clients, by their first word.", stats.errors[i],
                 {{"code", std::string(kErrorCodes[i])}});
  }
}

// A command gets its other series with its first call, because most are never called.
void Exporter::FollowCommands() {
  std::erase_if(uncalled_, [this](const store::CommandRow* row) {
    const CommandStats& stats = node_.stats().Of(*row);
    if (stats.calls.Get() == 0 && stats.rejected.Get() == 0) return false;
    const metrics::Labels labels{{"command", std::string(row->name)}};
    catalog_.Add(
        "kvorum_commands_rejected_total",
        "Calls refused before execution, such as by MOVED, CLUSTERDOWN or OOM, by command.",
        stats.rejected, labels);
    catalog_.Add("kvorum_commands_failed_total",
                 "Calls that were executed and returned an error, by command.", stats.failed,
                 labels);
    catalog_.Add("kvorum_command_latency_seconds",
                 "Time from the arrival of a request to its reply, by command. The time that a "
                 "blocking command waits for data is not included.",
                 stats.us, labels);
    return true;
  });
}

void Exporter::AddPeers() {
  catalog_.Add("kvorum_peer_sent_bytes_total", "Bytes sent to peers.", links_.stats().bytes_sent);
  catalog_.Add("kvorum_peer_received_bytes_total", "Bytes received from peers.",
               links_.stats().bytes_received);
  catalog_.Add("kvorum_peer_dropped_messages_total",
               "Peer messages dropped because the connection was down or its queue full.",
               links_.stats().dropped);
  catalog_.Add("kvorum_peer_rejected_total", "Inbound peer connections that were refused.",
               links_.stats().rejected);
}

void Exporter::AddPeer(NodeId peer) {
  auto& gauges = peers_[peer] = std::make_unique<PeerGauges>();
  PublishPeer(peer, *gauges);
  const metrics::Labels labels{{kPeerLabel, std::to_string(peer.value())}};
  catalog_.Add("kvorum_peer_connected", "1 while this node's connections to the peer are up.",
               gauges->connected, labels);
  for (const char* name : {"kvorum_peer_encrypted", "kvorum_peer_tls"}) {
    catalog_.Add(name, "Equals kvorum_peer_connected, because all connections use TLS.",
                 gauges->connected, labels);
  }
  catalog_.Add("kvorum_peer_round_trip_seconds",
               "Round-trip time of a heartbeat to the peer. Leader only.", gauges->round_trip_us,
               labels, 1e-6);
  catalog_.Add("kvorum_peer_inflight_messages",
               "AppendEntries messages that the peer has not acknowledged yet. Leader only.",
               gauges->inflight_messages, labels);
  catalog_.Add(
      "kvorum_peer_inflight_bytes",
      "Bytes of log entries sent to the peer that it has not acknowledged yet. Leader only.",
      gauges->inflight_bytes, labels);
  catalog_.Add("kvorum_peer_lag_entries",
               "Replication lag: log entries that are not yet on the peer's disk. Leader only.",
               gauges->lag_entries, labels);
  catalog_.Add("kvorum_peer_lag_seconds",
               "Replication lag: the age of the oldest log entry that is not yet on the peer's "
               "disk. Leader only.",
               gauges->lag_ms, labels, 1e-3);
  catalog_.Add("kvorum_peer_snapshot_transfer", "1 while the leader sends a snapshot to the peer.",
               gauges->gets_snapshot, labels);
  catalog_.Add("kvorum_peer_match_index", "Highest log index on the peer's disk. Leader only.",
               gauges->match_index, labels);
}

// Each peer that this node speaks to now has series. Members that have left have none.
void Exporter::FollowPeers() {
  std::set<NodeId> now;
  for (const NodeAddress& peer : node_.neighbours().Peers()) now.insert(peer.id);
  for (const NodeId id : now) {
    if (!peers_.contains(id)) AddPeer(id);
  }
  for (auto it = peers_.begin(); it != peers_.end();) {
    if (now.contains(it->first)) {
      ++it;
      continue;
    }
    catalog_.Remove(kPeerLabel, std::to_string(it->first.value()));
    it = peers_.erase(it);
  }
}

void Exporter::AddPages() {
  http_.Handle("/metrics", [this] {
    return metrics::HttpReply{200, catalog_.Text(), "text/plain; version=0.0.4; charset=utf-8"};
  });
  // A long command is no reason to kill a node: all replicas may be executing it.
  http_.Handle("/livez", [this] {
    return watch_.Look() == ReactorWatch::Finding::kStandsStill
               ? metrics::HttpReply{503, "the server's main thread is stuck\n"}
               : metrics::HttpReply{200, "ok\n"};
  });
  http_.Handle("/readyz", [this] {
    const ReactorWatch::Finding found = watch_.Look();
    if (found != ReactorWatch::Finding::kTurns && found != ReactorWatch::Finding::kIsBusy) {
      return metrics::HttpReply{503, "the server's main thread hangs\n"};
    }
    const std::lock_guard lock(mutex_);
    return not_ready_.empty() ? metrics::HttpReply{200, "ok\n"}
                              : metrics::HttpReply{503, not_ready_};
  });
  http_.Handle("/version", [] {
    return metrics::HttpReply{200,
                              "{\"version\":\"" + std::string(kVersion) +
                                  "\",\"redis_version\":\"" + std::string(kRedisVersion) + "\"}\n",
                              "application/json"};
  });
}

void Exporter::Publish(const Diagnosis& diagnosis) {
  const replica::Member& member = node_.member();
  const raft::Core& core = member.core();
  const auto signed_value = [](uint64_t value) { return static_cast<int64_t>(value); };
  role_.Set(static_cast<int64_t>(core.role()));
  // A scrape between these lines must not see a leader in a term that it does not lead.
  if (!core.IsLeader()) is_leader_.Set(0);
  term_.Set(signed_value(core.term().value()));
  if (core.IsLeader()) is_leader_.Set(1);
  has_leader_.Set(core.leader() != NodeId() && !member.unheard() ? 1 : 0);
  lost_by_others_.Set(core.lost_by_others() == Index() ? 0 : 1);
  {
    const std::lock_guard lock(mutex_);
    not_ready_ = diagnosis.ready() ? "" : diagnosis.findings.front().Text() + "\n";
  }
  page_.Publish(diagnosis);
  commit_index_.Set(signed_value(core.commit().value()));
  applied_index_.Set(signed_value(member.applied().value()));
  last_index_.Set(signed_value(core.log().last_index().value()));
  snapshot_index_.Set(signed_value(core.snapshot().index.value()));
  proposals_pending_.Set(signed_value(member.proposals_pending()));
  uncommitted_bytes_.Set(signed_value(core.uncommitted_bytes()));
  election_timeout_us_.Set(core.election_timeout_us());
  clock_offset_ms_.Set(member.wall_ahead_ms());
  log_.Publish();
  const Micros finished = member.taker().stats().finished_at.Get();
  snapshot_age_us_.Set(finished == 0 ? 0 : node_.now().boot_us - finished);
  const store::Machine& machine = node_.machine();
  feature_level_.Set(machine.feature_level());
  feature_level_supported_.Set(machine.options().level_known);
  store_bytes_.Set(signed_value(machine.MemoryBytes()));
  search_.Publish(store::search::SummaryOf(machine.search()));
  size_t keys = 0;
  size_t expiring = 0;
  for (int db = 0; db < store::kDatabases; ++db) {
    keys += machine.KeyCount(db);
    expiring += machine.ExpiryCount(db);
  }
  keys_.Set(signed_value(keys));
  expiring_keys_.Set(signed_value(expiring));
  const store::ImportState& import = node_.machine().import();
  import_stage_.Set(static_cast<int64_t>(import.stage));
  import_trouble_.Set(import.trouble.empty() ? 0 : 1);
  import_offset_.Set(signed_value(import.offset));
  import_lag_.Set(signed_value(node_.importer().LagBytes()));
  expiry_held_.Set(machine.holds_expiry() ? 1 : 0);
  groups_.Publish();
  carried_pending_.Set(signed_value(node_.carrier().pending()));
  FollowCommands();
  FollowPeers();
  for (auto& [id, gauges] : peers_) PublishPeer(id, *gauges);
  health_.Publish(diagnosis);
}

void Exporter::PublishPeer(NodeId peer, PeerGauges& gauges) const {
  gauges.connected.Set(links_.IsConnected(peer) ? 1 : 0);
  const raft::Progress* const progress = node_.member().core().ProgressOf(peer);
  const std::optional<uint64_t> lag = LagOf(node_, peer);
  const bool leads = progress != nullptr;
  constexpr int64_t kUnknown = metrics::kUnknown;
  gauges.round_trip_us.Set(leads && progress->round_trip() != 0 ? progress->round_trip()
                                                                : kUnknown);
  gauges.inflight_messages.Set(leads ? Signed(progress->inflight_messages()) : kUnknown);
  gauges.inflight_bytes.Set(leads ? Signed(progress->inflight_bytes()) : kUnknown);
  gauges.gets_snapshot.Set(leads ? Signed(SendsSnapshotTo(node_, peer)) : kUnknown);
  gauges.match_index.Set(leads && lag ? Signed(progress->match()) : kUnknown);
  gauges.lag_entries.Set(lag ? Signed(*lag) : kUnknown);
  gauges.lag_ms.Set(leads && lag ? log_.LagMs(progress->match()) : kUnknown);
}

}  // namespace kvorum::server
