# SPDX-License-Identifier: Apache-2.0
#
# Runbook for each alert: docs/troubleshooting.md.
groups:
  - name: kvorum
    rules:
      - alert: KvorumNodeDown
        expr: up{job="kvorum"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: >-
            The cluster keeps serving while it has a quorum. Restart the node; it catches up automatically.

      - alert: KvorumMajorityLost
        expr: sum by (job) (up{job="kvorum"}) <= count by (job) (up{job="kvorum"}) / 2
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Quorum loss: only {{ $value }} nodes are up"
          description: >-
            The cluster is unavailable, but no data is lost. Start the missing nodes with their data
            directories.

      - alert: KvorumNoLeader
        expr: max by (job) (kvorum_raft_is_leader) < 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader"
          description: >-
            Commands wait and then get CLUSTERDOWN. Check the server logs and the network between the nodes.

      - alert: KvorumGroupDown
        expr: max by (job) (kvorum_groups_down) > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "A shard has no leader or is unreachable"
          description: >-
            Its slots are unavailable. RAFT GROUPS on a node of another shard shows which one it is.

      - alert: KvorumGroupsDiffer
        expr: max by (job) (kvorum_groups_differing) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Shards have different users, functions or settings"
          description: >-
            A change did not reach every shard. RAFT GROUPS shows what differs; repeat that change.

      - alert: KvorumStateDiverged
        expr: increase(kvorum_state_divergences_total{job="kvorum"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports that the data differs between nodes"
          description: >-
            The node that differs from the majority stops itself. Test its RAM before you restart it.

      - alert: KvorumAcknowledgedWritesLost
        expr: kvorum_acknowledged_lost{job="kvorum"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has acknowledged writes that the leader lacks"
          description: >-
            A node was rolled back to an old copy of its data. Stop all nodes before more is written. See
            docs/troubleshooting.md, Acknowledged writes are lost.

      - alert: KvorumMatchLost
        expr: increase(kvorum_raft_matches_lost_total{job="kvorum"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A follower of {{ $labels.instance }} has lost acknowledged log entries"
          description: >-
            Its disk was rolled back or has lost data. Remove that node and add an empty one under a new id.

      - alert: KvorumTwoLeadersInATerm
        # Each shard has its own terms. The decimal places distinguish the shards.
        expr: >-
          count_values by (job) ("term",
          (kvorum_raft_term + kvorum_group_first_slot / 100000 or kvorum_raft_term)
          and kvorum_raft_is_leader == 1) > 1
        # Nodes are scraped one after the other, and one of them may have just stepped down.
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} leaders in term {{ $labels.term }}"
          description: >-
            This should be impossible. Stop the cluster, keep the data directories and report a bug.

      - alert: KvorumNodeSeesNoLeader
        expr: kvorum_raft_has_leader == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees no leader"
          description: "If the other nodes have a leader, this node is partitioned from them."

      - alert: KvorumLeaderSick
        expr: increase(kvorum_leadership_handed_over_total{job="kvorum",why!="priority"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} was degraded and stepped down as leader ({{ $labels.why }})"
          description: >-
            Its disk stalled or its event loop was starved of CPU. Another node is the leader now. Check that
            machine.

      - alert: KvorumLeaderChangesOften
        expr: max by (job) (increase(kvorum_raft_leader_changes_total[10m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} leader changes in ten minutes"
          description: >-
            Likely causes are slow disks, CPU overload and network problems. Check fsync latency and
            round-trip times before you raise election-timeout.

      - alert: KvorumPeerDisconnected
        expr: kvorum_peer_connected == 0 and on (job) (sum by (job) (up{job="kvorum"}) == count by (job) (up{job="kvorum"}))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach node {{ $labels.peer }}, although all nodes are up"
          description: "Check the firewall, DNS and the addresses in cluster-nodes."

      - alert: KvorumFollowerLags
        expr: kvorum_peer_lag_entries > 10000 and on (instance) kvorum_raft_is_leader == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} has a replication lag of {{ $value | humanize }} entries"
          description: >-
            Its disk, CPU or network cannot keep up with the writes. While it lags, one more failure may stall
            the cluster.

      - alert: KvorumApplyLags
        expr: kvorum_raft_commit_index - kvorum_raft_applied_index > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} has {{ $value | humanize }} committed entries that are not applied yet
          description: "The node's CPU cannot keep up with the writes."

      - alert: KvorumFsyncSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(kvorum_wal_fsync_latency_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "p99 fsync latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Every write waits for an fsync on a majority of the nodes. Check the disk."

      - alert: KvorumCommitSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(kvorum_commit_latency_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "p99 commit latency is {{ $value | humanizeDuration }}"
          description: "Check the fsync latency of all nodes and the round-trip times between them."

      - alert: KvorumWritesInDoubt
        expr: sum by (job) (increase(kvorum_indoubt_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} writes got INDOUBT"
          description: >-
            A leader failed, and the outcome of its last writes could not be determined in time. Applications
            must check whether they took effect.

      - alert: KvorumCommandsTimedOut
        expr: sum by (job) (increase(kvorum_park_timeouts_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} commands got CLUSTERDOWN"
          description: "There was no leader for longer than election-park-timeout."

      - alert: KvorumConnectionsRejected
        expr: sum by (job, instance) (increase(kvorum_connections_rejected_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is rejecting client connections"
          description: "maxclients is reached, or protected-mode is refusing remote clients."

      - alert: KvorumSnapshotsFail
        expr: increase(kvorum_snapshot_failures_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots"
          description: >-
            The Raft log grows until a snapshot succeeds. Check the free disk space and the server log.

      - alert: KvorumLogGrows
        expr: kvorum_wal_bytes > 4e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The WAL of {{ $labels.instance }} uses {{ $value | humanize1024 }}B"
          description: "The log should be compacted at snapshot-log-size. Check that snapshots succeed."

      - alert: KvorumRestartsOften
        expr: changes(process_start_time_seconds{job="kvorum"}[10m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting"
          description: "The last log line before each restart gives the reason."

      - alert: KvorumClockWrong
        expr: abs(kvorum_clock_offset_seconds) > 0.5
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Clock skew on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: >-
            TTLs follow a majority of the clocks, so one wrong clock has no effect, but a second one would.
            Check NTP.

      - alert: KvorumClocksDisagree
        expr: increase(kvorum_leases_dropped_total[10m]) > 0
        labels: {severity: info}
        annotations:
          summary: "The wall clock and the boot clock of {{ $labels.instance }} disagreed"
          description: >-
            A virtual machine was paused or a clock was stepped. Reads used a quorum instead of the lease. No
            action is needed.

      - alert: KvorumCertificateExpires
        expr: kvorum_tls_certificate_expiry_seconds < 7 * 86400 or kvorum_tls_authority_expiry_seconds < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A TLS certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: >-
            TLS clients cannot connect after that. INFO tls shows which certificate. Replace its file; no
            restart is needed.

      - alert: KvorumCertificateNotTaken
        expr: increase(kvorum_tls_reload_failures_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load its new TLS certificate files"
          description: >-
            It keeps using the old ones, but would fail to restart. The server log gives the reason.

      - alert: KvorumArchiveFails
        expr: kvorum_archive_trouble == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Archiving fails on {{ $labels.instance }}"
          description: "Writes are not affected. archive_error in INFO persistence gives the reason."

      - alert: KvorumArchiveHasGap
        expr: delta(kvorum_archive_gaps[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} has a new gap"
          description: >-
            Point-in-time recovery into the gap is impossible. The server log names the missing entries.

      - alert: KvorumExpiryHeld
        expr: kvorum_expiry_held == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Key expiry is paused on {{ $labels.instance }}"
          description: "The cluster was restored. Send RAFT RESUME-EXPIRY before clients connect."

      - alert: KvorumReplicaCannotFollow
        expr: increase(kvorum_stream_hang_ups_total[10m]) > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps disconnecting a Redis replica"
          description: "stream_last_error in INFO replication gives the reason."
