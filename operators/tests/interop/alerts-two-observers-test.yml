# For `promtool test rules`, beside a copy of operators/deploy/alerts.yml that expects two observers: the loss of one fires.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="kraftlog",instance="stays"}', values: 1x20 }
      - { series: 'up{job="kraftlog",instance="gone"}', values: 1x10 stale }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 10m, exp_samples: [] }
      - expr: sum by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="KafkaMetadataCopyIsOld"}', value: 1 }
