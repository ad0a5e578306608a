package metrics

import (
	"strings"
	"sync"
)

// metricSpec describes the metric for an INFO field.
type metricSpec struct {
	metric          string // the full name
	kind            Kind
	hasMasterLabels bool // the metric has labels for the host and port of this replica's master
}

// specs maps numeric INFO fields to their metrics. The map is built on the first scrape, since most servers are never
// scraped.
//
// The used_cpu_*_main_thread fields are omitted. Each scrape may run on a different thread, so their values would not
// form a consistent counter.
var specs = sync.OnceValue(func() map[string]metricSpec {
	all := map[string]metricSpec{}
	for _, t := range []struct {
		table, prefix string
		metricSpec
	}{
		{gauges, "redis_", metricSpec{kind: Gauge}},
		{counters, "redis_", metricSpec{kind: Counter}},
		{masterLinkGauges, "redis_", metricSpec{kind: Gauge, hasMasterLabels: true}},
		{expiryStreamCounters, "vermilion_", metricSpec{kind: Counter}},
		{replicationGauges, "vermilion_", metricSpec{kind: Gauge}},
		{cacheGauges, "vermilion_", metricSpec{kind: Gauge}},
		{cacheCounters, "vermilion_", metricSpec{kind: Counter}},
		{journalGauges, "vermilion_", metricSpec{kind: Gauge}},
		{compressionGauges, "vermilion_", metricSpec{kind: Gauge}},
		{compressionCounters, "vermilion_", metricSpec{kind: Counter}},
		{tierGauges, "vermilion_", metricSpec{kind: Gauge}},
		{tierCounters, "vermilion_", metricSpec{kind: Counter}},
		{loadingCounters, "vermilion_", metricSpec{kind: Counter}},
		{auditCounters, "vermilion_", metricSpec{kind: Counter}},
		{auditGauges, "vermilion_", metricSpec{kind: Gauge}},
		{unauthenticatedGauges, "vermilion_", metricSpec{kind: Gauge}},
		{unauthenticatedCounters, "vermilion_", metricSpec{kind: Counter}},
		{raftGauges, "vermilion_", metricSpec{kind: Gauge}},
		{raftCounters, "vermilion_", metricSpec{kind: Counter}},
	} {
		for line := range strings.Lines(t.table) {
			if words := strings.Fields(line); len(words) != 0 {
				all[words[0]] = metricSpec{t.prefix + words[len(words)-1], t.kind, t.hasMasterLabels}
			}
		}
	}
	return all
})

// In the following tables, each line starts with an INFO field. If the metric has a different name, that name follows,
// without its prefix.

const loadingCounters = `
definition_load_errors definition_load_errors_total
`

const auditCounters = `
audit_records_suppressed audit_records_suppressed_total
audit_records_dropped audit_records_dropped_total
`

const auditGauges = `
audit_queued_bytes
`

const unauthenticatedGauges = `
unauthenticated_connections
unauthenticated_memory unauthenticated_memory_bytes
unauthenticated_memory_limit unauthenticated_memory_limit_bytes
`

const unauthenticatedCounters = `
unauthenticated_evictions unauthenticated_evictions_total
unauthenticated_timeouts unauthenticated_timeouts_total
`

const replicationGauges = `
connected_backups
implicit_maxmemory implicit_maxmemory_bytes
import_mode
repl_kept_copies
repl_kept_copies_bytes
`

const cacheGauges = `
used_memory_cache cache_memory_bytes
cache_cold_bytes
`

const cacheCounters = `
cache_hits cache_hits_total
cache_misses cache_misses_total
`

const journalGauges = `
journal_enabled
journal_active
journal_last_write_status
journal_current_size journal_current_size_bytes
`

const compressionGauges = `
compressed_values
compressed_values_plain_bytes
compressed_values_bytes
compression_saved_bytes
compression_dictionaries
compression_dictionary_bytes
`

const compressionCounters = `
total_compressions compressions_total
total_decompressions decompressions_total
compression_cpu_milliseconds compression_cpu_time_ms_total
decompression_cpu_milliseconds decompression_cpu_time_ms_total
`

const tierGauges = `
tier_direct_io
tier_cold_keys
tier_live_bytes
tier_capacity_bytes
tier_file_bytes
tier_max_size tier_max_size_bytes
tier_buffer_bytes
tier_waiting_writers
`

const tierCounters = `
tier_spills tier_spills_total
tier_promotions tier_promotions_total
tier_cold_hits tier_cold_hits_total
tier_reads tier_reads_total
tier_read_bytes tier_read_bytes_total
tier_read_usec tier_read_usec_total
tier_blocking_reads tier_blocking_reads_total
tier_write_waits tier_write_waits_total
tier_written_bytes tier_written_bytes_total
tier_write_errors tier_write_errors_total
tier_cleaned_segments tier_cleaned_segments_total
tier_relocated_bytes tier_relocated_bytes_total
`

