# SPDX-License-Identifier: Apache-2.0
#
# Each cluster needs its own job. The rules that read `up` expect the job name kvorum.
# The rules work with scrape intervals of up to one minute.
# runbook_url is relative to the source tree: put the address of your copy of the manual before it.
#
# "unless ... kvorum_gauges_age_seconds > 5" leaves out hung nodes, whose gauges are stale.
groups:
  - name: kvorum
    rules:
      # A node that missed a split or migration still reports the old shards. The newest map is right.
      - record: shard:kvorum_superseded
        expr: >-
          group by (job, shard) (kvorum_shard_up) unless on (job, shard)
          (kvorum_shard_up and on (job, instance) topk by (job) (1,
          kvorum_shard_map_version and on (job, instance) kvorum_shard_up))

      - alert: KvorumNodeDown
        # A dead node has no series, so its shard comes from its last ones. If service discovery has
        # dropped the node, only the other members miss it.
        expr: >-
          (up{job="kvorum"} == 0) * on (job, instance) group_left (shard, node_id)
          topk by (job, instance) (1, count_over_time(kvorum_node_info[1d]) and on (job, shard) kvorum_shard_up)
          or on (job, instance) up{job="kvorum"} == 0
          or label_replace(max by (job, shard, peer) (kvorum_peer_connected
          * on (job, instance) group_left (shard) kvorum_node_info) == 0, "node_id", "$1", "peer", "(.*)")
          unless on (job, node_id) (last_over_time(kvorum_node_info[1d]) and on (job, instance) up)
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#node-alerts
          summary: '{{ or $labels.instance (print "Node " $labels.node_id) }} is down'
          description: >-
            Its shard keeps serving while it has a quorum. Restart the node; it catches up automatically.

      - alert: KvorumNodeHung
        expr: kvorum_gauges_age_seconds > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#node-alerts
          summary: "{{ $labels.instance }} has served nobody for {{ $value | humanizeDuration }}"
          description: "Its main thread hangs or runs a long command. Its other gauges are stale."

      - alert: KvorumNoNodes
        expr: absent(up{job="kvorum"} == 1 unless on (job, instance) kvorum_gauges_age_seconds > 5)
        for: 30s
        labels: {severity: critical, job: kvorum}
        annotations:
          runbook_url: docs/troubleshooting.md#availability-alerts
          summary: "No Kvorum node is running"
          description: "All nodes are down or hung, or Prometheus does not find them."

      - alert: KvorumMajorityLost
        expr: >-
          max by (job, shard) (kvorum_shard_voters_up unless on (job, instance) kvorum_gauges_age_seconds > 5)
          <= max by (job, shard) (kvorum_shard_voters) / 2 unless shard:kvorum_superseded
          or max by (job) (up{job="kvorum"}) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#availability-alerts
          summary: 'Quorum loss in shard {{ or $labels.shard "0-16383" }}: {{ $value }} voters are up'
          description: >-
            These slots are unavailable, but no data is lost. Start the missing nodes with their data
            directories.

      - alert: KvorumNoLeader
        expr: >-
          max by (job, shard) (kvorum_raft_has_leader
          * on (job, instance) group_left (shard) kvorum_node_info{membership=~"voter|joining|leaving"}
          unless on (job, instance) kvorum_gauges_age_seconds > 5) == 0 unless shard:kvorum_superseded
        for: 15s
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#availability-alerts
          summary: "Shard {{ $labels.shard }} has no leader"
          description: >-
            Commands wait and then get CLUSTERDOWN. Check the server logs and the network between the nodes.

      - alert: KvorumGroupDown
        expr: >-
          max by (job, shard) (kvorum_shard_up unless on (job, instance) kvorum_gauges_age_seconds > 5) == 0
          and on (job) max by (job) (kvorum_groups) > 1 unless shard:kvorum_superseded
        for: 15s
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#availability-alerts
          summary: "Shard {{ $labels.shard }} has no leader or is down"
          description: "Its slots are unavailable. The other shards keep serving."

      - alert: KvorumSlotsUnowned
        expr: max by (job) (kvorum_problem{problem="slots_unowned"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#availability-alerts
          summary: "Some slots have no owner"
          description: "Their keys are unavailable. kvorum-tool status names the slots."

      - alert: KvorumShardUnreachable
        expr: kvorum_shard_up == 0 and on (job, instance) kvorum_ready == 1 and on (job, shard) kvorum_shard_up == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#node-alerts
          summary: "{{ $labels.instance }} cannot reach shard {{ $labels.shard }}, although other nodes can"
          description: "Its proxy port cannot serve those slots. Check the firewall and DNS."

      - alert: KvorumRequestsFail
        # irate serves slow scrapes. A longer window for rate would page after every failover.
        expr: >-
          sum by (job, shard) ((rate(kvorum_errors_total{code=~"CLUSTERDOWN|INDOUBT|LOADING|MISCONF|OOM"}[1m])
          or irate(kvorum_errors_total{code=~"CLUSTERDOWN|INDOUBT|LOADING|MISCONF|OOM"}[150s]))
          * on (job, instance) group_left (shard) kvorum_node_info)
          / sum by (job, shard) ((rate(kvorum_replies_total[1m]) or irate(kvorum_replies_total[150s]))
          * on (job, instance) group_left (shard) kvorum_node_info) > 0.01
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#availability-alerts
          summary: "{{ $value | humanizePercentage }} of the requests to nodes of shard {{ $labels.shard }} fail"
          description: "kvorum_errors_total shows the errors. Mistakes of clients, such as WRONGTYPE, do not count."

      - alert: KvorumOutOfMemory
        expr: >-
          max by (job, shard) (kvorum_problem{problem="out_of_memory"}
          * on (job, instance) group_left (shard) kvorum_node_info) == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "Shard {{ $labels.shard }} is out of memory, and refuses writes"
          description: >-
            Delete keys, raise maxmemory, or choose a maxmemory-policy that evicts. If a node is short of
            memory, kvorum-tool status names it.

      - alert: KvorumMemoryNearLimit
        # A cache that evicts is meant to be full.
        expr: >-
          max by (job, shard) (
          ((kvorum_store_bytes / (kvorum_maxmemory_bytes > 0) and kvorum_eviction_enabled == 0)
          or kvorum_store_allocated_bytes / (kvorum_maxmemory_hard_bytes > 0))
          * on (job, instance) group_left (shard) kvorum_node_info) > 0.85
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "Shard {{ $labels.shard }} uses {{ $value | humanizePercentage }} of its memory limit"
          description: "At the limit, writes get OOM."

      - alert: KvorumProcessNearMemoryLimit
        # From 84 % on, a cache holds less than maxmemory. From 90 % on, writes are refused.
        expr: process_resident_memory_bytes / (kvorum_memory_limit_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory of its machine or container"
          description: "Give it more memory, or lower maxmemory."

      - alert: KvorumSearchIndexWithoutMemory
        expr: kvorum_search_indexes_without_memory > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "{{ $labels.instance }} has dropped a search index for lack of memory"
          description: >-
            A follower forwards the queries of that index, and a leader answers them with OOM. Give the node
            more memory, lower maxmemory, or drop the index.

      - alert: KvorumDiskFull
        expr: kvorum_problem{problem="disk_full"} * on (job, instance) group_left (shard) kvorum_node_info == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "The disk of {{ $labels.instance }} in shard {{ $labels.shard }} is full"
          description: "Writes get MISCONF while this node leads, or a majority needs it. Free some space."

      - alert: KvorumDiskNearLimit
        # The forecast needs an hour of history. The WAL may grow until twice the reserve is free, and
        # gives its room back.
        expr: >-
          (kvorum_disk_free_bytes < 1.5 * kvorum_disk_reserved_bytes
          or kvorum_disk_free_bytes and kvorum_disk_free_bytes offset 1h
          and predict_linear((kvorum_disk_free_bytes + kvorum_wal_bytes)[1h:1m], 4 * 3600)
          < kvorum_disk_reserved_bytes)
          * on (job, instance) group_left (shard) kvorum_node_info
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "{{ $labels.instance }} in shard {{ $labels.shard }} has {{ $value | humanize1024 }}B of free disk"
          description: "That is close to the space that the node reserves, or will be within four hours."

      - alert: KvorumClientsNearLimit
        expr: kvorum_connected_clients / kvorum_maxclients > 0.85
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of maxclients"
          description: "At the limit, new connections are refused."

      - alert: KvorumScriptHalfDone
        expr: increase(kvorum_scripts_half_done_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "A limit has stopped a script on {{ $labels.instance }} after it had written"
          description: "Its writes stay, so its keys may be inconsistent. The log of this node names the script."

      - alert: KvorumCaptureLoses
        expr: increase(kvorum_capture_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "A capture rule on {{ $labels.instance }} has lost events"
          description: "A consumer group is too slow for MAXBYTES, or an event could not be appended. XCAPTURES shows the rule."

      - alert: KvorumAuditLoses
        expr: increase(kvorum_audit_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "The audit log of {{ $labels.instance }} has lost lines"
          description: "Its disk is full or has failed, or its output is blocked. The node serves clients without recording them."

      - alert: KvorumClientsEvicted
        expr: increase(kvorum_evicted_clients_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "{{ $labels.instance }} disconnects clients to save memory"
          description: "The buffers of all clients exceed maxmemory-clients."

      - alert: KvorumNodeCatchingUp
        expr: kvorum_problem{problem="catching_up"} * on (job, instance) group_left (shard) kvorum_node_info == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#node-alerts
          summary: "{{ $labels.instance }} has not caught up with shard {{ $labels.shard }}"
          description: "It is receiving a snapshot or old log entries. Do not stop another node of this shard."

      - alert: KvorumMixedVersions
        expr: count by (job) (count by (job, version) (kvorum_build_info)) > 1
        for: 1d
        labels: {severity: info}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "The nodes have run {{ $value }} different versions for a day"
          description: "Finish the upgrade, or roll it back."

      - alert: KvorumGroupsDiffer
        expr: max by (job) (kvorum_groups_differing) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "Shards have different users, functions or settings"
          description: >-
            A value was set in only one shard. RAFT SHARDS shows what differs; set it through a proxy port.

      - alert: KvorumSlotMigrationStuck
        # A job may wait for any time behind one that makes progress.
        expr: >-
          max by (job, shard) ((kvorum_slot_migration_waiting == 1 and kvorum_raft_is_leader == 1)
          * on (job, instance) group_left (shard) kvorum_node_info)
          unless on (job) rate(kvorum_slot_migration_sent_bytes_total[150s]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "A slot migration of shard {{ $labels.shard }} waits for the other shard"
          description: "kvorum-tool status gives the reason. The job goes on by itself."

      - alert: KvorumSlotMigrationFailed
        expr: >-
          max by (job, shard) ((kvorum_slot_migration_failed == 1 and kvorum_raft_is_leader == 1)
          * on (job, instance) group_left (shard) kvorum_node_info)
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "A slot migration of shard {{ $labels.shard }} has failed"
          description: "The shard still serves those slots. kvorum-tool status gives the reason."

      - alert: KvorumTwoClusters
        expr: max by (job) (kvorum_problem{problem="two_clusters"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#data-safety-alerts
          summary: "Nodes of {{ $labels.job }} have the data of different clusters"
          description: "At most one cluster serves. The other may have acknowledged writes."

      - alert: KvorumStateDiverged
        expr: increase(kvorum_state_divergences_total{job="kvorum"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#data-safety-alerts
          summary: "{{ $labels.instance }} reports that the data differs between nodes"
          description: >-
            The node that differs from the majority stops itself. Test its RAM before you restart it.

      - alert: KvorumAcknowledgedWritesLost
        expr: kvorum_acknowledged_lost{job="kvorum"} > 0
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#data-safety-alerts
          summary: "{{ $labels.instance }} has acknowledged writes that the leader lacks"
          description: >-
            A node was rolled back to an old copy of its data. Stop all nodes before more is written. See
            docs/troubleshooting.md, Acknowledged writes are lost.

      - alert: KvorumMatchLost
        expr: increase(kvorum_raft_matches_lost_total{job="kvorum"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#data-safety-alerts
          summary: "A follower of {{ $labels.instance }} has lost acknowledged log entries"
          description: >-
            Its disk was rolled back or has lost data. Remove that node and add an empty one under a new id.

      - alert: KvorumTwoLeadersInATerm
        # Each shard has its own terms. The decimal places distinguish the shards.
        expr: >-
          count_values by (job) ("term",
          (kvorum_raft_term + kvorum_group_first_slot / 100000 or kvorum_raft_term)
          and kvorum_raft_is_leader == 1 unless kvorum_gauges_age_seconds > 5) > 1
        # Nodes are scraped one after the other, and one of them may have just stepped down.
        for: 30s
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#data-safety-alerts
          summary: "{{ $value }} leaders in term {{ $labels.term }}"
          description: >-
            This should be impossible. Stop the cluster, keep the data directories and report a bug.

      - alert: KvorumNodeSeesNoLeader
        expr: kvorum_raft_has_leader == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#node-alerts
          summary: "{{ $labels.instance }} sees no leader"
          description: "If the other nodes have a leader, this node is partitioned from them."

      - alert: KvorumLeaderSick
        expr: increase(kvorum_leadership_handed_over_total{job="kvorum",why!="priority"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#performance-alerts
          summary: "{{ $labels.instance }} was degraded and stepped down as leader ({{ $labels.why }})"
          description: >-
            Its disk stalled (disk) or was full (full), its event loop was starved of CPU (loop), or its network
            link was too slow (link). Another node is the leader now. Check that machine.

      - alert: KvorumLeaderChangesOften
        expr: max by (job) (increase(kvorum_raft_leader_changes_total[10m])) > 4
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#performance-alerts
          summary: "{{ $value | humanize }} leader changes in ten minutes"
          description: >-
            Likely causes are slow disks, CPU overload and network problems. Check fsync latency and
            round-trip times before you raise election-timeout.

      - alert: KvorumPeerDisconnected
        expr: >-
          kvorum_peer_connected == 0
          and on (job, peer) label_replace(kvorum_node_info, "peer", "$1", "node_id", "(.*)")
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#node-alerts
          summary: "{{ $labels.instance }} cannot reach node {{ $labels.peer }}, although that node is up"
          description: "Check the firewall, DNS and the addresses in cluster-nodes."

      - alert: KvorumFollowerLags
        expr: >-
          (kvorum_peer_lag_entries > 10000 or kvorum_peer_lag_entries and kvorum_peer_lag_seconds > 30)
          and kvorum_peer_connected == 1 unless on (job, instance) kvorum_gauges_age_seconds > 5
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#performance-alerts
          summary: "Node {{ $labels.peer }} has a replication lag of {{ $value | humanize }} entries"
          description: >-
            Its disk, CPU or network cannot keep up with the writes. While it lags, one more failure may stall
            its shard.

      - alert: KvorumNodeSlow
        expr: >-
          (kvorum_lag_seconds{cause="disk"} > 1 or
          (kvorum_lag_seconds > 1 unless on (job, instance) kvorum_problem{problem="catching_up"} == 1))
          unless on (job, instance)
          (kvorum_problem{problem=~"no_leader|retired"} == 1 or kvorum_gauges_age_seconds > 5)
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#performance-alerts
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind its shard: slow {{ $labels.cause }}"
          description: "It forwards reads, and is not ready from 5 s on. One more failure may stall its shard."

      - alert: KvorumApplyLags
        expr: kvorum_raft_commit_index - kvorum_raft_applied_index > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#performance-alerts
          summary: >-
            {{ $labels.instance }} has {{ $value | humanize }} committed entries that are not applied yet
          description: "The node's CPU cannot keep up with the writes."

      - alert: KvorumFsyncSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(kvorum_wal_fsync_latency_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#performance-alerts
          summary: "p99 fsync latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Every write waits for an fsync on a majority of the nodes. Check the disk."

      - alert: KvorumCommitSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(kvorum_commit_latency_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#performance-alerts
          summary: "p99 commit latency is {{ $value | humanizeDuration }}"
          description: "Check the fsync latency of all nodes and the round-trip times between them."

      - alert: KvorumWritesInDoubt
        expr: sum by (job) (increase(kvorum_indoubt_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#availability-alerts
          summary: "{{ $value | humanize }} writes got INDOUBT"
          description: >-
            A leader failed, and the outcome of its last writes could not be determined in time. Applications
            must check whether they took effect.

      - alert: KvorumCommandsTimedOut
        expr: sum by (job) (increase(kvorum_park_timeouts_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#availability-alerts
          summary: "{{ $value | humanize }} commands got CLUSTERDOWN"
          description: "There was no leader for longer than election-park-timeout."

      - alert: KvorumConnectionsRejected
        expr: sum by (job, instance) (increase(kvorum_connections_rejected_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "{{ $labels.instance }} is rejecting client connections"
          description: "maxclients is reached, or protected-mode is refusing remote clients."

      - alert: KvorumSnapshotsFail
        expr: increase(kvorum_snapshot_failures_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "{{ $labels.instance }} cannot write snapshots"
          description: >-
            The Raft log grows until a snapshot succeeds. Check the free disk space and the server log.

      - alert: KvorumLogGrows
        expr: kvorum_raft_log_since_snapshot_bytes > 3 * kvorum_raft_log_limit_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "The WAL of {{ $labels.instance }} uses {{ $value | humanize1024 }}B"
          description: "A snapshot is long overdue. Check that snapshots succeed."

      - alert: KvorumLogUnreadable
        expr: increase(kvorum_raft_log_read_errors_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#capacity-alerts
          summary: "{{ $labels.instance }} could not read a part of its WAL"
          description: "A snapshot replaces that part, so nothing is lost. Check the disk."

      - alert: KvorumRestartsOften
        expr: changes(process_start_time_seconds{job="kvorum"}[10m]) > 2
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#node-alerts
          summary: "{{ $labels.instance }} keeps restarting"
          description: "The last log line before each restart gives the reason."

      - alert: KvorumClockWrong
        expr: abs(kvorum_clock_offset_seconds) > 0.5
        for: 30s
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "Clock skew on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: >-
            TTLs follow a majority of the clocks, so one wrong clock has no effect, but a second one would.
            Check NTP.

      - alert: KvorumClocksDisagree
        expr: increase(kvorum_leases_dropped_total[10m]) > 0
        labels: {severity: info}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "The wall clock and the boot clock of {{ $labels.instance }} disagreed"
          description: >-
            A virtual machine was paused or a clock was stepped. No action is needed.

      - alert: KvorumCertificateExpired
        expr: max without (problem) (kvorum_problem{problem="certificate_expired"}) == 1
        labels: {severity: critical}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "The TLS certificate of {{ $labels.instance }} has expired"
          description: "New connections to this node fail. Replace the file, and do not restart the node before that."

      - alert: KvorumCertificateExpires
        expr: max without (problem) (kvorum_problem{problem="certificate_expires"}) == 1
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "A TLS certificate on {{ $labels.instance }} is due for renewal"
          description: >-
            TLS clients cannot connect once it expires. The server log names the file and the date. No
            restart is needed.

      - alert: KvorumCertificateNotTaken
        expr: increase(kvorum_tls_reload_failures_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "{{ $labels.instance }} cannot load its new TLS certificate files"
          description: >-
            It keeps using the old ones, but would fail to restart. The server log gives the reason.

      - alert: KvorumBackupOld
        # Any node of the shard may send a backup, and may be replaced afterwards.
        expr: >-
          time() - max by (job, shard) ((max_over_time(kvorum_backup_last_timestamp_seconds[7d]) != 0)
          * on (job, instance) group_left (shard) topk by (job, instance) (1, kvorum_node_info)) > 26 * 3600
          unless on (job, shard) kvorum_node_info{shard=~"empty-.*"}
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "The last backup of shard {{ $labels.shard }} is {{ $value | humanizeDuration }} old"
          description: "Check the job that runs kvorum-tool backup."

      - alert: KvorumBackupMissing
        # The range is outside the join, because a new shard's nodes may have backed up the old one.
        expr: >-
          max_over_time(max by (job, shard) (kvorum_backup_last_timestamp_seconds
          * on (job, instance) group_left (shard) topk by (job, instance) (1, kvorum_node_info))[26h:1h]) == 0
          and on (job, shard) kvorum_node_info{shard!~"empty-.*"}
          and on (job) kvorum_backup_last_timestamp_seconds != 0
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "Shard {{ $labels.shard }} has no backup"
          description: "Other shards have one. Run kvorum-tool backup with --all-shards."

      - alert: KvorumNoSpareVoter
        # KvorumNodeDown covers voters that have failed.
        expr: max by (job, shard) (kvorum_shard_voters) < 3 and on (job) kvorum_shard_voters > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "Shard {{ $labels.shard }} has only {{ $value }} voters"
          description: "It tolerates no failure. Run kvorum-tool member add."

      - alert: KvorumUpgradeHeld
        expr: >-
          min by (job, shard) ((kvorum_feature_level_supported - kvorum_feature_level)
          * on (job, instance) group_left (shard) topk by (job, instance) (1, kvorum_node_info)) > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "The upgrade of shard {{ $labels.shard }} is not finalized"
          description: "New features stay off until kvorum-tool upgrade finalize."

      - alert: KvorumArchiveFails
        expr: kvorum_archive_trouble == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "Archiving fails on {{ $labels.instance }}"
          description: "Writes are not affected. archive_error in INFO persistence gives the reason."

      - alert: KvorumArchiveHasGap
        expr: delta(kvorum_archive_gaps[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "The archive of {{ $labels.instance }} has a new gap"
          description: >-
            Point-in-time recovery into the gap is impossible. The server log names the missing entries.

      - alert: KvorumImportFails
        expr: kvorum_import_trouble == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "The migration from Redis has stopped on {{ $labels.instance }}"
          description: "It has failed, or has lost its connection. import_error in INFO gives the reason."

      - alert: KvorumExpiryHeld
        expr: kvorum_expiry_held == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "Key expiry is paused on {{ $labels.instance }}"
          description: "The cluster was restored. Send RAFT RESUME-EXPIRY before clients connect."

      - alert: KvorumReplicaCannotFollow
        expr: increase(kvorum_stream_hang_ups_total[10m]) > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/troubleshooting.md#maintenance-alerts
          summary: "{{ $labels.instance }} keeps disconnecting a Redis replica"
          description: "stream_last_error in INFO replication gives the reason."
