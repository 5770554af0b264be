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
          or last_over_time(kraftlog_observer_last_backup_damaged[10m]) == 1
          or (last_over_time(kraftlog_observer_last_backup_unsound[10m]) == 1
            unless last_over_time(kraftlog_observer_last_backup_not_understood[10m]) == 1)
        for: 15m
        annotations:
          summary: In one of the stores, the last backup of the metadata is old, has failed, or has damage.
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
      - alert: KafkaMetadataRetentionHasStopped
        expr: last_over_time(kraftlog_observer_backup_retention_stopped[10m]) == 1
        for: 15m
        annotations:
          summary: Old backups stay in spite of --keep, for example because a removal fails, a clock is wrong, or the cluster was down.
          description: The observer's warning about old backups names the cause. See docs/backup.md.
      - alert: KafkaMetadataStoreIsTooLarge
        # At 2,000,000 objects, a store can no longer be listed.
        expr: last_over_time(kraftlog_observer_backup_store_objects[10m]) > 1500000
        for: 15m
        annotations:
          summary: A store will soon have too many objects, and then its backups stop.
          description: Add or shorten --keep, or begin another store.
      - alert: KafkaMetadataIsNotUnderstood
        # It has a rule of its own, so that you can silence it and still notice that backups stop.
        expr: last_over_time(kraftlog_observer_last_backup_not_understood[10m]) == 1
        for: 15m
        annotations:
          summary: The backups have all bytes, but kraftlog does not understand all of them. Not every kind of restore may work.
          description: Upgrade kraftlog. The observer's warning names the record, and what still works.