const raftCounters = `
raft_dataset_defects raft_dataset_defects_total
raft_dataset_repairs raft_dataset_repairs_total
raft_dropped_messages raft_dropped_messages_total
raft_failed_logins raft_failed_logins_total
raft_failed_rewinds raft_failed_rewinds_total
raft_leader_changes raft_leader_changes_total
raft_proxy_lost_clients raft_proxy_lost_clients_total
raft_proxy_resumed_clients raft_proxy_resumed_clients_total
raft_rewinds raft_rewinds_total
raft_verify_mismatches raft_verify_mismatches_total
`

const raftGauges = `
raft_is_leader
raft_serves_as_leader
raft_ready
raft_term
raft_has_quorum
raft_nodes
raft_voters
raft_voters_reachable
raft_learners
raft_replaced
raft_standbys
raft_standbys_reachable
raft_standby_lag_seconds
raft_unapplied_changes
raft_log_format
raft_commit_index
raft_dataset_broken
raft_forked_logs
raft_applied_index
raft_snapshot_index
raft_max_follower_lag
raft_uncommitted_bytes
raft_write_limit
raft_relay_links
raft_proxy_clients
raft_log_bytes
raft_log_write_status
raft_last_verified_time
raft_last_slow_commit_time
raft_last_slow_commit_ms
raft_stripe_max_size
raft_shard_fenced
raft_shards
raft_shards_down
raft_shard_differences
raft_slots
raft_slots_offered
raft_slots_missed
`

const masterLinkGauges = `
master_link_status master_link_up
master_last_io_seconds_ago
master_sync_in_progress
slave_repl_offset
`

const expiryStreamCounters = `
expiry_stream_entries expiry_stream_entries_total
expiry_stream_dropped_entries expiry_stream_dropped_entries_total
expiry_stream_delays expiry_stream_delays_total
`

const counters = `
total_connections_received connections_received_total
total_commands_processed commands_processed_total
total_net_input_bytes net_input_bytes_total
total_net_output_bytes net_output_bytes_total
total_net_repl_input_bytes net_repl_input_bytes_total
total_net_repl_output_bytes net_repl_output_bytes_total
rejected_connections rejected_connections_total
expired_keys expired_keys_total
expired_keys_active expired_keys_active_total
expired_subkeys expired_subkeys_total
expired_subkeys_active expired_subkeys_active_total
expired_fields expired_fields_total
expired_time_cap_reached_count expired_time_cap_reached_total
expire_cycle_cpu_milliseconds expire_cycle_cpu_time_ms_total
evicted_keys evicted_keys_total
blessed_keys
evicted_clients evicted_clients_total
evicted_scripts evicted_scripts_total
total_eviction_exceeded_time eviction_exceeded_time_ms_total
keyspace_hits keyspace_hits_total
keyspace_misses keyspace_misses_total
unexpected_error_replies
total_error_replies
dump_payload_sanitizations
total_reads_processed
total_writes_processed
io_threaded_reads_processed
io_threaded_writes_processed
io_threaded_total_prefetch_batches
io_threaded_total_prefetch_entries
eventloop_cycles eventloop_cycles_total
eventloop_duration_sum eventloop_duration_sum_usec_total
eventloop_duration_cmd_sum eventloop_duration_cmd_sum_usec_total
avg_pipeline_length_sum pipeline_commands_total
avg_pipeline_length_cnt pipelines_total
slowlog_commands_count slowlog_commands_total
slowlog_commands_time_ms_sum slowlog_commands_time_ms_total
aof_rewrites aof_rewrites_total
reply_buffer_shrinks reply_buffer_shrinks_total
reply_buffer_expands reply_buffer_expands_total
client_query_buffer_limit_disconnections client_query_buffer_limit_disconnections_total
client_output_buffer_limit_disconnections client_output_buffer_limit_disconnections_total
acl_access_denied_auth acl_access_denied_auth_total
acl_access_denied_cmd acl_access_denied_cmd_total
acl_access_denied_key acl_access_denied_key_total
acl_access_denied_channel acl_access_denied_channel_total
acl_access_denied_db acl_access_denied_db_total
acl_access_denied_tls_cert acl_access_denied_tls_cert_total
used_cpu_sys cpu_sys_seconds_total
used_cpu_user cpu_user_seconds_total
used_cpu_sys_children cpu_sys_children_seconds_total
used_cpu_user_children cpu_user_children_seconds_total
`

