# Prometheus rules for `kraftlog observe --status-listener`. The job that scrapes it must have the name kraftlog.
# Use all of them: while the quorum cannot be reached, the metrics of the backups look good.
groups:
  - name: kraftlog
    rules:
      - alert: KafkaMetadataCopyIsOld
        # A pod that is gone has no `up` series. To notice the loss of one of several observers, write their number in `< 1`.
        expr: >-
          kraftlog_observer_ready == 0
          or up{job="kraftlog"} == 0
          or absent(up{job="kraftlog"})
          or count by (job) (up{job="kraftlog"}) < 1
        for: 5m
        annotations:
          summary: The observer does not run, or does not follow the controllers.
          description: Read its messages, and keep its copy. If the controllers are lost, see docs/restore.md.
      - alert: KafkaMetadataBackupIsOld
        # A failed scrape ends a series. Without last_over_time, an observer that dies again and again would never reach 15 minutes.
        expr: >-
          last_over_time(kraftlog_observer_last_backup_age_seconds[10m]) > 3600
          or last_over_time(kraftlog_observer_backup_failures_in_a_row[10m]) > 0
          or last_over_time(kraftlog_observer_last_backup_unsound[10m]) == 1
        for: 15m
        annotations:
          summary: The last backup of the metadata is old, has failed, or has findings.
          description: Read the messages of the observer, and run `kraftlog verify` on the store. See docs/backup.md.
      - alert: KafkaMetadataHasNoBackups
        # The metrics of the rule above exist only with --backup-to.
        expr: >-
          last_over_time(kraftlog_observer_ready[10m])
          unless last_over_time(kraftlog_observer_last_backup_age_seconds[10m])
        for: 15m
        annotations:
          summary: The observer runs without --backup-to, so it writes no backups.
          description: Add that option; see docs/backup.md. Remove this rule only if something else writes and watches the backups.
