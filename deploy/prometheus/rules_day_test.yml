# SPDX-License-Identifier: Apache-2.0
#
# Like rules_test.yml, for alerts that wait a day. With its evaluation interval they would take a minute.
rule_files: [rules.yml]
evaluation_interval: 20m

tests:
  - name: a new shard lacks a backup and a voter, and its upgrade is held
    interval: 4m
    input_series:
      - {series: 'kvorum_node_info{job="kvorum",instance="a",shard="0-99"}', values: '1x400'}
      - {series: 'kvorum_shard_voters{job="kvorum",instance="a",shard="0-99"}', values: '3x400'}
      - {series: 'kvorum_backup_last_timestamp_seconds{job="kvorum",instance="a"}', values: '60x400'}
      - {series: 'kvorum_feature_level{job="kvorum",instance="a"}', values: '10x400'}
      - {series: 'kvorum_feature_level_supported{job="kvorum",instance="a"}', values: '10x400'}
      - {series: 'kvorum_node_info{job="kvorum",instance="b",shard="100-16383"}', values: '1x400'}
      - {series: 'kvorum_shard_voters{job="kvorum",instance="b",shard="100-16383"}', values: '2x400'}
      - {series: 'kvorum_backup_last_timestamp_seconds{job="kvorum",instance="b"}', values: '0x400'}
      - {series: 'kvorum_feature_level{job="kvorum",instance="b"}', values: '9x400'}
      - {series: 'kvorum_feature_level_supported{job="kvorum",instance="b"}', values: '10x400'}
    promql_expr_test:
      - expr: 'group by (alertname, shard) (ALERTS{alertstate="firing",alertname=~"Kvorum(Backup|NoSpare|Upgrade).*"})'
        eval_time: 25h
        exp_samples:
          - {labels: '{alertname="KvorumBackupMissing",shard="100-16383"}', value: 1}
          - {labels: '{alertname="KvorumNoSpareVoter",shard="100-16383"}', value: 1}
          - {labels: '{alertname="KvorumUpgradeHeld",shard="100-16383"}', value: 1}

  - name: an upgrade is left unfinished
    interval: 4m
    input_series:
      - {series: 'up{job="kvorum",instance="a"}', values: '1x400'}
      - {series: 'kvorum_build_info{job="kvorum",version="0.3.0",instance="a"}', values: '1x400'}
      - {series: 'kvorum_build_info{job="kvorum",version="0.4.0",instance="b"}', values: '1x400'}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1h
      - expr: 'group by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 25h
        exp_samples:
          - {labels: '{alertname="KvorumMixedVersions"}', value: 1}
