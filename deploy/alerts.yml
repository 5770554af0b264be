# Prometheus rules for `kraftlog observe --status-listener`. The job that scrapes it must have the name kraftlog.
# Use all of them: while the quorum cannot be reached, the metrics of the backups look good.
groups:
  - name: kraftlog
    rules:
      - alert: KafkaMetadataCopyIsOld
        # A pod that is gone has no `up` series.
        expr: kraftlog_observer_ready == 0 or up{job="kraftlog"} == 0 or absent(up{job="kraftlog"})
        for: 5m
        annotations:
          summary: The observer does not run, or does not follow the controllers.
          description: Read its messages, and keep its copy. If the controllers are lost, see docs/restore.md.
      - alert: KafkaMetadataBackupIsOld
        # These metrics exist only with --backup-to.
        expr: >-
          kraftlog_observer_last_backup_age_seconds > 3600
          or kraftlog_observer_backup_failures_in_a_row > 0
          or kraftlog_observer_last_backup_unsound == 1
        for: 15m
        annotations:
          summary: The last backup of the metadata is old, has failed, or has findings.
          description: Read the messages of the observer, and run `kraftlog verify` on the store. See docs/backup.md.
