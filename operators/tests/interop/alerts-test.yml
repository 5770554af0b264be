# For `promtool test rules`: each condition of operators/deploy/alerts.yml fires, and a sound observer causes no alert.
rule_files: [../../deploy/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="kraftlog",instance="sound"}', values: 1x20 }
      - { series: 'kraftlog_observer_ready{instance="sound"}', values: 1x20 }
      - { series: 'kraftlog_observer_last_backup_age_seconds{instance="sound"}', values: 3600x20 }
      - { series: 'kraftlog_observer_backup_failures_in_a_row{instance="sound"}', values: 0x20 }
      - { series: 'kraftlog_observer_last_backup_unsound{instance="sound"}', values: 0x20 }
      - { series: 'up{job="kraftlog",instance="down"}', values: 0x20 }
      - { series: 'kraftlog_observer_ready{instance="behind"}', values: 0x20 }
      - { series: 'kraftlog_observer_last_backup_age_seconds{instance="old"}', values: 3601x20 }
      - { series: 'kraftlog_observer_backup_failures_in_a_row{instance="failing"}', values: 1x20 }
      - { series: 'kraftlog_observer_last_backup_unsound{instance="unsound"}', values: 1x20 }
    promql_expr_test:
      - expr: sum by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="KafkaMetadataCopyIsOld",instance="down"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataCopyIsOld",instance="behind"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataHasNoBackups",instance="behind"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataBackupIsOld",instance="old"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataBackupIsOld",instance="failing"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataBackupIsOld",instance="unsound"}', value: 1 }
  - interval: 1m
    input_series: []
    promql_expr_test:
      - expr: sum by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="KafkaMetadataCopyIsOld"}', value: 1 }
  # These observers die every four minutes. The last one has only restarted once.
  - interval: 1m
    input_series:
      - series: 'up{job="kraftlog",instance="old"}'
        values: 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0
      - series: 'kraftlog_observer_ready{job="kraftlog",instance="old"}'
        values: 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale
      - series: 'kraftlog_observer_last_backup_age_seconds{job="kraftlog",instance="old"}'
        values: Inf Inf Inf stale Inf Inf Inf stale Inf Inf Inf stale Inf Inf Inf stale Inf Inf Inf stale Inf Inf Inf stale
      - series: 'kraftlog_observer_backup_failures_in_a_row{job="kraftlog",instance="failing"}'
        values: 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale
      - series: 'kraftlog_observer_last_backup_unsound{job="kraftlog",instance="unsound"}'
        values: 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale
      - series: 'kraftlog_observer_ready{job="kraftlog",instance="no-backups"}'
        values: 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale
      - series: 'kraftlog_observer_last_backup_age_seconds{job="kraftlog",instance="restarted"}'
        values: 60 stale Inf 60x20
    promql_expr_test:
      - expr: sum by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 22m
        exp_samples:
          - { labels: '{alertname="KafkaMetadataBackupIsOld",instance="old"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataBackupIsOld",instance="failing"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataBackupIsOld",instance="unsound"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataHasNoBackups",instance="no-backups"}', value: 1 }
  # The retention, the size of a store, and records of a newer Kafka. The last observer dies every four minutes.
  - interval: 1m
    input_series:
      - { series: 'up{job="kraftlog",instance="sound"}', values: 1x20 }
      - { series: 'kraftlog_observer_backup_retention_stopped{instance="sound"}', values: 0x20 }
      - { series: 'kraftlog_observer_backup_store_objects{instance="sound"}', values: 1500000x20 }
      - { series: 'kraftlog_observer_last_backup_damaged{instance="sound"}', values: 0x20 }
      - { series: 'kraftlog_observer_last_backup_not_understood{instance="sound"}', values: 0x20 }
      - { series: 'kraftlog_observer_backup_retention_stopped{instance="failed-once"}', values: 0 1 1 0x17 }
      - { series: 'kraftlog_observer_backup_retention_stopped{instance="stopped"}', values: 1x20 }
      - { series: 'kraftlog_observer_backup_store_objects{instance="large"}', values: 1500001x20 }
      - { series: 'kraftlog_observer_last_backup_unsound{instance="newer"}', values: 1x20 }
      - { series: 'kraftlog_observer_last_backup_damaged{instance="newer"}', values: 0x20 }
      - { series: 'kraftlog_observer_last_backup_not_understood{instance="newer"}', values: 1x20 }
      - { series: 'kraftlog_observer_last_backup_unsound{instance="newer-and-damaged"}', values: 1x20 }
      - { series: 'kraftlog_observer_last_backup_damaged{instance="newer-and-damaged"}', values: 1x20 }
      - { series: 'kraftlog_observer_last_backup_not_understood{instance="newer-and-damaged"}', values: 1x20 }
      - series: 'kraftlog_observer_backup_retention_stopped{instance="dying"}'
        values: 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1 1 1 stale 1
    promql_expr_test:
      - expr: sum by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="KafkaMetadataRetentionHasStopped",instance="stopped"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataRetentionHasStopped",instance="dying"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataStoreIsTooLarge",instance="large"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataIsNotUnderstood",instance="newer"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataIsNotUnderstood",instance="newer-and-damaged"}', value: 1 }
          - { labels: '{alertname="KafkaMetadataBackupIsOld",instance="newer-and-damaged"}', value: 1 }