const gauges = `
process_id
uptime_in_seconds
hz
configured_hz
io_threads_active
instantaneous_eventloop_cycles_per_sec
instantaneous_eventloop_duration_usec
tls_server_cert_expires_in_seconds
tls_client_cert_expires_in_seconds
tls_ca_cert_expires_in_seconds

connected_clients
maxclients max_clients
client_recent_max_input_buffer client_recent_max_input_buffer_bytes
client_recent_max_output_buffer client_recent_max_output_buffer_bytes
active_clients
blocked_clients
paused_timeout_milliseconds
tracking_clients
clients_in_timeout_table
pubsub_clients
watching_clients
total_watched_keys
total_blocking_keys
total_blocking_keys_on_nokey

used_memory memory_used_bytes
used_memory_rss memory_used_rss_bytes
used_memory_peak memory_used_peak_bytes
used_memory_overhead memory_used_overhead_bytes
used_memory_startup memory_used_startup_bytes
used_memory_dataset memory_used_dataset_bytes
allocator_allocated allocator_allocated_bytes
allocator_active allocator_active_bytes
allocator_resident allocator_resident_bytes
total_system_memory total_system_memory_bytes
used_memory_lua memory_used_lua_bytes
used_memory_vm_eval memory_used_vm_eval_bytes
used_memory_scripts_eval memory_used_scripts_eval_bytes
number_of_cached_scripts
number_of_functions
number_of_libraries
used_memory_vm_functions memory_used_vm_functions_bytes
used_memory_vm_total memory_used_vm_total
used_memory_functions memory_used_functions_bytes
used_memory_scripts memory_used_scripts_bytes
maxmemory memory_max_bytes
allocator_muzzy allocator_muzzy_bytes
allocator_frag_ratio
allocator_frag_bytes
allocator_rss_ratio
allocator_rss_bytes
mem_fragmentation_ratio
mem_fragmentation_bytes
mem_not_counted_for_evict mem_not_counted_for_eviction_bytes
mem_replication_backlog mem_replication_backlog_bytes
mem_total_replication_buffers mem_total_replication_buffers_bytes
mem_replica_full_sync_buffer mem_replica_full_sync_buffer_bytes
mem_replicas_repl_buffer mem_replicas_repl_buffer_bytes
mem_clients_slaves
mem_clients_normal
mem_overhead_db_hashtable_rehashing mem_overhead_db_hashtable_rehashing_bytes
mem_cluster_links mem_cluster_links_bytes
mem_aof_buffer mem_aof_buffer_bytes
active_defrag_running
lazyfree_pending_objects
lazyfreed_objects

loading loading_dump_file
async_loading
rdb_changes_since_last_save
rdb_bgsave_in_progress
rdb_last_save_time rdb_last_save_timestamp_seconds
rdb_last_bgsave_status
rdb_last_bgsave_time_sec rdb_last_bgsave_duration_sec
rdb_current_bgsave_time_sec rdb_current_bgsave_duration_sec
rdb_saves rdb_saves_total
rdb_saves_consecutive_failures
rdb_last_cow_size rdb_last_cow_size_bytes
rdb_last_load_keys_expired rdb_last_load_expired_keys
rdb_last_load_keys_loaded rdb_last_load_loaded_keys
aof_enabled
aof_rewrite_in_progress
aof_rewrite_scheduled
aof_last_rewrite_time_sec aof_last_rewrite_duration_sec
aof_current_rewrite_time_sec aof_current_rewrite_duration_sec
aof_last_bgrewrite_status
aof_last_write_status
aof_rewrites_consecutive_failures
backup_in_progress
aof_last_cow_size aof_last_cow_size_bytes
module_fork_in_progress
module_fork_last_cow_size
aof_current_size aof_current_size_bytes
aof_base_size aof_base_size_bytes
aof_pending_rewrite
aof_buffer_length
aof_pending_bio_fsync
aof_delayed_fsync

sync_full replica_resyncs_full
sync_partial_ok replica_partial_resync_accepted
sync_partial_err replica_partial_resync_denied
expired_stale_perc expired_stale_percentage
current_eviction_exceeded_time current_eviction_exceeded_time_ms
pubsub_channels
pubsub_patterns
pubsubshard_channels
migrate_cached_sockets migrate_cached_sockets_total
slave_expires_tracked_keys
active_defrag_hits defrag_hits
active_defrag_misses defrag_misses
active_defrag_key_hits defrag_key_hits
active_defrag_key_misses defrag_key_misses
tracking_total_keys
tracking_total_items
tracking_total_prefixes

connected_slaves
replicas_waiting_psync
slave_priority
master_repl_offset
second_repl_offset
repl_backlog_active repl_backlog_is_active
repl_backlog_size replication_backlog_bytes
repl_backlog_first_byte_offset
repl_backlog_histlen repl_backlog_history_bytes
`
