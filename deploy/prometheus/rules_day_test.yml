# SPDX-License-Identifier: Apache-2.0
#
# Like rules_test.yml, for alerts that wait a day. With its evaluation interval they would take a minute.
rule_files: [rules.yml]
evaluation_interval: 20m

tests:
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
