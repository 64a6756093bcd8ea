# SPDX-License-Identifier: Apache-2.0
#
# The meaning of each alert, and what to do: docs/troubleshooting.md.
groups:
  - name: kvorum
    rules:
      - alert: KvorumNodeDown
        expr: up{job="kvorum"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "The cluster serves as long as a majority runs. Start the node again; it catches up by itself."

      - alert: KvorumMajorityLost
        expr: sum by (job) (up{job="kvorum"}) <= count by (job) (up{job="kvorum"}) / 2
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Only {{ $value }} nodes answer: no majority"
          description: "Nothing is acknowledged and nothing is lost. Start the missing nodes with their data directories."

      - alert: KvorumNoLeader
        expr: max by (job) (kvorum_raft_is_leader) < 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "No node leads"
          description: "Commands wait and are then answered CLUSTERDOWN. Look at the nodes' logs and at the network between them."

      - alert: KvorumGroupDown
        expr: max by (job) (kvorum_groups_down) > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "A group has no leader, or is not reached"
          description: "Its slots are not served. RAFT GROUPS on a node of another group says which one it is."

      - alert: KvorumGroupsDiffer
        expr: max by (job) (kvorum_groups_differing) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The groups have different users, functions or settings"
          description: "A change has missed a group. RAFT GROUPS says what differs; send that change again."

      - alert: KvorumStateDiverged
        expr: increase(kvorum_state_divergences_total{job="kvorum"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Replicas differ, says {{ $labels.instance }}"
          description: "The node that differs from a majority stops by itself: test its memory before starting it again."

      - alert: KvorumAcknowledgedWritesLost
        expr: kvorum_acknowledged_lost{job="kvorum"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has acknowledged writes that its leader lacks"
          description: "Some node runs on an old copy of its data. Stop all nodes before more is written: docs/troubleshooting.md, Acknowledged writes are lost."

      - alert: KvorumMatchLost
        expr: increase(kvorum_raft_matches_lost_total{job="kvorum"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} leads, and a follower has lost what it had acknowledged"
          description: "Its disk was put back to an old image, or has lost its tail. Remove that node and start it empty under a new id."

      - alert: KvorumTwoLeadersInATerm
        # Each group counts its own terms. The digits behind the point tell the groups apart.
        expr: >-
          count_values by (job) ("term",
          (kvorum_raft_term + kvorum_group_first_slot / 100000 or kvorum_raft_term)
          and kvorum_raft_is_leader == 1) > 1
        # Nodes are scraped one after the other, and one of them may have just stepped down.
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} leaders in term {{ $labels.term }}"
          description: "This must not be possible. Stop the cluster, keep the data directories, report it."

      - alert: KvorumNodeSeesNoLeader
        expr: kvorum_raft_has_leader == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows no leader"
          description: "If others do, it is cut off from them."

      - alert: KvorumLeaderSick
        expr: increase(kvorum_leadership_handed_over_total{job="kvorum",why!="priority"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gave its leadership up ({{ $labels.why }})"
          description: "Its disk stalls, or its turns begin late. Another node leads now; look at that machine."

      - alert: KvorumLeaderChangesOften
        expr: max by (job) (increase(kvorum_raft_leader_changes_total[10m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} leader changes in ten minutes"
          description: "Slow disks, a busy machine or a bad network. Compare fsync latency and round trips; a larger election-timeout hides it."

      - alert: KvorumPeerDisconnected
        expr: kvorum_peer_connected == 0 and on (job) (sum by (job) (up{job="kvorum"}) == count by (job) (up{job="kvorum"}))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no link to node {{ $labels.peer }}, though all nodes run"
          description: "Look at the network and at cluster-nodes; an outdated host name or a firewall."

      - alert: KvorumFollowerLags
        expr: kvorum_peer_lag_entries > 10000 and on (instance) kvorum_raft_is_leader == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} is {{ $value | humanize }} entries behind"
          description: "Its disk, its processor or its network is slower than the writes. While it lags, one more failure may stop the cluster."

      - alert: KvorumApplyLags
        expr: kvorum_raft_commit_index - kvorum_raft_applied_index > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} applies {{ $value | humanize }} entries late"
          description: "The node's processor does not keep up."

      - alert: KvorumFsyncSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(kvorum_wal_fsync_latency_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred syncs takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: "Every write waits for the disks of a majority. Look at the device."

      - alert: KvorumCommitSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(kvorum_commit_latency_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred writes takes {{ $value | humanizeDuration }} to commit"
          description: "Compare fsync latency of all nodes and round trips between them."

      - alert: KvorumWritesInDoubt
        expr: sum by (job) (increase(kvorum_indoubt_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} writes were answered INDOUBT"
          description: "A leader fell and what became of its last writes could not be learned in time. Clients must check for themselves."

      - alert: KvorumCommandsTimedOut
        expr: sum by (job) (increase(kvorum_park_timeouts_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} commands were answered CLUSTERDOWN"
          description: "They waited for a leader and none came in time."

      - alert: KvorumConnectionsRejected
        expr: sum by (job, instance) (increase(kvorum_connections_rejected_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses clients"
          description: "maxclients is reached, or protected-mode keeps strangers out."

      - alert: KvorumSnapshotsFail
        expr: increase(kvorum_snapshot_failures_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots"
          description: "The log grows until one succeeds. Look at free space and at the node's log."

      - alert: KvorumLogGrows
        expr: kvorum_wal_bytes > 4e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The log of {{ $labels.instance }} takes {{ $value | humanize1024 }}B"
          description: "It should be cut at snapshot-log-size; are snapshots written?"

      - alert: KvorumRestartsOften
        expr: changes(process_start_time_seconds{job="kvorum"}[10m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} restarts again and again"
          description: "Its last words are in its log."

      - alert: KvorumClockWrong
        expr: abs(kvorum_clock_offset_seconds) > 0.5
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          description: "Keys expire by the clocks of a majority, so one wrong clock does no harm. A second one would move deadlines. Look at its NTP service."

      - alert: KvorumClocksDisagree
        expr: increase(kvorum_leases_dropped_total[10m]) > 0
        labels: {severity: info}
        annotations:
          summary: "Wall and boot clock of {{ $labels.instance }} disagreed"
          description: "A paused virtual machine or a stepped clock. Reads went to the majority instead of the lease; nothing is wrong."

      - alert: KvorumCertificateExpires
        expr: kvorum_tls_certificate_expiry_seconds < 7 * 86400 or kvorum_tls_authority_expiry_seconds < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Then clients with TLS cannot connect. INFO tls says which one. Replace its file; no restart is needed."

      - alert: KvorumCertificateNotTaken
        expr: increase(kvorum_tls_reload_failures_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its new certificate files"
          description: "It serves with the old ones, but would not start again. Its log has the reason."

      - alert: KvorumArchiveFails
        expr: kvorum_archive_trouble == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has trouble with its archive"
          description: "Writes go on. archive_error in INFO persistence says why."

      - alert: KvorumArchiveHasGap
        expr: delta(kvorum_archive_gaps[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} has a new gap"
          description: "Moments in it cannot be restored. The node's log names the entries."

      - alert: KvorumExpiryHeld
        expr: kvorum_expiry_held == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No key expires at {{ $labels.instance }}"
          description: "The cluster was restored. Send RAFT RESUME-EXPIRY before clients come."

      - alert: KvorumReplicaCannotFollow
        expr: increase(kvorum_stream_hang_ups_total[10m]) > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} hangs up on a replica again and again"
          description: "stream_last_error in INFO replication says why."
