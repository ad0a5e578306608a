# The alerts for redis-backup.
rule_files: [../../../dist/helm/vermilion/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a stalled backup
    interval: 1m
    input_series:
      - {series: 'redis_backup_restorable_age_seconds{job="shop",instance="a"}', values: 1x4 61+60x10}
      - {series: 'redis_backup_restorable_age_seconds{job="cache",instance="b"}', values: 2x15}
    alert_rule_test:
      - {alertname: VermilionBackupBehind, eval_time: 9m, exp_alerts: []}
      - alertname: VermilionBackupBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: critical}
            exp_annotations:
              summary: The latest writes are missing from the backup a of shop.
              runbook_url: docs/operations/alerts.md#vermilionbackupbehind

  - name: a backup that is gone, but not one that was replaced
    interval: 1m
    input_series:
      - {series: 'redis_backup_restorable_age_seconds{job="shop",instance="a"}', values: 1x4 stale}
      - {series: 'redis_backup_restorable_age_seconds{job="cache",instance="b"}', values: 1x2 stale}
      - {series: 'redis_backup_restorable_age_seconds{job="cache",instance="c"}', values: _x4 1x10}
    alert_rule_test:
      - {alertname: VermilionBackupMissing, eval_time: 9m, exp_alerts: []}
      - alertname: VermilionBackupMissing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: shop, severity: critical}
            exp_annotations:
              summary: No backup of shop is running.
              runbook_url: docs/operations/alerts.md#vermilionbackupmissing

  - name: repeated failures, but not a single one
    interval: 1m
    input_series:
      - {series: 'redis_backup_base_errors_total{job="shop",instance="a",shard="main"}', values: 0+1x10}
      - {series: 'redis_backup_maintenance_errors_total{job="cache",instance="b"}', values: 0+1x10}
      - {series: 'redis_backup_base_errors_total{job="users",instance="c",shard="main"}', values: 0 1x9}
    alert_rule_test:
      - {alertname: VermilionBackupErrors, eval_time: 1m, exp_alerts: []}
      - alertname: VermilionBackupErrors
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: The backup a of shop fails to take bases, or to merge or prune.
              runbook_url: docs/operations/alerts.md#vermilionbackuperrors
          - exp_labels: {job: cache, instance: b, severity: warning}
            exp_annotations:
              summary: The backup b of cache fails to take bases, or to merge or prune.
              runbook_url: docs/operations/alerts.md#vermilionbackuperrors

  - name: a failed verification, and an overdue one
    interval: 1m
    input_series:
      - {series: 'redis_backup_verification_failed{job="shop",instance="a"}', values: 0x4 1x10}
      - {series: 'redis_backup_verification_age_seconds{job="cache",instance="b"}', values: 960+60x15}
      - {series: 'redis_backup_verification_interval_seconds{job="cache",instance="b"}', values: 600x15}
    alert_rule_test:
      - {alertname: VermilionBackupUnverified, eval_time: 9m, exp_alerts: []}
      - alertname: VermilionBackupUnverified
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: critical}
            exp_annotations:
              summary: The backup a of shop may not be restorable.
              runbook_url: docs/operations/alerts.md#vermilionbackupunverified
          - exp_labels: {job: cache, instance: b, severity: critical}
            exp_annotations:
              summary: The backup b of cache may not be restorable.
              runbook_url: docs/operations/alerts.md#vermilionbackupunverified

  - name: a server that has come back empty
    interval: 1m
    input_series:
      - {series: 'redis_backup_undecided_timelines{job="shop",instance="a"}', values: 0 1x20}
    alert_rule_test:
      - {alertname: VermilionBackupUndecided, eval_time: 15m, exp_alerts: []}
      - alertname: VermilionBackupUndecided
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: The backup a has writes that shop may have lost.
              runbook_url: docs/operations/alerts.md#vermilionbackupundecided
