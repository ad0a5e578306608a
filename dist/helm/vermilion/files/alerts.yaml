# Prometheus alert rules for Vermilion and redis-backup. docs/operations/alerts.md has the instructions and the runbooks.
#
# The jobs may have any names, but each deployment needs a job of its own. A deployment is a server with its replicas
# and Sentinels, a Raft group, a cluster, or a durable cluster with all its groups.
#
# Every selector begins with job!="", which matches all jobs. The Helm chart replaces it to select one release.
groups:
  - name: vermilion-servers
    rules:
      # A dead target exports nothing, so a job is recognized by the metrics that it had. ALERTS keeps the alert firing
      # when those are more than a day old. The last two lines are for a target that has left service discovery, and
      # for redis_exporter, which answers while its server is down.
      - alert: VermilionInstanceDown
        expr: |
          up{job!=""} == 0 and on (job) (
            last_over_time(redis_up{job!=""}[1d])
            or last_over_time(redis_backup_restorable_age_seconds{job!=""}[1d])
            or ALERTS{job!="",alertname="VermilionInstanceDown"}
          )
          or last_over_time(redis_up{job!=""}[1h]) unless on (job, instance) up{job!=""}
          or redis_up{job!=""} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} is down."
          runbook_url: docs/operations/alerts.md#vermilioninstancedown

      # The last line is for servers that have never run, or that left service discovery more than a day ago.
      - alert: VermilionAllServersDown
        expr: |
          (
            group by (namespace, job) (
              last_over_time(redis_instance_info{job!="",redis_mode!="sentinel"}[1d])
              or ALERTS{job!="",alertname="VermilionAllServersDown"} and on (job) up{job!=""}
            )
            unless on (job) redis_instance_info{job!="",redis_mode!="sentinel"}
          )
          or on () absent(redis_instance_info{job!="",redis_mode!="sentinel"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No server of {{ or $labels.job \"any job\" }} is running."
          runbook_url: docs/operations/alerts.md#vermilionallserversdown

      # Sentinels, clusters and Raft groups have alerts of their own.
      - alert: VermilionNoMaster
        expr: |
          group by (namespace, job) (redis_master_link_up{job!=""} == 0)
          unless on (job) (
            redis_instance_info{job!="",role="master"}
            or redis_sentinel_master_status{job!=""}
            or redis_cluster_state{job!=""}
            or vermilion_raft_ready{job!=""}
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Only replicas of {{ $labels.job }} are running."
          runbook_url: docs/operations/alerts.md#vermilionnomaster

      - alert: VermilionRestarted
        expr: changes(redis_start_time_seconds{job!=""}[10m]) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has restarted."
          runbook_url: docs/operations/alerts.md#vermilionrestarted

      # A server with a tier always uses most of maxmemory. So does one with cache databases, but their keys make way.
      - alert: VermilionMemoryFull
        expr: |
          (
            (redis_memory_used_bytes{job!=""} - vermilion_cache_memory_bytes{job!=""} or redis_memory_used_bytes{job!=""})
            / (
              redis_memory_max_bytes{job!=""} > 0
              and on (job, instance) redis_instance_info{job!="",maxmemory_policy="noeviction"}
              or vermilion_implicit_maxmemory_bytes{job!=""} > 0
              unless on (job, instance) redis_instance_info{job!="",maxmemory_policy=~"(allkeys|volatile)-.*"}
            ) > 0.9
          )
          unless on (job, instance) vermilion_tier_state{job!=""}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} uses more than 90% of its memory, and does not evict."
          runbook_url: docs/operations/alerts.md#vermilionmemoryfull

      - alert: VermilionTierFull
        expr: |
          (
            vermilion_tier_live_bytes{job!=""} > 0.9 * vermilion_tier_capacity_bytes{job!=""}
            or max without (state) (vermilion_tier_state{job!="",state=~"full|nothing-to-spill"})
          )
          and on (job, instance) redis_instance_info{job!="",maxmemory_policy="noeviction"}
          unless on (job, instance) (
            vermilion_cache_memory_bytes{job!=""} > 0.1 * redis_memory_used_bytes{job!=""}
            or vermilion_cache_cold_bytes{job!=""} > 0.1 * vermilion_tier_capacity_bytes{job!=""}
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} can move little more to its tier, and does not evict."
          runbook_url: docs/operations/alerts.md#vermiliontierfull

      # A cache on a full disk is often ready, because evictions make room. Its capacity, normally near 7/8, stays low.
      - alert: VermilionTierDiskFailing
        expr: |
          max without (state) (vermilion_tier_state{job!="",state=~"disk-full|write-error"})
          or vermilion_tier_capacity_bytes{job!=""} < 0.8 * vermilion_tier_max_size_bytes{job!=""}
          or increase(vermilion_tier_write_errors_total{job!=""}[5m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of the tier of {{ $labels.instance }} of {{ $labels.job }} is full or failing."
          runbook_url: docs/operations/alerts.md#vermiliontierdiskfailing

      - alert: VermilionImportMode
        expr: vermilion_import_mode{job!=""} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} is in import-mode, and neither evicts nor expires keys."
          runbook_url: docs/operations/alerts.md#vermilionimportmode

      # The counter of an error appears with the first such error, which increase does not see.
      - alert: VermilionWritesRefused
        expr: |
          increase(redis_errors_total{job!="",err=~"OOM|MISCONF|NOREPLICAS"}[5m]) > 0
          or (
            redis_errors_total{job!="",err=~"OOM|MISCONF|NOREPLICAS"} unless redis_errors_total{job!=""} offset 5m
          ) and on (job, instance) redis_up{job!=""} offset 5m == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} refuses writes with {{ $labels.err }}."
          runbook_url: docs/operations/alerts.md#vermilionwritesrefused

      - alert: VermilionConnectionsRefused
        expr: increase(redis_rejected_connections_total{job!=""}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} refuses connections."
          runbook_url: docs/operations/alerts.md#vermilionconnectionsrefused

      - alert: VermilionSaveFailed
        expr: |
          redis_rdb_last_bgsave_status{job!=""} == 0
          or (redis_aof_last_write_status{job!=""} == 0 unless vermilion_raft_log_write_status{job!=""})
          or redis_aof_last_bgrewrite_status{job!=""} == 0
          or vermilion_journal_last_write_status{job!=""} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} cannot save its data."
          runbook_url: docs/operations/alerts.md#vermilionsavefailed

      - alert: VermilionSlowCommands
        expr: |
          histogram_quantile(0.99, sum without (cmd) (rate(redis_commands_latencies_usec_bucket{job!=""}[5m]))) > 10000
          and rate(redis_commands_processed_total{job!=""}[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the commands on {{ $labels.instance }} of {{ $labels.job }} take over 10 ms."
          runbook_url: docs/operations/alerts.md#vermilionslowcommands

      - alert: VermilionIndexFailed
        expr: vermilion_search_index_failed{job!=""} == 1
        labels: {severity: warning}
        annotations:
          summary: "The search index {{ $labels.index }} on {{ $labels.instance }} of {{ $labels.job }} has failed."
          runbook_url: docs/operations/alerts.md#vermilionindexfailed

      - alert: VermilionWritesNotApplied
        expr: redis_unexpected_error_replies{job!=""} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} could not apply a command from its master or its AOF."
          runbook_url: docs/operations/alerts.md#vermilionwritesnotapplied

      - alert: VermilionIndexNotLoaded
        expr: vermilion_definition_load_errors_total{job!=""} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} could not load the definition of a search index."
          runbook_url: docs/operations/alerts.md#vermilionindexnotloaded

      # The followers in a Raft group have alerts of their own.
      - alert: VermilionReplicaDisconnected
        expr: |
          max without (master_host, master_port) (redis_master_link_up{job!=""}) == 0
          unless ignoring (shard) vermilion_raft_ready{job!=""}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replica {{ $labels.instance }} of {{ $labels.job }} does not follow its master."
          runbook_url: docs/operations/alerts.md#vermilionreplicadisconnected

      # By default a master yields for at most a minute, which is too short for the alerts of Sentinels and clusters.
      - alert: VermilionMasterYielding
        expr: max without (state) (vermilion_repl_rollback_state{job!="",state="yielding"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The master {{ $labels.instance }} of {{ $labels.job }} has lost writes, and has not been replaced."
          runbook_url: docs/operations/alerts.md#vermilionmasteryielding

      - alert: VermilionWritesHeld
        expr: max without (reason) (vermilion_repl_write_hold{job!="",reason!="none"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The master {{ $labels.instance }} of {{ $labels.job }} holds its writes, because it may have been replaced."
          runbook_url: docs/operations/alerts.md#vermilionwritesheld

      - alert: VermilionCopyKept
        expr: vermilion_repl_kept_copies{job!=""} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has kept a file with data that it may lack now."
          runbook_url: docs/operations/alerts.md#vermilioncopykept

  - name: vermilion-sentinel
    rules:
      - alert: VermilionSentinelMasterDown
        expr: max by (namespace, job, master_name) (redis_sentinel_master_status{job!=""}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The master {{ $labels.master_name }} of {{ $labels.job }} is down, and has not been replaced."
          runbook_url: docs/operations/alerts.md#vermilionsentinelmasterdown

      - alert: VermilionSentinelCannotFailOver
        expr: |
          max by (namespace, job, master_name) (redis_sentinel_master_ckquorum_status{job!=""}) == 0
          or max by (namespace, job, master_name) (redis_sentinel_master_ok_slaves{job!=""}) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The Sentinels of {{ $labels.job }} could not replace the master {{ $labels.master_name }}."
          runbook_url: docs/operations/alerts.md#vermilionsentinelcannotfailover

      - alert: VermilionSentinelNodeUnreachable
        expr: |
          group by (namespace, job, master_name) (
            redis_sentinel_master_ok_slaves{job!=""} < redis_sentinel_master_slaves{job!=""}
            or redis_sentinel_master_ok_sentinels{job!=""} < redis_sentinel_master_sentinels{job!=""}
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A replica or Sentinel of {{ $labels.master_name }} in {{ $labels.job }} is unreachable."
          runbook_url: docs/operations/alerts.md#vermilionsentinelnodeunreachable

      - alert: VermilionSentinelTilt
        expr: redis_sentinel_tilt{job!=""} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The Sentinel {{ $labels.instance }} of {{ $labels.job }} stays in TILT mode."
          runbook_url: docs/operations/alerts.md#vermilionsentineltilt

  - name: vermilion-cluster
    rules:
      # One node that sees a working cluster is enough, because a new or isolated node reports a failure too.
      - alert: VermilionClusterDown
        expr: max by (namespace, job) (redis_cluster_state{job!=""} * redis_cluster_slots_ok{job!=""}) < 16384
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster {{ $labels.job }} does not serve all slots."
          runbook_url: docs/operations/alerts.md#vermilionclusterdown

      - alert: VermilionClusterNodeUnreachable
        expr: max by (namespace, job) (redis_cluster_nodes_fail{job!=""} + redis_cluster_nodes_pfail{job!=""}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A node of the cluster {{ $labels.job }} is unreachable."
          runbook_url: docs/operations/alerts.md#vermilionclusternodeunreachable

  # In a durable cluster, the label shard tells the groups apart.
  - name: vermilion-raft
    rules:
      - alert: VermilionRaftNoLeader
        expr: max by (namespace, job, shard) (vermilion_raft_is_leader{job!=""} * vermilion_raft_ready{job!=""}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            The Raft group {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }}
            has no leader that accepts writes.
          runbook_url: docs/operations/alerts.md#vermilionraftnoleader

      - alert: VermilionRaftVoterMissing
        expr: |
          group by (namespace, job, shard) (
            vermilion_raft_voters_reachable{job!=""} < vermilion_raft_nodes{job!=""}
            and vermilion_raft_is_leader{job!=""} == 1
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The Raft group {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }}
            tolerates fewer failures than it should.
          runbook_url: docs/operations/alerts.md#vermilionraftvotermissing

      - alert: VermilionRaftNodeNotReady
        expr: vermilion_raft_ready{job!=""} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The Raft node {{ $labels.instance }} of {{ $labels.job }} does not serve clients."
          runbook_url: docs/operations/alerts.md#vermilionraftnodenotready

      - alert: VermilionRaftLogNotWritable
        expr: vermilion_raft_log_write_status{job!=""} == 0
        labels: {severity: critical}
        annotations:
          summary: "The Raft node {{ $labels.instance }} of {{ $labels.job }} cannot write its log."
          runbook_url: docs/operations/alerts.md#vermilionraftlognotwritable

      - alert: VermilionRaftLogGrows
        expr: |
          vermilion_raft_log_bytes{job!=""} > ignoring (shard) group_left ()
          2 * (
            redis_memory_used_bytes{job!=""} + vermilion_tier_live_bytes{job!=""} or redis_memory_used_bytes{job!=""}
          ) + 1e9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The log of the Raft node {{ $labels.instance }} of {{ $labels.job }} keeps growing."
          runbook_url: docs/operations/alerts.md#vermilionraftloggrows

      - alert: VermilionRaftDatasetBroken
        expr: |
          vermilion_raft_dataset_broken{job!=""} == 1
          or increase(vermilion_raft_dataset_defects_total{job!=""}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The dataset of the Raft node {{ $labels.instance }} of {{ $labels.job }} is or was broken."
          runbook_url: docs/operations/alerts.md#vermilionraftdatasetbroken

      - alert: VermilionRaftLogForked
        expr: vermilion_raft_forked_logs{job!=""} > 0
        labels: {severity: critical}
        annotations:
          summary: "The Raft node {{ $labels.instance }} of {{ $labels.job }} keeps writes that its group has lost."
          runbook_url: docs/operations/alerts.md#vermilionraftlogforked

      - alert: VermilionRaftNodeDiverged
        expr: increase(vermilion_raft_verify_mismatches_total{job!=""}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A verification on {{ $labels.instance }} of {{ $labels.job }} has found different data."
          runbook_url: docs/operations/alerts.md#vermilionraftnodediverged

      - alert: VermilionRaftFrequentElections
        expr: max by (namespace, job, shard) (increase(vermilion_raft_leader_changes_total{job!=""}[1h])) > 5
        labels: {severity: warning}
        annotations:
          summary: >-
            The Raft group {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }}
            has changed its leader more than five times in an hour.
          runbook_url: docs/operations/alerts.md#vermilionraftfrequentelections

      - alert: VermilionRaftFollowerLags
        expr: max by (namespace, job, shard) (vermilion_raft_max_follower_lag{job!=""}) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A follower in the Raft group {{ $labels.job }}{{ with $labels.shard }}/{{ . }}{{ end }}
            is far behind the leader.
          runbook_url: docs/operations/alerts.md#vermilionraftfollowerlags

      - alert: VermilionRaftSlowDisk
        expr: |
          rate(vermilion_raft_fsync_usec_sum{job!=""}[5m]) / rate(vermilion_raft_fsync_usec_count{job!=""}[5m]) > 40000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A write to the Raft log takes over 40 ms on {{ $labels.instance }} of {{ $labels.job }}."
          runbook_url: docs/operations/alerts.md#vermilionraftslowdisk

      - alert: VermilionRaftSlowFollower
        expr: |
          rate(vermilion_raft_round_trip_usec_sum{job!=""}[5m])
            / rate(vermilion_raft_round_trip_usec_count{job!=""}[5m]) > 100000
          and on (namespace, job, instance)
            (vermilion_raft_is_leader{job!=""} == 1 unless vermilion_raft_standbys{job!=""} > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} takes over 100 ms to answer the leader of {{ $labels.job }}."
          runbook_url: docs/operations/alerts.md#vermilionraftslowfollower

      - alert: VermilionRaftSlowCommits
        expr: |
          rate(vermilion_raft_commit_usec_sum{job!=""}[5m])
            / rate(vermilion_raft_commit_usec_count{job!=""}[5m]) > 100000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Writes wait over 100 ms for their commit on {{ $labels.instance }} of {{ $labels.job }}."
          runbook_url: docs/operations/alerts.md#vermilionraftslowcommits

      # The lag is -1 if it is unknown.
      - alert: VermilionRaftStandbyLags
        expr: |
          group by (namespace, job) (
            (vermilion_raft_standby_lag_seconds{job!=""} > 30 or vermilion_raft_standby_lag_seconds{job!=""} < 0)
            and vermilion_raft_standbys{job!=""} > 0
            and vermilion_raft_is_leader{job!=""} == 1
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No standby of the Raft group {{ $labels.job }} has its recent writes."
          runbook_url: docs/operations/alerts.md#vermilionraftstandbylags

  # Only leaders count, because a follower that is cut off keeps its last view of the cluster.
  - name: vermilion-durable-cluster
    rules:
      - alert: VermilionShardDown
        expr: |
          group by (namespace, job) (vermilion_raft_shards_down{job!=""} > 0 and vermilion_raft_is_leader{job!=""} == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A shard of the cluster {{ $labels.job }} is down, or cut off from another."
          runbook_url: docs/operations/alerts.md#vermilionsharddown

      - alert: VermilionShardFenced
        expr: |
          group by (namespace, job, shard) (
            vermilion_raft_shard_fenced{job!=""} > 0 and vermilion_raft_is_leader{job!=""} == 1
          )
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The shard {{ $labels.shard }} of {{ $labels.job }} waits for the other shards, and serves no slots."
          runbook_url: docs/operations/alerts.md#vermilionshardfenced

      - alert: VermilionSlotsOffered
        expr: |
          group by (namespace, job, shard) (
            vermilion_raft_slots_offered{job!=""} > 0 and vermilion_raft_is_leader{job!=""} == 1
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The shard {{ $labels.shard }} of {{ $labels.job }} cannot finish handing over some slots."
          runbook_url: docs/operations/alerts.md#vermilionslotsoffered

      - alert: VermilionSlotsMissed
        expr: |
          group by (namespace, job, shard) (
            vermilion_raft_slots_missed{job!=""} > 0 and vermilion_raft_is_leader{job!=""} == 1
          )
        labels: {severity: critical}
        annotations:
          summary: "The shard {{ $labels.shard }} of {{ $labels.job }} has closed slots that may have lost keys."
          runbook_url: docs/operations/alerts.md#vermilionslotsmissed

      - alert: VermilionShardsDiffer
        expr: |
          group by (namespace, job) (
            vermilion_raft_shard_differences{job!=""} > 0 and vermilion_raft_is_leader{job!=""} == 1
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The shards of {{ $labels.job }} differ in their users, settings or functions."
          runbook_url: docs/operations/alerts.md#vermilionshardsdiffer

  - name: vermilion-backup
    rules:
      - alert: VermilionBackupBehind
        expr: redis_backup_restorable_age_seconds{job!=""} > 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The latest writes are missing from the backup {{ $labels.instance }} of {{ $labels.job }}."
          runbook_url: docs/operations/alerts.md#vermilionbackupbehind

      - alert: VermilionBackupMissing
        expr: |
          group by (namespace, job) (
            last_over_time(redis_backup_restorable_age_seconds{job!=""}[1d])
            or ALERTS{job!="",alertname="VermilionBackupMissing"} and on (job) up{job!=""} == 0
          )
          unless on (job) redis_backup_restorable_age_seconds{job!=""}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No backup of {{ $labels.job }} is running."
          runbook_url: docs/operations/alerts.md#vermilionbackupmissing

      - alert: VermilionBackupErrors
        expr: |
          sum without (shard) (increase(redis_backup_base_errors_total{job!=""}[6h])) > 3
          or increase(redis_backup_maintenance_errors_total{job!=""}[6h]) > 3
        labels: {severity: warning}
        annotations:
          summary: "The backup {{ $labels.instance }} of {{ $labels.job }} fails to take bases, or to merge or prune."
          runbook_url: docs/operations/alerts.md#vermilionbackuperrors

      - alert: VermilionBackupUnverified
        expr: |
          redis_backup_verification_failed{job!=""} == 1
          or redis_backup_verification_age_seconds{job!=""} > 2 * redis_backup_verification_interval_seconds{job!=""}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The backup {{ $labels.instance }} of {{ $labels.job }} may not be restorable."
          runbook_url: docs/operations/alerts.md#vermilionbackupunverified

      - alert: VermilionBackupUndecided
        expr: redis_backup_undecided_timelines{job!=""} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The backup {{ $labels.instance }} has writes that {{ $labels.job }} may have lost."
          runbook_url: docs/operations/alerts.md#vermilionbackupundecided
