# SPDX-License-Identifier: Apache-2.0
# promtool test rules rules_test.yml
rule_files: [rules.yml]
evaluation_interval: 15s

tests:
  - name: a healthy cluster is silent
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x60'}
      - {series: 'up{job="kvorum",instance="b"}', values: '1x60'}
      - {series: 'up{job="kvorum",instance="c"}', values: '1x60'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="a"}', values: '1x60'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="b"}', values: '0x60'}
      - {series: 'kvorum_raft_has_leader{job="kvorum",instance="b"}', values: '1x60'}
      - {series: 'kvorum_raft_term{job="kvorum",instance="a"}', values: '5x60'}
      - {series: 'kvorum_raft_term{job="kvorum",instance="b"}', values: '5x60'}
      - {series: 'kvorum_indoubt_total{job="kvorum",instance="a"}', values: '3x60'}
      - {series: 'kvorum_peer_lag_entries{job="kvorum",instance="a",peer="2"}', values: '0 500 20 9000 0x60'}
      - {series: 'kvorum_raft_leader_changes_total{job="kvorum",instance="a"}', values: '1x30 2x30'}
    alert_rule_test:
      - {alertname: KvorumNodeDown, eval_time: 10m}
      - {alertname: KvorumMajorityLost, eval_time: 10m}
      - {alertname: KvorumNoLeader, eval_time: 10m}
      - {alertname: KvorumTwoLeadersInATerm, eval_time: 10m}
      - {alertname: KvorumNodeSeesNoLeader, eval_time: 10m}
      - {alertname: KvorumWritesInDoubt, eval_time: 10m}
      - {alertname: KvorumFollowerLags, eval_time: 10m}
      - {alertname: KvorumLeaderChangesOften, eval_time: 10m}

  - name: two groups in the same term, until one of them fails
    interval: 15s
    input_series:
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="a"}', values: '1x60'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="d"}', values: '1x40 0x20'}
      - {series: 'kvorum_raft_term{job="kvorum",instance="a"}', values: '5x60'}
      - {series: 'kvorum_raft_term{job="kvorum",instance="d"}', values: '5x60'}
      - {series: 'kvorum_group_first_slot{job="kvorum",instance="a"}', values: '0x60'}
      - {series: 'kvorum_group_first_slot{job="kvorum",instance="d"}', values: '8192x60'}
      - {series: 'kvorum_groups_down{job="kvorum",instance="a"}', values: '0x40 1x20'}
    alert_rule_test:
      - {alertname: KvorumTwoLeadersInATerm, eval_time: 8m}
      - {alertname: KvorumGroupDown, eval_time: 8m}
      - alertname: KvorumGroupDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: kvorum}
            exp_annotations:
              summary: "A shard has no leader or is unreachable"
              description: >-
                Its slots are unavailable. RAFT GROUPS on a node of another shard shows which one it is.

  - name: one node down, then two
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x60'}
      - {series: 'up{job="kvorum",instance="b"}', values: '1x20 0x40'}
      - {series: 'up{job="kvorum",instance="c"}', values: '1x40 0x20'}
      - {series: 'kvorum_peer_connected{job="kvorum",instance="a",peer="2"}', values: '1x20 0x40'}
    alert_rule_test:
      - alertname: KvorumNodeDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum, instance: b}
            exp_annotations:
              summary: "b is down"
              description: >-
                The cluster keeps serving while it has a quorum. Restart the node; it catches up
                automatically.
      - {alertname: KvorumMajorityLost, eval_time: 8m}
      # A dead node has no links: do not report that a second time.
      - {alertname: KvorumPeerDisconnected, eval_time: 8m}
      - alertname: KvorumMajorityLost
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: kvorum}
            exp_annotations:
              summary: "Quorum loss: only 1 nodes are up"
              description: >-
                The cluster is unavailable, but no data is lost. Start the missing nodes with their data
                directories.

  - name: a follower has lost what it had
    interval: 15s
    input_series:
      - {series: 'kvorum_raft_matches_lost_total{job="kvorum",instance="a"}', values: '0x20 1x40'}
    alert_rule_test:
      - {alertname: KvorumMatchLost, eval_time: 4m}
      - alertname: KvorumMatchLost
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: kvorum, instance: a}
            exp_annotations:
              summary: "A follower of a has lost acknowledged log entries"
              description: >-
                Its disk was rolled back or has lost data. Remove that node and add an empty one under a new
                id.

  - name: nobody leads
    interval: 15s
    input_series:
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="a"}', values: '1x20 0x40'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="b"}', values: '0x60'}
    alert_rule_test:
      - {alertname: KvorumNoLeader, eval_time: 5m}
      - alertname: KvorumNoLeader
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: kvorum}
            exp_annotations:
              summary: "The cluster has no leader"
              description: >-
                Commands wait and then get CLUSTERDOWN. Check the server logs and the network between the
                nodes.

  - name: two leaders are only wrong in one term
    interval: 15s
    input_series:
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="a"}', values: '1x60'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="b"}', values: '1x60'}
      - {series: 'kvorum_raft_term{job="kvorum",instance="a"}', values: '5x60'}
      - {series: 'kvorum_raft_term{job="kvorum",instance="b"}', values: '6x30 5x30'}
    alert_rule_test:
      - {alertname: KvorumTwoLeadersInATerm, eval_time: 5m}
      - alertname: KvorumTwoLeadersInATerm
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: kvorum, term: "5"}
            exp_annotations:
              summary: "2 leaders in term 5"
              description: >-
                This should be impossible. Stop the cluster, keep the data directories and report a bug.

  - name: writes in doubt and a lagging follower
    interval: 15s
    input_series:
      - {series: 'kvorum_indoubt_total{job="kvorum",instance="a"}', values: '0x20 4x40'}
      - {series: 'kvorum_peer_lag_entries{job="kvorum",instance="a",peer="2"}', values: '20000x60'}
      - {series: 'kvorum_peer_lag_entries{job="kvorum",instance="b",peer="3"}', values: '20000x60'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="a"}', values: '1x60'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="b"}', values: '0x60'}
    alert_rule_test:
      - alertname: KvorumWritesInDoubt
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum}
            exp_annotations:
              summary: "4 writes got INDOUBT"
              description: >-
                A leader failed, and the outcome of its last writes could not be determined in time.
                Applications must check whether they took effect.
      - {alertname: KvorumWritesInDoubt, eval_time: 14m}
      - alertname: KvorumFollowerLags
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum, instance: a, peer: "2"}
            exp_annotations:
              summary: "Node 2 has a replication lag of 20k entries"
              description: >-
                Its disk, CPU or network cannot keep up with the writes. While it lags, one more failure may
                stall the cluster.

  - name: leaders come and go
    interval: 15s
    input_series:
      - {series: 'kvorum_raft_leader_changes_total{job="kvorum",instance="a"}', values: '0+1x60'}
    alert_rule_test:
      - alertname: KvorumLeaderChangesOften
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum}
            exp_annotations:
              summary: "40 leader changes in ten minutes"
              description: >-
                Likely causes are slow disks, CPU overload and network problems. Check fsync latency and
                round-trip times before you raise election-timeout.

  - name: one wrong clock
    interval: 15s
    input_series:
      - {series: 'kvorum_clock_offset_seconds{job="kvorum",instance="a"}', values: '0.002x60'}
      - {series: 'kvorum_clock_offset_seconds{job="kvorum",instance="b"}', values: '0x20 -90x40'}
    alert_rule_test:
      - {alertname: KvorumClockWrong, eval_time: 4m}
      - alertname: KvorumClockWrong
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum, instance: b}
            exp_annotations:
              summary: "Clock skew on b is 1m 30s"
              description: >-
                TTLs follow a majority of the clocks, so one wrong clock has no effect, but a second one
                would. Check NTP.

  - name: a certificate runs out
    interval: 1m
    input_series:
      - {series: 'kvorum_tls_certificate_expiry_seconds{job="kvorum",instance="a"}', values: '605040-60x10'}
    alert_rule_test:
      - {alertname: KvorumCertificateExpires, eval_time: 3m}
      - alertname: KvorumCertificateExpires
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum, instance: a}
            exp_annotations:
              summary: "A TLS certificate on a expires in 6d 23h 59m 0s"
              description: >-
                TLS clients cannot connect after that. INFO tls shows which certificate. Replace its file; no
                restart is needed.

  - name: a node has trouble with its archive
    interval: 1m
    input_series:
      - {series: 'kvorum_archive_trouble{job="kvorum",instance="a"}', values: '0x4 1x30'}
    alert_rule_test:
      - {alertname: KvorumArchiveFails, eval_time: 4m}
      - alertname: KvorumArchiveFails
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum, instance: a}
            exp_annotations:
              summary: "Archiving fails on a"
              description: "Writes are not affected. archive_error in INFO persistence gives the reason."

  - name: the archive of a node has a new gap
    interval: 1m
    input_series:
      - {series: 'kvorum_archive_gaps{job="kvorum",instance="a"}', values: '0x4 1x30'}
    alert_rule_test:
      - {alertname: KvorumArchiveHasGap, eval_time: 4m}
      - alertname: KvorumArchiveHasGap
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum, instance: a}
            exp_annotations:
              summary: "The archive of a has a new gap"
              description: >-
                Point-in-time recovery into the gap is impossible. The server log names the missing entries.

  - name: no key expires at a node
    interval: 1m
    input_series:
      - {series: 'kvorum_expiry_held{job="kvorum",instance="a"}', values: '0x4 1x30'}
    alert_rule_test:
      - {alertname: KvorumExpiryHeld, eval_time: 4m}
      - alertname: KvorumExpiryHeld
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum, instance: a}
            exp_annotations:
              summary: "Key expiry is paused on a"
              description: "The cluster was restored. Send RAFT RESUME-EXPIRY before clients connect."

  - name: a node hangs up on a replica again and again
    interval: 1m
    input_series:
      - {series: 'kvorum_stream_hang_ups_total{job="kvorum",instance="a"}', values: '0x4 0+60x30'}
    alert_rule_test:
      - {alertname: KvorumReplicaCannotFollow, eval_time: 4m}
      - alertname: KvorumReplicaCannotFollow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum, instance: a}
            exp_annotations:
              summary: "a keeps disconnecting a Redis replica"
              description: "stream_last_error in INFO replication gives the reason."
