# The alerts for Sentinels.
rule_files: [../../../dist/helm/vermilion/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: no Sentinel reaches the master
    interval: 1m
    input_series:
      - series: 'redis_sentinel_master_status{job="shop",instance="s1",master_name="m",master_status="sdown"}'
        values: 0x4 stale
      - series: 'redis_sentinel_master_status{job="shop",instance="s1",master_name="m",master_status="odown"}'
        values: _x5 0x5
      - series: 'redis_sentinel_master_status{job="shop",instance="s2",master_name="m",master_status="ok"}'
        values: 1x3 stale
    alert_rule_test:
      - {alertname: VermilionSentinelMasterDown, eval_time: 4m, exp_alerts: []}
      - alertname: VermilionSentinelMasterDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: shop, master_name: m, severity: critical}
            exp_annotations:
              summary: The master m of shop is down, and has not been replaced.
              runbook_url: docs/operations/alerts.md#vermilionsentinelmasterdown

  - name: no quorum, or no replica
    interval: 1m
    input_series:
      - {series: 'redis_sentinel_master_ckquorum_status{job="shop",instance="s1",master_name="m"}', values: 0x10}
      - {series: 'redis_sentinel_master_ckquorum_status{job="shop",instance="s2",master_name="m"}', values: 1 0x10}
      - {series: 'redis_sentinel_master_ok_slaves{job="shop",instance="s1",master_name="m"}', values: 2x10}
      - {series: 'redis_sentinel_master_ckquorum_status{job="shop",instance="s1",master_name="k"}', values: 1x10}
      - {series: 'redis_sentinel_master_ok_slaves{job="shop",instance="s1",master_name="k"}', values: 1 0x10}
    alert_rule_test:
      - {alertname: VermilionSentinelCannotFailOver, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionSentinelCannotFailOver
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, master_name: m, severity: critical}
            exp_annotations:
              summary: The Sentinels of shop could not replace the master m.
              runbook_url: docs/operations/alerts.md#vermilionsentinelcannotfailover
          - exp_labels: {job: shop, master_name: k, severity: critical}
            exp_annotations:
              summary: The Sentinels of shop could not replace the master k.
              runbook_url: docs/operations/alerts.md#vermilionsentinelcannotfailover

  - name: a replica, or a Sentinel
    interval: 1m
    input_series:
      - {series: 'redis_sentinel_master_slaves{job="shop",instance="s1",master_name="m"}', values: 2x10}
      - {series: 'redis_sentinel_master_ok_slaves{job="shop",instance="s1",master_name="m"}', values: 2 1x10}
      - {series: 'redis_sentinel_master_sentinels{job="shop",instance="s1",master_name="k"}', values: 3x10}
      - {series: 'redis_sentinel_master_ok_sentinels{job="shop",instance="s1",master_name="k"}', values: 3 2x10}
    alert_rule_test:
      - {alertname: VermilionSentinelNodeUnreachable, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionSentinelNodeUnreachable
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, master_name: m, severity: warning}
            exp_annotations:
              summary: A replica or Sentinel of m in shop is unreachable.
              runbook_url: docs/operations/alerts.md#vermilionsentinelnodeunreachable
          - exp_labels: {job: shop, master_name: k, severity: warning}
            exp_annotations:
              summary: A replica or Sentinel of k in shop is unreachable.
              runbook_url: docs/operations/alerts.md#vermilionsentinelnodeunreachable

  - name: lasting TILT mode
    interval: 1m
    input_series:
      - {series: 'redis_sentinel_tilt{job="shop",instance="s1"}', values: 0 1x10}
      - {series: 'redis_sentinel_tilt{job="shop",instance="s2"}', values: 0 1 0x10}
    alert_rule_test:
      - {alertname: VermilionSentinelTilt, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionSentinelTilt
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, instance: s1, severity: warning}
            exp_annotations:
              summary: The Sentinel s1 of shop stays in TILT mode.
              runbook_url: docs/operations/alerts.md#vermilionsentineltilt
