# The alerts for clusters.
rule_files: [../../../dist/helm/vermilion/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a failed cluster, or one without full coverage, but not a new node
    interval: 1m
    input_series:
      - {series: 'redis_cluster_state{job="shop",instance="a"}', values: 1x4 0x5}
      - {series: 'redis_cluster_slots_ok{job="shop",instance="a"}', values: 16384x10}
      - {series: 'redis_cluster_state{job="shop",instance="new"}', values: 0x10}
      - {series: 'redis_cluster_slots_ok{job="shop",instance="new"}', values: 0x10}
      - {series: 'redis_cluster_state{job="cache",instance="b"}', values: 1x10}
      - {series: 'redis_cluster_slots_ok{job="cache",instance="b"}', values: 16384x4 10923x5}
    alert_rule_test:
      - {alertname: VermilionClusterDown, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionClusterDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, severity: critical}
            exp_annotations:
              summary: The cluster shop does not serve all slots.
              runbook_url: docs/operations/alerts.md#vermilionclusterdown
          - exp_labels: {job: cache, severity: critical}
            exp_annotations:
              summary: The cluster cache does not serve all slots.
              runbook_url: docs/operations/alerts.md#vermilionclusterdown

  - name: a node is suspected, and then marked as failed
    interval: 1m
    input_series:
      - {series: 'redis_cluster_nodes_pfail{job="shop",instance="a"}', values: 0 1 0x10}
      - {series: 'redis_cluster_nodes_fail{job="shop",instance="a"}', values: 0 0 1x10}
      - {series: 'redis_cluster_nodes_pfail{job="cache",instance="b"}', values: 0x10}
      - {series: 'redis_cluster_nodes_fail{job="cache",instance="b"}', values: 0x10}
    alert_rule_test:
      - {alertname: VermilionClusterNodeUnreachable, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionClusterNodeUnreachable
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, severity: warning}
            exp_annotations:
              summary: A node of the cluster shop is unreachable.
              runbook_url: docs/operations/alerts.md#vermilionclusternodeunreachable
