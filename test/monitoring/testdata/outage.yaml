# Outages that last longer than the day for which the rules look back.
rule_files: [../../../dist/helm/vermilion/files/alerts.yaml]
evaluation_interval: 4m
tests:
  - name: targets that stay in service discovery keep their alerts
    interval: 4m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: 1 0x400}
      - {series: 'redis_up{job="shop",instance="a"}', values: 1 stale}
      - {series: 'redis_instance_info{job="shop",instance="a",redis_mode="standalone"}', values: 1 stale}
      - {series: 'up{job="archive",instance="b"}', values: 1 0x400}
      - {series: 'redis_backup_restorable_age_seconds{job="archive",instance="b"}', values: 1 stale}
      - {series: 'redis_instance_info{job="cache",instance="c",redis_mode="standalone"}', values: 1x400}
      - {series: 'redis_instance_info{job="retired",instance="d",redis_mode="standalone"}', values: 1 stale}
    alert_rule_test:
      - alertname: VermilionAllServersDown
        eval_time: 23h
        exp_alerts:
          - exp_labels: {job: shop, severity: critical}
            exp_annotations:
              summary: No server of shop is running.
              runbook_url: docs/operations/alerts.md#vermilionallserversdown
          - exp_labels: {job: retired, severity: critical}
            exp_annotations:
              summary: No server of retired is running.
              runbook_url: docs/operations/alerts.md#vermilionallserversdown
      - alertname: VermilionAllServersDown
        eval_time: 25h
        exp_alerts:
          - exp_labels: {job: shop, severity: critical}
            exp_annotations:
              summary: No server of shop is running.
              runbook_url: docs/operations/alerts.md#vermilionallserversdown
      - alertname: VermilionInstanceDown
        eval_time: 25h
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop is down.
              runbook_url: docs/operations/alerts.md#vermilioninstancedown
          - exp_labels: {job: archive, instance: b, severity: warning}
            exp_annotations:
              summary: b of archive is down.
              runbook_url: docs/operations/alerts.md#vermilioninstancedown
      - alertname: VermilionBackupMissing
        eval_time: 25h
        exp_alerts:
          - exp_labels: {job: archive, severity: critical}
            exp_annotations:
              summary: No backup of archive is running.
              runbook_url: docs/operations/alerts.md#vermilionbackupmissing
