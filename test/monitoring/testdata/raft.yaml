# The alerts for Raft groups.
rule_files: [../../../dist/helm/vermilion/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a leader that is not ready, although another group has one
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_is_leader{job="orders",instance="a"}', values: 1x10}
      - {series: 'vermilion_raft_ready{job="orders",instance="a"}', values: 1x4 0x5}
      - {series: 'vermilion_raft_is_leader{job="orders",instance="b"}', values: 0x10}
      - {series: 'vermilion_raft_ready{job="orders",instance="b"}', values: 1x10}
      - {series: 'vermilion_raft_is_leader{job="users",instance="c"}', values: 1x10}
      - {series: 'vermilion_raft_ready{job="users",instance="c"}', values: 1x10}
    alert_rule_test:
      - {alertname: VermilionRaftNoLeader, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionRaftNoLeader
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: orders, severity: critical}
            exp_annotations:
              summary: The Raft group orders has no leader that accepts writes.
              runbook_url: docs/operations/alerts.md#vermilionraftnoleader

  - name: only the view of the leader counts, whichever node that is
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_is_leader{job="orders",instance="a"}', values: 1x3 0x6}
      - {series: 'vermilion_raft_nodes{job="orders",instance="a"}', values: 3x10}
      - {series: 'vermilion_raft_voters_reachable{job="orders",instance="a"}', values: 3 2x9}
      - {series: 'vermilion_raft_is_leader{job="orders",instance="b"}', values: 0x3 1x6}
      - {series: 'vermilion_raft_nodes{job="orders",instance="b"}', values: 3x10}
      - {series: 'vermilion_raft_voters_reachable{job="orders",instance="b"}', values: 2x10}
    alert_rule_test:
      - {alertname: VermilionRaftVoterMissing, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionRaftVoterMissing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: orders, severity: warning}
            exp_annotations:
              summary: The Raft group orders tolerates fewer failures than it should.
              runbook_url: docs/operations/alerts.md#vermilionraftvotermissing

  - name: a node that is not ready
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_ready{job="orders",instance="a"}', values: 1 0x15}
    alert_rule_test:
      - {alertname: VermilionRaftNodeNotReady, eval_time: 10m, exp_alerts: []}
      - alertname: VermilionRaftNodeNotReady
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: orders, instance: a, severity: warning}
            exp_annotations:
              summary: The Raft node a of orders does not serve clients.
              runbook_url: docs/operations/alerts.md#vermilionraftnodenotready

  - name: a full disk
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_log_write_status{job="orders",instance="a"}', values: 1 0}
    alert_rule_test:
      - {alertname: VermilionRaftLogNotWritable, eval_time: 0m, exp_alerts: []}
      - alertname: VermilionRaftLogNotWritable
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: orders, instance: a, severity: critical}
            exp_annotations:
              summary: The Raft node a of orders cannot write its log.
              runbook_url: docs/operations/alerts.md#vermilionraftlognotwritable

  - name: a log that is large for its dataset
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_log_bytes{job="orders",instance="a"}', values: 4e9x20}
      - {series: 'redis_memory_used_bytes{job="orders",instance="a"}', values: 1e9x20}
      - {series: 'vermilion_raft_log_bytes{job="users",instance="b"}', values: 4e9x20}
      - {series: 'redis_memory_used_bytes{job="users",instance="b"}', values: 2e9x20}
      - {series: 'vermilion_raft_log_bytes{job="tiered",instance="c"}', values: 4e9x20}
      - {series: 'redis_memory_used_bytes{job="tiered",instance="c"}', values: 1e9x20}
      - {series: 'vermilion_tier_live_bytes{job="tiered",instance="c"}', values: 1e9x20}
    alert_rule_test:
      - {alertname: VermilionRaftLogGrows, eval_time: 14m, exp_alerts: []}
      - alertname: VermilionRaftLogGrows
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: orders, instance: a, severity: warning}
            exp_annotations:
              summary: The log of the Raft node a of orders keeps growing.
              runbook_url: docs/operations/alerts.md#vermilionraftloggrows

  - name: a dataset that stays broken, and one that was repaired between two scrapes
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_dataset_broken{job="orders",instance="a"}', values: 0 1x70}
      - {series: 'vermilion_raft_dataset_broken{job="orders",instance="b"}', values: 0x70}
      - {series: 'vermilion_raft_dataset_defects_total{job="orders",instance="b"}', values: 0 1x70}
    alert_rule_test:
      - {alertname: VermilionRaftDatasetBroken, eval_time: 0m, exp_alerts: []}
      - alertname: VermilionRaftDatasetBroken
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: orders, instance: a, severity: warning}
            exp_annotations:
              summary: The dataset of the Raft node a of orders is or was broken.
              runbook_url: docs/operations/alerts.md#vermilionraftdatasetbroken
          - exp_labels: {job: orders, instance: b, severity: warning}
            exp_annotations:
              summary: The dataset of the Raft node b of orders is or was broken.
              runbook_url: docs/operations/alerts.md#vermilionraftdatasetbroken
      - alertname: VermilionRaftDatasetBroken
        eval_time: 62m
        exp_alerts:
          - exp_labels: {job: orders, instance: a, severity: warning}
            exp_annotations:
              summary: The dataset of the Raft node a of orders is or was broken.
              runbook_url: docs/operations/alerts.md#vermilionraftdatasetbroken

  - name: a forked log, until it is moved away
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_forked_logs{job="orders",instance="a"}', values: 0 1 0}
    alert_rule_test:
      - {alertname: VermilionRaftLogForked, eval_time: 0m, exp_alerts: []}
      - alertname: VermilionRaftLogForked
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: orders, instance: a, severity: critical}
            exp_annotations:
              summary: The Raft node a of orders keeps writes that its group has lost.
              runbook_url: docs/operations/alerts.md#vermilionraftlogforked
      - {alertname: VermilionRaftLogForked, eval_time: 2m, exp_alerts: []}

  - name: a new mismatch
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_verify_mismatches_total{job="orders",instance="a"}', values: 1x4 2}
    alert_rule_test:
      - {alertname: VermilionRaftNodeDiverged, eval_time: 4m, exp_alerts: []}
      - alertname: VermilionRaftNodeDiverged
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: orders, instance: a, severity: warning}
            exp_annotations:
              summary: A verification on a of orders has found different data.
              runbook_url: docs/operations/alerts.md#vermilionraftnodediverged

  - name: many elections, but not a rolling restart
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_leader_changes_total{job="orders",instance="a"}', values: 1+1x10}
      - {series: 'vermilion_raft_leader_changes_total{job="orders",instance="b"}', values: 1+1x10}
      - {series: 'vermilion_raft_leader_changes_total{job="users",instance="c"}', values: 4 5 6 1x7}
    alert_rule_test:
      - {alertname: VermilionRaftFrequentElections, eval_time: 3m, exp_alerts: []}
      - alertname: VermilionRaftFrequentElections
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: orders, severity: warning}
            exp_annotations:
              summary: The Raft group orders has changed its leader more than five times in an hour.
              runbook_url: docs/operations/alerts.md#vermilionraftfrequentelections

  - name: a lasting lag
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_max_follower_lag{job="orders",instance="a"}', values: 9000 11000x10}
    alert_rule_test:
      - {alertname: VermilionRaftFollowerLags, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionRaftFollowerLags
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: orders, severity: warning}
            exp_annotations:
              summary: A follower in the Raft group orders is far behind the leader.
              runbook_url: docs/operations/alerts.md#vermilionraftfollowerlags

  - name: a slow disk, a slow follower, slow commits, and a distant standby
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_fsync_usec_sum{job="orders",instance="a"}', values: 0+1000000x20}
      - {series: 'vermilion_raft_fsync_usec_count{job="orders",instance="a"}', values: 0+1000x20}
      - {series: 'vermilion_raft_fsync_usec_sum{job="orders",instance="b"}', values: 0+50000000x20}
      - {series: 'vermilion_raft_fsync_usec_count{job="orders",instance="b"}', values: 0+1000x20}
      - {series: 'vermilion_raft_commit_usec_sum{job="orders",instance="a"}', values: 0+150000000x20}
      - {series: 'vermilion_raft_commit_usec_count{job="orders",instance="a"}', values: 0+1000x20}
      - {series: 'vermilion_raft_is_leader{job="orders",instance="a"}', values: 1x20}
      - {series: 'vermilion_raft_standbys{job="orders",instance="a"}', values: 0x20}
      - {series: 'vermilion_raft_round_trip_usec_sum{job="orders",instance="a",peer="c"}', values: 0+36000000x20}
      - {series: 'vermilion_raft_round_trip_usec_count{job="orders",instance="a",peer="c"}', values: 0+240x20}
      - {series: 'vermilion_raft_is_leader{job="sites",instance="d"}', values: 1x20}
      - {series: 'vermilion_raft_standbys{job="sites",instance="d"}', values: 1x20}
      - {series: 'vermilion_raft_round_trip_usec_sum{job="sites",instance="d",peer="x"}', values: 0+36000000x20}
      - {series: 'vermilion_raft_round_trip_usec_count{job="sites",instance="d",peer="x"}', values: 0+240x20}
    alert_rule_test:
      - {alertname: VermilionRaftSlowDisk, eval_time: 9m, exp_alerts: []}
      - {alertname: VermilionRaftSlowFollower, eval_time: 9m, exp_alerts: []}
      - {alertname: VermilionRaftSlowCommits, eval_time: 9m, exp_alerts: []}
      - alertname: VermilionRaftSlowDisk
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: orders, instance: b, severity: warning}
            exp_annotations:
              summary: A write to the Raft log takes over 40 ms on b of orders.
              runbook_url: docs/operations/alerts.md#vermilionraftslowdisk
      - alertname: VermilionRaftSlowFollower
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: orders, instance: a, peer: c, severity: warning}
            exp_annotations:
              summary: c takes over 100 ms to answer the leader of orders.
              runbook_url: docs/operations/alerts.md#vermilionraftslowfollower
      - alertname: VermilionRaftSlowCommits
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: orders, instance: a, severity: warning}
            exp_annotations:
              summary: Writes wait over 100 ms for their commit on a of orders.
              runbook_url: docs/operations/alerts.md#vermilionraftslowcommits

  - name: standbys that fall behind, that have never caught up, that are well, and none
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_is_leader{job="behind",instance="a"}', values: 1x10}
      - {series: 'vermilion_raft_standbys{job="behind",instance="a"}', values: 3x10}
      - {series: 'vermilion_raft_standby_lag_seconds{job="behind",instance="a"}', values: 0+60x10}
      - {series: 'vermilion_raft_is_leader{job="unknown",instance="b"}', values: 1x10}
      - {series: 'vermilion_raft_standbys{job="unknown",instance="b"}', values: 1x10}
      - {series: 'vermilion_raft_standby_lag_seconds{job="unknown",instance="b"}', values: 0 -1x9}
      - {series: 'vermilion_raft_is_leader{job="well",instance="c"}', values: 1x10}
      - {series: 'vermilion_raft_standbys{job="well",instance="c"}', values: 2x10}
      - {series: 'vermilion_raft_standby_lag_seconds{job="well",instance="c"}', values: 1x10}
      # This standby is cut off, but the leader has another.
      - {series: 'vermilion_raft_is_leader{job="well",instance="d"}', values: 0x10}
      - {series: 'vermilion_raft_standbys{job="well",instance="d"}', values: 2x10}
      - {series: 'vermilion_raft_standby_lag_seconds{job="well",instance="d"}', values: 60+60x10}
      - {series: 'vermilion_raft_is_leader{job="none",instance="e"}', values: 1x10}
      - {series: 'vermilion_raft_standbys{job="none",instance="e"}', values: 0x10}
      - {series: 'vermilion_raft_standby_lag_seconds{job="none",instance="e"}', values: -1x10}
    alert_rule_test:
      - {alertname: VermilionRaftStandbyLags, eval_time: 5m, exp_alerts: []}
      - alertname: VermilionRaftStandbyLags
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: behind, severity: warning}
            exp_annotations:
              summary: No standby of the Raft group behind has its recent writes.
              runbook_url: docs/operations/alerts.md#vermilionraftstandbylags
          - exp_labels: {job: unknown, severity: warning}
            exp_annotations:
              summary: No standby of the Raft group unknown has its recent writes.
              runbook_url: docs/operations/alerts.md#vermilionraftstandbylags

  - name: a standby is no voter, and no ordinary replica
    interval: 1m
    input_series:
      - {series: 'vermilion_raft_is_leader{job="orders",instance="a"}', values: 1x10}
      - {series: 'vermilion_raft_ready{job="orders",instance="a"}', values: 1x10}
      - {series: 'vermilion_raft_nodes{job="orders",instance="a"}', values: 3x10}
      - {series: 'vermilion_raft_voters_reachable{job="orders",instance="a"}', values: 3x10}
      # The link between the sites is down.
      - {series: 'vermilion_raft_is_leader{job="orders",instance="x"}', values: 0x10}
      - {series: 'vermilion_raft_ready{job="orders",instance="x"}', values: 0x10}
      - {series: 'vermilion_raft_nodes{job="orders",instance="x"}', values: 3x10}
      - {series: 'vermilion_raft_voters_reachable{job="orders",instance="x"}', values: 0x10}
      - {series: 'redis_master_link_up{job="orders",instance="x"}', values: 0x10}
    alert_rule_test:
      - {alertname: VermilionRaftNoLeader, eval_time: 10m, exp_alerts: []}
      - {alertname: VermilionRaftVoterMissing, eval_time: 10m, exp_alerts: []}
      - {alertname: VermilionNoMaster, eval_time: 10m, exp_alerts: []}
      - {alertname: VermilionReplicaDisconnected, eval_time: 10m, exp_alerts: []}
