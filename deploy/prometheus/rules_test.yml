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
              summary: "A group has no leader, or is not reached"
              description: "Its slots are not served. RAFT GROUPS on a node of another group says which one it is."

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
              summary: "b does not answer"
              description: "The cluster serves as long as a majority runs. Start the node again; it catches up by itself."
      - {alertname: KvorumMajorityLost, eval_time: 8m}
      # A dead node has no links: do not report that a second time.
      - {alertname: KvorumPeerDisconnected, eval_time: 8m}
      - alertname: KvorumMajorityLost
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: kvorum}
            exp_annotations:
              summary: "Only 1 nodes answer: no majority"
              description: "Nothing is acknowledged and nothing is lost. Start the missing nodes with their data directories."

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
              summary: "a leads, and a follower has lost what it had acknowledged"
              description: "Its disk was put back to an old image, or has lost its tail. Remove that node and start it empty under a new id."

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
              summary: "No node leads"
              description: "Commands wait and are then answered CLUSTERDOWN. Look at the nodes' logs and at the network between them."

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
              description: "This must not be possible. Stop the cluster, keep the data directories, report it."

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
              summary: "4 writes were answered INDOUBT"
              description: "A leader fell and what became of its last writes could not be learned in time. Clients must check for themselves."
      - {alertname: KvorumWritesInDoubt, eval_time: 14m}
      - alertname: KvorumFollowerLags
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kvorum, instance: a, peer: "2"}
            exp_annotations:
              summary: "Node 2 is 20k entries behind"
              description: "Its disk, its processor or its network is slower than the writes. While it lags, one more failure may stop the cluster."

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
              description: "Slow disks, a busy machine or a bad network. Compare fsync latency and round trips; a larger election-timeout hides it."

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
              summary: "The clock of b is 1m 30s off"
              description: "Keys expire by the clocks of a majority, so one wrong clock does no harm. A second one would move deadlines. Look at its NTP service."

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
              summary: "A certificate of a expires in 6d 23h 59m 0s"
              description: "Then clients with TLS cannot connect. INFO tls says which one. Replace its file; no restart is needed."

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
              summary: "a has trouble with its archive"
              description: "Writes go on. archive_error in INFO persistence says why."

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
              description: "Moments in it cannot be restored. The node's log names the entries."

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
              summary: "No key expires at a"
              description: "The cluster was restored. Send RAFT RESUME-EXPIRY before clients come."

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
              summary: "a hangs up on a replica again and again"
              description: "stream_last_error in INFO replication says why."
