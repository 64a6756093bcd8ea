// SPDX-License-Identifier: Apache-2.0
//
// The series that a node exports, and its HTTP pages: /metrics, /livez, /readyz, /version, and the
// one for people (server/status_page.h).
//
// Counters are read where they are. Other values (role, term, indexes, progress of peers) are
// copied into gauges by Publish, on the reactor's thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "disk/wal.h"
#include "metrics/catalog.h"
#include "metrics/http_endpoint.h"
#include "server/archive_service.h"
#include "server/group_metrics.h"
#include "server/health_metrics.h"
#include "server/log_metrics.h"
#include "server/net/audit_file.h"
#include "server/net/log_lines.h"
#include "server/net/peer_links.h"
#include "server/net/reactor_watch.h"
#include "server/net/wal_thread.h"
#include "server/node/node.h"
#include "server/search_metrics.h"
#include "server/status_page.h"
#include "server/tls_service.h"

namespace kvorum::server {

class Exporter {
 public:
  // All of these must outlive the exporter.
  Exporter(const Config& config, const Node& node, const WalThread& wal_thread,
           const disk::Wal& wal, const PeerLinks& links, const ReactorWatch& watch,
           const LogLines& lines);
  // Does nothing when metrics-port is 0.
  Status Start(const TlsService& tls, const ArchiveService& archive, const AuditFile& audit);
  void Stop() { http_.Stop(); }
  // Reactor's thread, a few times a second.
  void Publish(const Diagnosis& diagnosis);

 private:
  struct PeerGauges {
    Gauge round_trip_us;
    Gauge inflight_messages;
    Gauge inflight_bytes;
    Gauge lag_entries;
    Gauge lag_ms;
    Gauge match_index;
    Gauge gets_snapshot;
    Gauge connected;
  };

  void AddConsensus();
  void AddAdmission();
  void AddExecution();
  void AddDisk();
  void AddClients();
  void AddData();
  void AddReplicas();
  void AddPeers();
  void AddPeer(NodeId peer);
  void PublishPeer(NodeId peer, PeerGauges& gauges) const;
  void AddCommands();
  void FollowPeers();
  void FollowCommands();
  void AddPages();

  const Config& config_;
  const Node& node_;
  const WalThread& wal_thread_;
  const disk::Wal& wal_;
  const PeerLinks& links_;
  const ReactorWatch& watch_;
  const LogLines& lines_;
  metrics::Catalog catalog_;
  GroupMetrics groups_{node_, catalog_};
  HealthMetrics health_{node_, catalog_};
  metrics::HttpEndpoint http_;
  StatusPage page_{node_, wal_thread_.sync_us(), http_};

  Gauge role_;  // 0 follower, 1 candidate, 2 leader
  Gauge is_leader_;
  Gauge has_leader_;
  Gauge lost_by_others_;
  Gauge term_;
  Gauge commit_index_;
  Gauge applied_index_;
  Gauge last_index_;
  Gauge snapshot_index_;
  Gauge proposals_pending_;
  Gauge uncommitted_bytes_;
  LogMetrics log_{node_.member()};
  SearchMetrics search_;
  Gauge feature_level_;
  Gauge feature_level_supported_;
  Gauge election_timeout_us_;
  Gauge snapshot_age_us_;
  Gauge clock_offset_ms_;
  Gauge store_bytes_;
  Gauge keys_;
  Gauge expiring_keys_;
  Gauge carried_pending_;
  Gauge import_stage_;
  Gauge import_trouble_;
  Gauge import_offset_;
  Gauge import_lag_;
  Gauge expiry_held_;
  std::map<NodeId, std::unique_ptr<PeerGauges>> peers_;
  std::vector<const store::CommandRow*> uncalled_;  // these have only kvorum_commands_total
  std::mutex mutex_;                                // guards not_ready_
  std::string not_ready_;                           // why; empty: the node is ready
};

}  // namespace kvorum::server
