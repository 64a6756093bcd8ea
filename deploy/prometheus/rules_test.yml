# SPDX-License-Identifier: Apache-2.0
#
# promtool test rules rules_test.yml. Each check lists all alerts that fire at that time.
rule_files: [rules.yml]
evaluation_interval: 15s

tests:
  - name: a healthy cluster with a full cache and a dead learner raises only a warning
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'up{job="kvorum",instance="d"}', values: '1x20 0x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="d",shard="0-16383",node_id="4",membership="voter"}', values: '1x20 stale'}
      - {series: 'kvorum_shard_voters{job="kvorum",instance="a",shard="0-16383"}', values: '3x90'}
      - {series: 'kvorum_shard_voters_up{job="kvorum",instance="a",shard="0-16383"}', values: '3x90'}
      - {series: 'kvorum_raft_has_leader{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_shard_up{job="kvorum",instance="a",shard="0-16383"}', values: '1x90'}
      - {series: 'kvorum_store_bytes{job="kvorum",instance="a"}', values: '100x90'}
      - {series: 'kvorum_maxmemory_bytes{job="kvorum",instance="a"}', values: '100x90'}
      - {series: 'kvorum_store_allocated_bytes{job="kvorum",instance="a"}', values: '101x90'}
      - {series: 'kvorum_maxmemory_hard_bytes{job="kvorum",instance="a"}', values: '125x90'}
      - {series: 'kvorum_eviction_enabled{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_peer_connected{job="kvorum",peer="4",instance="a"}', values: '1x20 0x70'}
      - {series: 'kvorum_errors_total{job="kvorum",code="WRONGTYPE",instance="a"}', values: '0+50x90'}
      - {series: 'kvorum_replies_total{job="kvorum",instance="a"}', values: '0+100x90'}
    promql_expr_test:
      - expr: 'group by (alertname, shard, node_id) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname, shard, node_id) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="KvorumNodeDown",shard="0-16383",node_id="4"}', value: 1}

  - name: a restore has left slots without an owner
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x20'}
      - {series: 'kvorum_problem{job="kvorum",instance="a",problem="slots_unowned"}', values: '0x4 1x16'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 90s
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="KvorumSlotsUnowned"}', value: 1}

  - name: one of two shards loses its majority
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-99",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'up{job="kvorum",instance="d"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="d",shard="100-16383",node_id="4",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_shard_voters{job="kvorum",instance="a",shard="0-99"}', values: '3x90'}
      - {series: 'kvorum_shard_voters_up{job="kvorum",instance="a",shard="0-99"}', values: '3x90'}
      - {series: 'kvorum_shard_voters{job="kvorum",instance="d",shard="100-16383"}', values: '3x90'}
      - {series: 'kvorum_shard_voters_up{job="kvorum",instance="d",shard="100-16383"}', values: '3x20 1x70'}
      - {series: 'kvorum_groups{job="kvorum",instance="a"}', values: '2x90'}
      - {series: 'kvorum_raft_has_leader{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_raft_has_leader{job="kvorum",instance="d"}', values: '1x20 0x70'}
      - {series: 'kvorum_shard_map_version{job="kvorum",instance="a"}', values: '4x90'}
      - {series: 'kvorum_shard_up{job="kvorum",shard="0-99",instance="a"}', values: '1x90'}
      - {series: 'kvorum_shard_up{job="kvorum",shard="100-16383",instance="a"}', values: '1x20 0x70'}
    promql_expr_test:
      - expr: 'group by (alertname, shard) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname, shard) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="KvorumMajorityLost",shard="100-16383"}', value: 1}
          - {labels: '{alertname="KvorumNoLeader",shard="100-16383"}', value: 1}
          - {labels: '{alertname="KvorumGroupDown",shard="100-16383"}', value: 1}
          - {labels: '{alertname="KvorumNodeSeesNoLeader"}', value: 1}
    alert_rule_test:
      - alertname: KvorumMajorityLost
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: kvorum, shard: 100-16383}
            exp_annotations:
              runbook_url: docs/troubleshooting.md#availability-alerts
              summary: "Quorum loss in shard 100-16383: 1 voters are up"
              description: >-
                These slots are unavailable, but no data is lost. Start the missing nodes with their data
                directories.

  - name: a voter that missed a split raises no critical alert
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_groups{job="kvorum",instance="a"}', values: '2x90'}
      - {series: 'kvorum_shard_map_version{job="kvorum",instance="a"}', values: '4x90'}
      - {series: 'kvorum_shard_map_version{job="kvorum",instance="b"}', values: '1x90'}
      - {series: 'kvorum_shard_up{job="kvorum",instance="a",shard="0-99"}', values: '1x90'}
      - {series: 'kvorum_shard_up{job="kvorum",instance="a",shard="100-16383"}', values: '1x90'}
      - {series: 'up{job="kvorum",instance="b"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="b",shard="0-16383",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_shard_up{job="kvorum",instance="b",shard="0-16383"}', values: '0x90'}
      - {series: 'kvorum_shard_voters{job="kvorum",instance="b",shard="0-16383"}', values: '6x90'}
      - {series: 'kvorum_shard_voters_up{job="kvorum",instance="b",shard="0-16383"}', values: '1x90'}
      - {series: 'kvorum_raft_has_leader{job="kvorum",instance="b"}', values: '0x90'}
    promql_expr_test:
      - expr: 'ALERTS{severity="critical"}'
        eval_time: 8m

  - name: a voter that missed a merge does not decide which shards exist
    interval: 15s
    input_series:
      - {series: 'kvorum_shard_map_version{job="kvorum",instance="a"}', values: '7x90'}
      - {series: 'kvorum_shard_up{job="kvorum",instance="a",shard="0-16383"}', values: '1x90'}
      - {series: 'kvorum_shard_map_version{job="kvorum",instance="b"}', values: '4x90'}
      - {series: 'kvorum_shard_up{job="kvorum",instance="b",shard="0-99"}', values: '0x90'}
      - {series: 'kvorum_shard_up{job="kvorum",instance="b",shard="100-16383"}', values: '0x90'}
    promql_expr_test:
      - expr: 'group by (shard) (shard:kvorum_superseded)'
        eval_time: 8m
        exp_samples:
          - {labels: '{shard="0-99"}', value: 1}
          - {labels: '{shard="100-16383"}', value: 1}

  - name: a slot migration waits behind another, then for nothing, and fails
    interval: 1m
    input_series:
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-99"}', values: '1x40'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="a"}', values: '1x40'}
      - {series: 'kvorum_slot_migration_waiting{job="kvorum",instance="a"}', values: '1x25 0x14'}
      - {series: 'kvorum_slot_migration_failed{job="kvorum",instance="a"}', values: '0x25 1x14'}
      - {series: 'kvorum_slot_migration_sent_bytes_total{job="kvorum",instance="b"}', values: '0+100x10 1000x29'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing",alertname=~"KvorumSlot.*"})'
        eval_time: 10m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing",alertname=~"KvorumSlot.*"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="KvorumSlotMigrationStuck"}', value: 1}
      - expr: 'group by (alertname) (ALERTS{alertstate="firing",alertname=~"KvorumSlot.*"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KvorumSlotMigrationFailed"}', value: 1}

  - name: all nodes die, and then leave service discovery
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x20 0x20 stale'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="KvorumNodeDown"}', value: 1}
          - {labels: '{alertname="KvorumMajorityLost"}', value: 1}
          - {labels: '{alertname="KvorumNoNodes"}', value: 1}
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="KvorumNoNodes"}', value: 1}

  - name: one dead node leaves service discovery
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'up{job="kvorum",instance="b"}', values: '1x20 stale'}
      - {series: 'kvorum_node_info{job="kvorum",shard="0-16383",node_id="2",instance="b",membership="voter"}', values: '1x20 stale'}
      - {series: 'kvorum_peer_connected{job="kvorum",peer="2",instance="a"}', values: '1x20 0x70'}
    promql_expr_test:
      - expr: 'group by (alertname, node_id) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="KvorumNodeDown",node_id="2"}', value: 1}

  - name: links are broken between nodes that run
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-99",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'up{job="kvorum",instance="b"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="b",shard="0-99",node_id="2",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_peer_connected{job="kvorum",peer="2",instance="a"}', values: '0x90'}
      - {series: 'kvorum_ready{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_shard_up{job="kvorum",shard="100-16383",instance="a"}', values: '0x90'}
      - {series: 'kvorum_shard_up{job="kvorum",shard="100-16383",instance="b"}', values: '1x90'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="KvorumPeerDisconnected"}', value: 1}
          - {labels: '{alertname="KvorumShardUnreachable"}', value: 1}

  - name: a hung leader does not hide that its shard has none
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'up{job="kvorum",instance="b"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="b",shard="0-16383",node_id="2",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_gauges_age_seconds{job="kvorum",instance="a"}', values: '0x20 15+15x70'}
      - {series: 'kvorum_raft_has_leader{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_raft_has_leader{job="kvorum",instance="b"}', values: '1x20 0x70'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="KvorumNodeHung"}', value: 1}
          - {labels: '{alertname="KvorumNoLeader"}', value: 1}
          - {labels: '{alertname="KvorumNodeSeesNoLeader"}', value: 1}

  - name: the only node hangs
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_gauges_age_seconds{job="kvorum",instance="a"}', values: '0x20 15+15x70'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="KvorumNodeHung"}', value: 1}
          - {labels: '{alertname="KvorumNoNodes"}', value: 1}

  - name: memory fills up, and then writes fail
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_store_bytes{job="kvorum",instance="a"}', values: '50x20 90x20 100x50'}
      - {series: 'kvorum_maxmemory_bytes{job="kvorum",instance="a"}', values: '100x90'}
      - {series: 'kvorum_eviction_enabled{job="kvorum",instance="a"}', values: '0x90'}
      - {series: 'kvorum_problem{job="kvorum",problem="out_of_memory",instance="a"}', values: '0x41 1x49'}
      - {series: 'kvorum_errors_total{job="kvorum",code="OOM",instance="a"}', values: '0x41 0+50x49'}
      - {series: 'kvorum_replies_total{job="kvorum",instance="a"}', values: '0+100x90'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="KvorumMemoryNearLimit"}', value: 1}
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="KvorumMemoryNearLimit"}', value: 1}
          - {labels: '{alertname="KvorumOutOfMemory"}', value: 1}
          - {labels: '{alertname="KvorumRequestsFail"}', value: 1}

  - name: the limit of a container is lowered
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'process_resident_memory_bytes{job="kvorum",instance="a"}', values: '85x90'}
      - {series: 'kvorum_memory_limit_bytes{job="kvorum",instance="a"}', values: '0x24 200x24 100x40'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="KvorumProcessNearMemoryLimit"}'
        eval_time: 6m
      - expr: 'ALERTS{alertname="KvorumProcessNearMemoryLimit"}'
        eval_time: 12m
      - expr: 'group by (alertname) (ALERTS{alertname="KvorumProcessNearMemoryLimit",alertstate="firing"})'
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="KvorumProcessNearMemoryLimit"}', value: 1}

  - name: a disk fills up
    interval: 1m
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_disk_free_bytes{job="kvorum",instance="a"}', values: '10000-100x90'}
      - {series: 'kvorum_disk_reserved_bytes{job="kvorum",instance="a"}', values: '1500x90'}
      - {series: 'kvorum_wal_bytes{job="kvorum",instance="a"}', values: '100x90'}
      - {series: 'kvorum_problem{job="kvorum",problem="disk_full",instance="a"}', values: '0x85 1x5'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 50m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 67m
        exp_samples:
          - {labels: '{alertname="KvorumDiskNearLimit"}', value: 1}
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 89m
        exp_samples:
          - {labels: '{alertname="KvorumDiskNearLimit"}', value: 1}
          - {labels: '{alertname="KvorumDiskFull"}', value: 1}

  - name: clients reach their limits
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_connected_clients{job="kvorum",instance="a"}', values: '10x20 90x70'}
      - {series: 'kvorum_maxclients{job="kvorum",instance="a"}', values: '100x90'}
      - {series: 'kvorum_connections_rejected_total{job="kvorum",instance="a"}', values: '0x30 1x60'}
      - {series: 'kvorum_evicted_clients_total{job="kvorum",instance="a"}', values: '0x30 1x60'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="KvorumClientsNearLimit"}', value: 1}
          - {labels: '{alertname="KvorumConnectionsRejected"}', value: 1}
          - {labels: '{alertname="KvorumClientsEvicted"}', value: 1}

  - name: a failover has hurt clients
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_indoubt_total{job="kvorum",instance="a"}', values: '3x20 4x70'}
      - {series: 'kvorum_park_timeouts_total{job="kvorum",instance="a"}', values: '0x20 4x70'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="KvorumWritesInDoubt"}', value: 1}
          - {labels: '{alertname="KvorumCommandsTimedOut"}', value: 1}
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 14m

  - name: two leaders are only wrong in one term of one shard
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_raft_term{job="kvorum",instance="a"}', values: '5x90'}
      - {series: 'kvorum_group_first_slot{job="kvorum",instance="a"}', values: '0x90'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="b"}', values: '1x90'}
      - {series: 'kvorum_raft_term{job="kvorum",instance="b"}', values: '6x30 5x60'}
      - {series: 'kvorum_group_first_slot{job="kvorum",instance="b"}', values: '0x90'}
      - {series: 'kvorum_raft_is_leader{job="kvorum",instance="d"}', values: '1x90'}
      - {series: 'kvorum_raft_term{job="kvorum",instance="d"}', values: '5x90'}
      - {series: 'kvorum_group_first_slot{job="kvorum",instance="d"}', values: '8192x90'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvorumTwoLeadersInATerm"}', value: 1}

  - name: data is at risk
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_state_divergences_total{job="kvorum",instance="a"}', values: '0x20 1x70'}
      - {series: 'kvorum_raft_matches_lost_total{job="kvorum",instance="a"}', values: '0x20 1x70'}
      - {series: 'kvorum_acknowledged_lost{job="kvorum",instance="a"}', values: '0x20 1x70'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="KvorumStateDiverged"}', value: 1}
          - {labels: '{alertname="KvorumMatchLost"}', value: 1}
          - {labels: '{alertname="KvorumAcknowledgedWritesLost"}', value: 1}

  - name: followers lag by entries or by time, or catch up
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_peer_connected{job="kvorum",peer="2",instance="a"}', values: '1x90'}
      - {series: 'kvorum_peer_lag_entries{job="kvorum",peer="2",instance="a"}', values: '9000x20 20000x70'}
      - {series: 'kvorum_peer_lag_seconds{job="kvorum",peer="2",instance="a"}', values: '0x90'}
      - {series: 'kvorum_peer_connected{job="kvorum",peer="3",instance="a"}', values: '1x90'}
      - {series: 'kvorum_peer_lag_entries{job="kvorum",peer="3",instance="a"}', values: '5x90'}
      - {series: 'kvorum_peer_lag_seconds{job="kvorum",peer="3",instance="a"}', values: '1x20 60x70'}
      - {series: 'kvorum_raft_commit_index{job="kvorum",instance="a"}', values: '0x20 20000x70'}
      - {series: 'kvorum_raft_applied_index{job="kvorum",instance="a"}', values: '0x90'}
      - {series: 'kvorum_problem{job="kvorum",problem="catching_up",instance="a"}', values: '1x90'}
    promql_expr_test:
      - expr: 'group by (alertname, peer) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname, peer) (ALERTS{alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="KvorumFollowerLags",peer="2"}', value: 1}
          - {labels: '{alertname="KvorumFollowerLags",peer="3"}', value: 1}
          - {labels: '{alertname="KvorumApplyLags"}', value: 1}
          - {labels: '{alertname="KvorumNodeCatchingUp"}', value: 1}

  - name: one node is slow, and another one catches up after a restart
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x20'}
      - {series: 'kvorum_lag_seconds{job="kvorum",cause="disk",instance="a"}', values: '0+15x20'}
      - {series: 'kvorum_lag_seconds{job="kvorum",cause="cpu",instance="b"}', values: '0+15x20'}
      - {series: 'kvorum_problem{job="kvorum",problem="catching_up",instance="b"}', values: '1x20'}
    promql_expr_test:
      - expr: 'group by (alertname, instance, cause) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="KvorumNodeSlow",instance="a",cause="disk"}', value: 1}

  - name: a script is stopped half done
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x20'}
      - {series: 'kvorum_scripts_half_done_total{job="kvorum",instance="a"}', values: '0x8 1x11'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="KvorumScriptHalfDone"}', value: 1}

  - name: a capture rule loses events
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x20'}
      - {series: 'kvorum_capture_lost_total{job="kvorum",instance="a"}', values: '0x8 300x11'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="KvorumCaptureLoses"}', value: 1}

  - name: the audit log loses lines
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x20'}
      - {series: 'kvorum_audit_dropped_total{job="kvorum",instance="a"}', values: '0x8 300x11'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="KvorumAuditLoses"}', value: 1}

  - name: a node has the data of another cluster
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x20'}
      - {series: 'kvorum_problem{job="kvorum",problem="two_clusters",instance="a"}', values: '0x4 1x15'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 2m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="KvorumTwoClusters"}', value: 1}

  - name: a slow disk makes leaders come and go
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_wal_fsync_latency_seconds_bucket{job="kvorum",le="0.2",instance="a"}', values: '0x90'}
      - {series: 'kvorum_wal_fsync_latency_seconds_bucket{job="kvorum",le="1",instance="a"}', values: '0+10x90'}
      - {series: 'kvorum_wal_fsync_latency_seconds_bucket{job="kvorum",le="+Inf",instance="a"}', values: '0+10x90'}
      - {series: 'kvorum_commit_latency_seconds_bucket{job="kvorum",le="0.5",instance="a"}', values: '0x90'}
      - {series: 'kvorum_commit_latency_seconds_bucket{job="kvorum",le="1",instance="a"}', values: '0+10x90'}
      - {series: 'kvorum_commit_latency_seconds_bucket{job="kvorum",le="+Inf",instance="a"}', values: '0+10x90'}
      - {series: 'kvorum_raft_leader_changes_total{job="kvorum",instance="a"}', values: '0+1x90'}
      - {series: 'kvorum_leadership_handed_over_total{job="kvorum",why="disk",instance="a"}', values: '0x20 1x70'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvorumFsyncSlow"}', value: 1}
          - {labels: '{alertname="KvorumCommitSlow"}', value: 1}
          - {labels: '{alertname="KvorumLeaderChangesOften"}', value: 1}
          - {labels: '{alertname="KvorumLeaderSick"}', value: 1}

  - name: snapshots fail, and the node restarts
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_snapshot_failures_total{job="kvorum",instance="a"}', values: '0x20 1x70'}
      - {series: 'kvorum_raft_log_since_snapshot_bytes{job="kvorum",instance="a"}', values: '1000x20 5e9x70'}
      - {series: 'kvorum_raft_log_limit_bytes{job="kvorum",instance="a"}', values: '1e9x90'}
      - {series: 'process_start_time_seconds{job="kvorum",instance="a"}', values: '1x20 2+1x70'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="KvorumSnapshotsFail"}', value: 1}
          - {labels: '{alertname="KvorumLogGrows"}', value: 1}
          - {labels: '{alertname="KvorumRestartsOften"}', value: 1}

  - name: a long log is no problem, until it is unreadable and its snapshot is overdue
    interval: 1m
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_disk_free_bytes{job="kvorum",instance="a"}', values: '2e10-1e8x90'}
      - {series: 'kvorum_disk_reserved_bytes{job="kvorum",instance="a"}', values: '6e9x90'}
      - {series: 'kvorum_wal_bytes{job="kvorum",instance="a"}', values: '0+1e8x90'}
      - {series: 'kvorum_raft_log_since_snapshot_bytes{job="kvorum",instance="a"}', values: '0+1e8x90'}
      - {series: 'kvorum_raft_log_limit_bytes{job="kvorum",instance="a"}', values: '6e9x75 1e9x15'}
      - {series: 'kvorum_raft_log_read_errors_total{job="kvorum",instance="a"}', values: '0x75 1x15'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 74m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 89m
        exp_samples:
          - {labels: '{alertname="KvorumLogGrows"}', value: 1}
          - {labels: '{alertname="KvorumLogUnreadable"}', value: 1}

  - name: clocks and certificates need attention
    interval: 15s
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_clock_offset_seconds{job="kvorum",instance="a"}', values: '0.002x20 -90x70'}
      - {series: 'kvorum_leases_dropped_total{job="kvorum",instance="a"}', values: '0x50 1x40'}
      - {series: 'kvorum_tls_certificate_expiry_seconds{job="kvorum",instance="a"}', values: '900-15x90'}
      - {series: 'kvorum_problem{job="kvorum",instance="a",problem="certificate_expires"}', values: '0x48 1x42'}
      - {series: 'kvorum_problem{job="kvorum",instance="a",problem="certificate_expired"}', values: '0x60 1x30'}
      - {series: 'kvorum_tls_reload_failures_total{job="kvorum",instance="a"}', values: '0x20 1+1x70'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="KvorumClockWrong"}', value: 1}
          - {labels: '{alertname="KvorumClocksDisagree"}', value: 1}
          - {labels: '{alertname="KvorumCertificateExpired"}', value: 1}
          - {labels: '{alertname="KvorumCertificateExpires"}', value: 1}
          - {labels: '{alertname="KvorumCertificateNotTaken"}', value: 1}

  - name: a backup counts for its whole shard, also after a restart
    interval: 1m
    input_series:
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-99",node_id="1",membership="voter"}', values: '1x30'}
      - {series: 'kvorum_node_info{job="kvorum",instance="b",shard="0-99",node_id="2",membership="voter"}', values: '1x30'}
      - {series: 'kvorum_node_info{job="kvorum",instance="c",shard="100-16383",node_id="3",membership="voter"}', values: '1x30'}
      - {series: 'kvorum_backup_last_timestamp_seconds{job="kvorum",instance="a"}', values: '-100000x30'}
      - {series: 'kvorum_backup_last_timestamp_seconds{job="kvorum",instance="b"}', values: '60x2 0x28'}
      - {series: 'kvorum_backup_last_timestamp_seconds{job="kvorum",instance="c"}', values: '-100000x30'}
      - {series: 'kvorum_node_info{job="kvorum",instance="d",shard="empty-07"}', values: '1x30'}
      - {series: 'kvorum_backup_last_timestamp_seconds{job="kvorum",instance="d"}', values: '-100000x30'}
    promql_expr_test:
      - expr: 'group by (shard) (ALERTS{alertstate="firing",alertname="KvorumBackupOld"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{shard="100-16383"}', value: 1}

  - name: the archive, a replica, a restore and the shards need attention
    interval: 1m
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x90'}
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-16383",node_id="1",membership="voter"}', values: '1x90'}
      - {series: 'kvorum_archive_trouble{job="kvorum",instance="a"}', values: '0x4 1x30'}
      - {series: 'kvorum_archive_gaps{job="kvorum",instance="a"}', values: '0x4 1x30'}
      - {series: 'kvorum_expiry_held{job="kvorum",instance="a"}', values: '0x4 1x30'}
      - {series: 'kvorum_import_trouble{job="kvorum",instance="a"}', values: '0x4 1x30'}
      - {series: 'kvorum_groups_differing{job="kvorum",instance="a"}', values: '0x4 1x30'}
      - {series: 'kvorum_stream_hang_ups_total{job="kvorum",instance="a"}', values: '0x4 0+60x30'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 4m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="KvorumArchiveFails"}', value: 1}
          - {labels: '{alertname="KvorumArchiveHasGap"}', value: 1}
          - {labels: '{alertname="KvorumExpiryHeld"}', value: 1}
          - {labels: '{alertname="KvorumGroupsDiffer"}', value: 1}
          - {labels: '{alertname="KvorumImportFails"}', value: 1}
          - {labels: '{alertname="KvorumReplicaCannotFollow"}', value: 1}

  - name: a node lacks the memory for a search index, until it builds the index again
    interval: 1m
    input_series:
      - {series: 'kvorum_search_indexes_without_memory{job="kvorum",instance="a"}', values: '0x4 1x9 0x9'}
      - {series: 'kvorum_search_indexes_without_memory{job="kvorum",instance="b"}', values: '0x24'}
    promql_expr_test:
      - expr: 'group by (instance) (ALERTS{alertstate="firing",alertname="KvorumSearchIndexWithoutMemory"})'
        eval_time: 5m
      - expr: 'group by (instance) (ALERTS{alertstate="firing",alertname="KvorumSearchIndexWithoutMemory"})'
        eval_time: 7m
        exp_samples:
          - {labels: '{instance="a"}', value: 1}
      - expr: 'group by (instance) (ALERTS{alertstate="firing",alertname="KvorumSearchIndexWithoutMemory"})'
        eval_time: 17m
