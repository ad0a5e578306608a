# The alerts for all servers. Each test also has series that come close to an alert, but must not cause it.
rule_files: [../../../dist/helm/vermilion/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a target fails, or has never worked; other programs are ignored
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: 1x4 0x10}
      - {series: 'redis_up{job="shop",instance="a"}', values: 1x4 stale}
      - {series: 'up{job="shop",instance="b"}', values: 0x15}
      - {series: 'up{job="shop",instance="c"}', values: 1x15}
      - {series: 'redis_up{job="shop",instance="c"}', values: 1x15}
      - {series: 'up{job="web",instance="d"}', values: 1x4 0x10}
      - {series: 'up{job="archive",instance="e"}', values: 1x4 0x10}
      - {series: 'redis_backup_restorable_age_seconds{job="archive",instance="e"}', values: 1x4 stale}
    alert_rule_test:
      - {alertname: VermilionInstanceDown, eval_time: 1m, exp_alerts: []}
      - alertname: VermilionInstanceDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, instance: b, severity: warning}
            exp_annotations:
              summary: b of shop is down.
              runbook_url: docs/operations/alerts.md#vermilioninstancedown
      - alertname: VermilionInstanceDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop is down.
              runbook_url: docs/operations/alerts.md#vermilioninstancedown
          - exp_labels: {job: shop, instance: b, severity: warning}
            exp_annotations:
              summary: b of shop is down.
              runbook_url: docs/operations/alerts.md#vermilioninstancedown
          - exp_labels: {job: archive, instance: e, severity: warning}
            exp_annotations:
              summary: e of archive is down.
              runbook_url: docs/operations/alerts.md#vermilioninstancedown

  - name: one target leaves service discovery for good, and another for a restart
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: 1x4 stale}
      - {series: 'redis_up{job="shop",instance="a"}', values: 1x4 stale}
      - {series: 'up{job="shop",instance="b"}', values: 1x4 stale 0 1x70}
      - {series: 'redis_up{job="shop",instance="b"}', values: 1x4 stale _ 1x70}
    alert_rule_test:
      - {alertname: VermilionInstanceDown, eval_time: 6m, exp_alerts: []}
      - alertname: VermilionInstanceDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop is down.
              runbook_url: docs/operations/alerts.md#vermilioninstancedown
      - {alertname: VermilionInstanceDown, eval_time: 65m, exp_alerts: []}

  - name: all servers of a job are gone, although its Sentinel runs
    interval: 1m
    input_series:
      - series: 'redis_instance_info{job="shop",instance="a",namespace="prod",redis_mode="standalone"}'
        values: 1x4 stale
      - series: 'redis_instance_info{job="shop",instance="b",namespace="prod",redis_mode="standalone"}'
        values: 1x2 stale
      - {series: 'redis_instance_info{job="shop",instance="s",namespace="prod",redis_mode="sentinel"}', values: 1x10}
      - {series: 'redis_instance_info{job="cache",instance="c",redis_mode="cluster"}', values: 1x10}
      - {series: 'redis_instance_info{job="cache",instance="d",redis_mode="cluster"}', values: 1x2 stale}
    alert_rule_test:
      - {alertname: VermilionAllServersDown, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionAllServersDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, namespace: prod, severity: critical}
            exp_annotations:
              summary: No server of shop is running.
              runbook_url: docs/operations/alerts.md#vermilionallserversdown

  - name: the only job is gone
    interval: 1m
    input_series:
      - {series: 'redis_instance_info{job="shop",instance="a",redis_mode="standalone"}', values: 1x4 stale}
    alert_rule_test:
      - alertname: VermilionAllServersDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, severity: critical}
            exp_annotations:
              summary: No server of shop is running.
              runbook_url: docs/operations/alerts.md#vermilionallserversdown

  - name: no server has ever run
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: 0x5}
    alert_rule_test:
      - alertname: VermilionAllServersDown
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No server of any job is running.
              runbook_url: docs/operations/alerts.md#vermilionallserversdown

  - name: a restart, but not a first start
    interval: 1m
    input_series:
      - {series: 'redis_start_time_seconds{job="shop",instance="a"}', values: 100x4 400x15}
      - {series: 'redis_start_time_seconds{job="shop",instance="b"}', values: _x3 250x15}
    alert_rule_test:
      - {alertname: VermilionRestarted, eval_time: 4m, exp_alerts: []}
      - alertname: VermilionRestarted
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: info}
            exp_annotations:
              summary: a of shop has restarted.
              runbook_url: docs/operations/alerts.md#vermilionrestarted
      - {alertname: VermilionRestarted, eval_time: 16m, exp_alerts: []}

  - name: full memory matters only with a limit and without eviction
    interval: 1m
    input_series:
      - {series: 'redis_memory_used_bytes{job="shop",instance="a"}', values: 89x4 91x10}
      - {series: 'redis_memory_max_bytes{job="shop",instance="a"}', values: 100x15}
      - {series: 'redis_instance_info{job="shop",instance="a",maxmemory_policy="noeviction"}', values: 1x15}
      - {series: 'redis_memory_used_bytes{job="shop",instance="b"}', values: 99x15}
      - {series: 'redis_memory_max_bytes{job="shop",instance="b"}', values: 0x15}
      - {series: 'redis_instance_info{job="shop",instance="b",maxmemory_policy="noeviction"}', values: 1x15}
      - {series: 'redis_memory_used_bytes{job="cache",instance="c"}', values: 99x15}
      - {series: 'redis_memory_max_bytes{job="cache",instance="c"}', values: 100x15}
      - {series: 'redis_instance_info{job="cache",instance="c",maxmemory_policy="allkeys-lru"}', values: 1x15}
      - {series: 'redis_memory_used_bytes{job="cache",instance="d"}', values: 89x4 91x10}
      - {series: 'vermilion_implicit_maxmemory_bytes{job="cache",instance="d"}', values: 100x15}
    alert_rule_test:
      - {alertname: VermilionMemoryFull, eval_time: 9m, exp_alerts: []}
      - alertname: VermilionMemoryFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop uses more than 90% of its memory, and does not evict.
              runbook_url: docs/operations/alerts.md#vermilionmemoryfull
          - exp_labels: {job: cache, instance: d, severity: warning}
            exp_annotations:
              summary: d of cache uses more than 90% of its memory, and does not evict.
              runbook_url: docs/operations/alerts.md#vermilionmemoryfull

  - name: cache databases do not count as full memory or a full tier
    interval: 1m
    input_series:
      - {series: 'redis_memory_used_bytes{job="shop",instance="a"}', values: 100x15}
      - {series: 'vermilion_cache_memory_bytes{job="shop",instance="a"}', values: 11x4 9x10}
      - {series: 'redis_memory_max_bytes{job="shop",instance="a"}', values: 100x15}
      - {series: 'redis_instance_info{job="shop",instance="a",maxmemory_policy="noeviction"}', values: 1x15}
      - {series: 'redis_memory_used_bytes{job="shop",instance="b"}', values: 100x15}
      - {series: 'vermilion_cache_memory_bytes{job="shop",instance="b"}', values: 50x15}
      - {series: 'vermilion_implicit_maxmemory_bytes{job="shop",instance="b"}', values: 100x15}
      - {series: 'redis_memory_used_bytes{job="shop",instance="c"}', values: 100x15}
      - {series: 'vermilion_cache_memory_bytes{job="shop",instance="c"}', values: 50x2 1x12}
      - {series: 'vermilion_cache_cold_bytes{job="shop",instance="c"}', values: 0x2 500x1 90x10}
      - {series: 'vermilion_tier_capacity_bytes{job="shop",instance="c"}', values: 1000x15}
      - {series: 'vermilion_tier_state{job="shop",instance="c",state="full"}', values: 1x15}
      - {series: 'redis_instance_info{job="shop",instance="c",maxmemory_policy="noeviction"}', values: 1x15}
    alert_rule_test:
      - {alertname: VermilionMemoryFull, eval_time: 9m, exp_alerts: []}
      - {alertname: VermilionTierFull, eval_time: 9m, exp_alerts: []}
      - alertname: VermilionMemoryFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop uses more than 90% of its memory, and does not evict.
              runbook_url: docs/operations/alerts.md#vermilionmemoryfull
      - alertname: VermilionTierFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: shop, instance: c, severity: warning}
            exp_annotations:
              summary: c of shop can move little more to its tier, and does not evict.
              runbook_url: docs/operations/alerts.md#vermiliontierfull

  - name: a long import, but not a short one
    interval: 1m
    input_series:
      - {series: 'vermilion_import_mode{job="shop",instance="a"}', values: 1x65}
      - {series: 'vermilion_import_mode{job="shop",instance="b"}', values: 1x30 0x35}
    alert_rule_test:
      - {alertname: VermilionImportMode, eval_time: 59m, exp_alerts: []}
      - alertname: VermilionImportMode
        eval_time: 60m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop is in import-mode, and neither evicts nor expires keys.
              runbook_url: docs/operations/alerts.md#vermilionimportmode

  - name: further errors and first errors, but not old ones
    interval: 1m
    input_series:
      - {series: 'redis_up{job="shop",instance="a"}', values: 1x20}
      - {series: 'redis_errors_total{job="shop",instance="a",err="OOM"}', values: 7x9 8x10}
      - {series: 'redis_errors_total{job="shop",instance="a",err="MISCONF"}', values: _x10 3x10}
      - {series: 'redis_errors_total{job="shop",instance="a",err="NOREPLICAS"}', values: 5x20}
      - {series: 'redis_errors_total{job="shop",instance="a",err="WRONGTYPE"}', values: 0+9x20}
    alert_rule_test:
      - {alertname: VermilionWritesRefused, eval_time: 1m, exp_alerts: []}
      - {alertname: VermilionWritesRefused, eval_time: 9m, exp_alerts: []}
      - alertname: VermilionWritesRefused
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, err: OOM, severity: critical}
            exp_annotations:
              summary: a of shop refuses writes with OOM.
              runbook_url: docs/operations/alerts.md#vermilionwritesrefused
          - exp_labels: {job: shop, instance: a, err: MISCONF, severity: critical}
            exp_annotations:
              summary: a of shop refuses writes with MISCONF.
              runbook_url: docs/operations/alerts.md#vermilionwritesrefused
      - {alertname: VermilionWritesRefused, eval_time: 16m, exp_alerts: []}

  - name: refused connections
    interval: 1m
    input_series:
      - {series: 'redis_rejected_connections_total{job="shop",instance="a"}', values: 3x4 4x10}
    alert_rule_test:
      - {alertname: VermilionConnectionsRefused, eval_time: 4m, exp_alerts: []}
      - alertname: VermilionConnectionsRefused
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop refuses connections.
              runbook_url: docs/operations/alerts.md#vermilionconnectionsrefused
      - {alertname: VermilionConnectionsRefused, eval_time: 11m, exp_alerts: []}

  - name: each kind of file
    interval: 1m
    input_series:
      - {series: 'redis_rdb_last_bgsave_status{job="shop",instance="a"}', values: 1x4 0x5}
      - {series: 'redis_aof_last_write_status{job="shop",instance="a"}', values: 1x4 0x5}
      - {series: 'redis_aof_last_write_status{job="shop",instance="b"}', values: 1x4 0x5}
      - {series: 'redis_aof_last_bgrewrite_status{job="shop",instance="c"}', values: 1x4 0x5}
      - {series: 'redis_rdb_last_bgsave_status{job="shop",instance="d"}', values: 1x4 0x5}
      - {series: 'vermilion_journal_last_write_status{job="shop",instance="f"}', values: 1x4 0x5}
      # The Raft log has an alert of its own.
      - {series: 'redis_aof_last_write_status{job="shop",instance="e"}', values: 1x4 0x5}
      - {series: 'vermilion_raft_log_write_status{job="shop",instance="e"}', values: 1x4 0x5}
    alert_rule_test:
      - {alertname: VermilionSaveFailed, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionSaveFailed
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: critical}
            exp_annotations:
              summary: a of shop cannot save its data.
              runbook_url: docs/operations/alerts.md#vermilionsavefailed
          - exp_labels: {job: shop, instance: b, severity: critical}
            exp_annotations:
              summary: b of shop cannot save its data.
              runbook_url: docs/operations/alerts.md#vermilionsavefailed
          - exp_labels: {job: shop, instance: c, severity: critical}
            exp_annotations:
              summary: c of shop cannot save its data.
              runbook_url: docs/operations/alerts.md#vermilionsavefailed
          - exp_labels: {job: shop, instance: d, severity: critical}
            exp_annotations:
              summary: d of shop cannot save its data.
              runbook_url: docs/operations/alerts.md#vermilionsavefailed
          - exp_labels: {job: shop, instance: f, severity: critical}
            exp_annotations:
              summary: f of shop cannot save its data.
              runbook_url: docs/operations/alerts.md#vermilionsavefailed

  - name: slow commands, unless they are rare or the server is idle
    interval: 1m
    input_series:
      - {series: 'redis_commands_processed_total{job="shop",instance="a"}', values: 0+1000x15}
      - {series: 'redis_commands_latencies_usec_bucket{job="shop",instance="a",cmd="get",le="8255"}', values: 0+980x15}
      - series: 'redis_commands_latencies_usec_bucket{job="shop",instance="a",cmd="get",le="16511"}'
        values: 0+980x15
      - series: 'redis_commands_latencies_usec_bucket{job="shop",instance="a",cmd="get",le="33023"}'
        values: 0+1000x15
      - series: 'redis_commands_latencies_usec_bucket{job="shop",instance="a",cmd="get",le="+Inf"}'
        values: 0+1000x15
      - {series: 'redis_commands_processed_total{job="shop",instance="b"}', values: 0+1000x15}
      - {series: 'redis_commands_latencies_usec_bucket{job="shop",instance="b",cmd="get",le="8255"}', values: 0+995x15}
      - series: 'redis_commands_latencies_usec_bucket{job="shop",instance="b",cmd="get",le="16511"}'
        values: 0+995x15
      - series: 'redis_commands_latencies_usec_bucket{job="shop",instance="b",cmd="get",le="33023"}'
        values: 0+1000x15
      - series: 'redis_commands_latencies_usec_bucket{job="shop",instance="b",cmd="get",le="+Inf"}'
        values: 0+1000x15
      - {series: 'redis_commands_processed_total{job="shop",instance="c"}', values: 0+10x15}
      - {series: 'redis_commands_latencies_usec_bucket{job="shop",instance="c",cmd="get",le="8255"}', values: 0+0x15}
      - {series: 'redis_commands_latencies_usec_bucket{job="shop",instance="c",cmd="get",le="16511"}', values: 0+0x15}
      - {series: 'redis_commands_latencies_usec_bucket{job="shop",instance="c",cmd="get",le="33023"}', values: 0+10x15}
      - {series: 'redis_commands_latencies_usec_bucket{job="shop",instance="c",cmd="get",le="+Inf"}', values: 0+10x15}
    alert_rule_test:
      - {alertname: VermilionSlowCommands, eval_time: 10m, exp_alerts: []}
      - alertname: VermilionSlowCommands
        eval_time: 12m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: More than 1% of the commands on a of shop take over 10 ms.
              runbook_url: docs/operations/alerts.md#vermilionslowcommands

  - name: a failed index
    interval: 1m
    input_series:
      - {series: 'vermilion_search_index_failed{job="shop",instance="a",index="books"}', values: 0 1}
      - {series: 'vermilion_search_index_failed{job="shop",instance="a",index="films"}', values: 0 0}
    alert_rule_test:
      - {alertname: VermilionIndexFailed, eval_time: 0m, exp_alerts: []}
      - alertname: VermilionIndexFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, index: books, severity: warning}
            exp_annotations:
              summary: The search index books on a of shop has failed.
              runbook_url: docs/operations/alerts.md#vermilionindexfailed

  - name: a replica without a link, also if its master changes, but not a Raft follower
    interval: 1m
    input_series:
      - {series: 'redis_master_link_up{job="shop",instance="a",master_host="x"}', values: 1 0 0 stale}
      - {series: 'redis_master_link_up{job="shop",instance="a",master_host="y"}', values: _x3 0x5}
      - {series: 'redis_master_link_up{job="shop",instance="b",master_host="x"}', values: 1x8}
      - {series: 'redis_master_link_up{job="orders",instance="c",master_host="z"}', values: 0x8}
      - {series: 'vermilion_raft_ready{job="orders",instance="c"}', values: 0x8}
    alert_rule_test:
      - {alertname: VermilionReplicaDisconnected, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionReplicaDisconnected
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: The replica a of shop does not follow its master.
              runbook_url: docs/operations/alerts.md#vermilionreplicadisconnected

  - name: redis_exporter answers while its server is down, and then shows the old errors again
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: 1x20}
      - {series: 'redis_up{job="shop",instance="a"}', values: 1x9 0x2 1x7}
      - {series: 'redis_errors_total{job="shop",instance="a",err="OOM"}', values: 7x9 stale _ _ 7x7}
    alert_rule_test:
      - alertname: VermilionInstanceDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop is down.
              runbook_url: docs/operations/alerts.md#vermilioninstancedown
      - {alertname: VermilionInstanceDown, eval_time: 13m, exp_alerts: []}
      - {alertname: VermilionWritesRefused, eval_time: 16m, exp_alerts: []}

  - name: a server could not apply a command from its master or its AOF, until its statistics are reset
    interval: 1m
    input_series:
      - {series: 'redis_unexpected_error_replies{job="shop",instance="a"}', values: 1x60 0x5}
    alert_rule_test:
      - alertname: VermilionWritesNotApplied
        eval_time: 60m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop could not apply a command from its master or its AOF.
              runbook_url: docs/operations/alerts.md#vermilionwritesnotapplied
      - {alertname: VermilionWritesNotApplied, eval_time: 62m, exp_alerts: []}

  - name: a server could not load the definition of a search index, until its statistics are reset
    interval: 1m
    input_series:
      - {series: 'vermilion_definition_load_errors_total{job="shop",instance="a"}', values: 1x60 0x5}
    alert_rule_test:
      - alertname: VermilionIndexNotLoaded
        eval_time: 60m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop could not load the definition of a search index.
              runbook_url: docs/operations/alerts.md#vermilionindexnotloaded
      - {alertname: VermilionIndexNotLoaded, eval_time: 62m, exp_alerts: []}

  - name: only replicas are left, unless the mode has an alert of its own
    interval: 1m
    input_series:
      - {series: 'redis_instance_info{job="shop",instance="a",role="master"}', values: 1x2 stale}
      - {series: 'redis_master_link_up{job="shop",instance="b"}', values: 1x2 0x5}
      - {series: 'redis_instance_info{job="cache",instance="c",role="master"}', values: 1x8}
      - {series: 'redis_master_link_up{job="cache",instance="d"}', values: 0x8}
      - {series: 'redis_master_link_up{job="orders",instance="e"}', values: 0x8}
      - {series: 'vermilion_raft_ready{job="orders",instance="e"}', values: 0x8}
      - {series: 'redis_master_link_up{job="feeds",instance="f"}', values: 0x8}
      - {series: 'redis_cluster_state{job="feeds",instance="f"}', values: 0x8}
      - {series: 'redis_master_link_up{job="carts",instance="g"}', values: 0x8}
      - {series: 'redis_sentinel_master_status{job="carts",instance="h"}', values: 0x8}
    alert_rule_test:
      - {alertname: VermilionNoMaster, eval_time: 3m, exp_alerts: []}
      - alertname: VermilionNoMaster
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: shop, severity: critical}
            exp_annotations:
              summary: Only replicas of shop are running.
              runbook_url: docs/operations/alerts.md#vermilionnomaster

  - name: a master keeps holding its writes, and another one only briefly
    interval: 1m
    input_series:
      - {series: 'vermilion_repl_write_hold{job="shop",instance="a",reason="silence"}', values: _ 1 1 stale}
      - {series: 'vermilion_repl_write_hold{job="shop",instance="b",reason="none"}', values: 1x3}
      - {series: 'vermilion_repl_write_hold{job="feeds",instance="c",reason="stall"}', values: _ 1 stale}
    alert_rule_test:
      - {alertname: VermilionWritesHeld, eval_time: 1m, exp_alerts: []}
      - alertname: VermilionWritesHeld
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: critical}
            exp_annotations:
              summary: The master a of shop holds its writes, because it may have been replaced.
              runbook_url: docs/operations/alerts.md#vermilionwritesheld

  - name: a master keeps yielding, and another one is replaced in time
    interval: 1m
    input_series:
      - {series: 'vermilion_repl_rollback_state{job="shop",instance="a",state="yielding"}', values: _ 1 1 stale}
      - {series: 'vermilion_repl_rollback_state{job="shop",instance="b",state="settled"}', values: 1x3}
      - {series: 'vermilion_repl_rollback_state{job="feeds",instance="c",state="yielding"}', values: _ 1 stale}
    alert_rule_test:
      - {alertname: VermilionMasterYielding, eval_time: 1m, exp_alerts: []}
      - alertname: VermilionMasterYielding
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: critical}
            exp_annotations:
              summary: The master a of shop has lost writes, and has not been replaced.
              runbook_url: docs/operations/alerts.md#vermilionmasteryielding
      - {alertname: VermilionMasterYielding, eval_time: 3m, exp_alerts: []}

  - name: a copy is kept until the operator removes it
    interval: 1m
    input_series:
      - {series: 'vermilion_repl_kept_copies{job="shop",instance="a"}', values: 0 1 1 0}
    alert_rule_test:
      - {alertname: VermilionCopyKept, eval_time: 0m, exp_alerts: []}
      - alertname: VermilionCopyKept
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: shop, instance: a, severity: warning}
            exp_annotations:
              summary: a of shop has kept a file with data that it may lack now.
              runbook_url: docs/operations/alerts.md#vermilioncopykept
      - {alertname: VermilionCopyKept, eval_time: 3m, exp_alerts: []}
