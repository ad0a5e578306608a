package info

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/observe/latency"
	"vermilion/internal/observe/rates"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/channels"
)

func (o *Observer) infoStats(i *infotext.Writer) {
	sum, keys := &o.census.counters, &o.census.keys
	i.Num("total_connections_received", o.engine.Ports.Received.Load())
	i.Num("total_commands_processed", sum.Commands)
	i.Num("instantaneous_ops_per_sec", o.engine.Cron.Rates.Get(rates.Commands))
	replInput, meter := o.engine.Counters.ReplInput.Load(), &o.engine.Cron.Rates
	i.Num("total_net_input_bytes", sum.NetInput+replInput)
	i.Num("total_net_output_bytes", sum.NetOutput+sum.ReplOutput)
	i.Num("total_net_repl_input_bytes", replInput)
	i.Num("total_net_repl_output_bytes", sum.ReplOutput)
	i.Float("instantaneous_input_kbps", meter.KBPerSecond(rates.Input, rates.ReplInput), "")
	i.Float("instantaneous_output_kbps", meter.KBPerSecond(rates.Output, rates.ReplOutput), "")
	i.Float("instantaneous_input_repl_kbps", meter.KBPerSecond(rates.ReplInput), "")
	i.Float("instantaneous_output_repl_kbps", meter.KBPerSecond(rates.ReplOutput), "")
	o.infoRejected(i)
	i.Num("sync_full", o.replicas.FullSyncs)
	i.Num("sync_partial_ok", o.replicas.PartialSyncs)
	i.Num("sync_partial_err", o.replicas.RejectedPartialSyncs)
	o.infoExpiry(i)
	i.Num("evicted_keys", keys.Evicted)
	i.Num("blessed_keys", int64(o.space.CountBlessed(i.Worker)))
	i.Num("evicted_clients", o.engine.Counters.EvictedClients.Load())
	i.Num("evicted_scripts", o.scripts.Lua.Evicted())
	total, current := o.engine.Counters.OverLimit.Times(o.engine.MemoryOverLimit() > 0)
	i.Num("total_eviction_exceeded_time", total.Milliseconds())
	i.Num("current_eviction_exceeded_time", current.Milliseconds())
	i.Num("keyspace_hits", keys.Hits)
	i.Num("keyspace_misses", keys.Misses)
	i.Num("cache_hits", keys.CacheHits)
	i.Num("cache_misses", keys.CacheMisses)
	i.Num("pubsub_channels", int64(o.broker.Pubsub.Count(channels.Channel)))
	i.Num("pubsub_patterns", int64(o.broker.Pubsub.Count(channels.Pattern)))
	i.Num("pubsubshard_channels", int64(o.broker.Pubsub.Count(channels.ShardChannel)))
	i.Num("latest_fork_usec", o.persist.StartPause.Microseconds()) // no fork: the pause to start a snapshot
	i.Num("total_forks", o.persist.Snapshots)                      // Redis forks once per snapshot
	i.Num("migrate_cached_sockets", o.migrateSockets.Count())
	i.Num("slave_expires_tracked_keys", int64(o.space.LocalExpiries(i.Worker)))
	i.Nums(0, "active_defrag_hits", "active_defrag_misses",
		"active_defrag_key_hits", "active_defrag_key_misses", "total_active_defrag_time", "current_active_defrag_time")
	o.infoCompressionWork(i)
	i.Num("tracking_total_keys", o.tracking.Table.Keys.Load())
	i.Num("tracking_total_items", o.tracking.Table.Items.Load())
	i.Num("tracking_total_prefixes", o.tracking.Prefixes.Count.Load())
	o.infoFailures(i)
	i.Num("total_error_replies", sum.Errors)
	i.Num("dump_payload_sanitizations", o.engine.Payloads.Sanitized.Load())
	loops := o.engine.PollStats()
	reads, writes := sum.Reads, int64(loops.Writes)
	i.Num("total_reads_processed", reads)
	i.Num("total_writes_processed", writes)
	if len(o.engine.Loops) == 1 {
		reads, writes = 0, 0 // with a single event loop, there are no I/O threads
	}
	i.Num("io_threaded_reads_processed", reads)
	i.Num("io_threaded_writes_processed", writes)
	i.Num("io_threaded_total_prefetch_batches", sum.Prefetches)
	i.Num("io_threaded_total_prefetch_entries", sum.Prefetched)
	i.Num("client_query_buffer_limit_disconnections", o.engine.Counters.QueryBufferKills.Load())
	i.Num("client_output_buffer_limit_disconnections", sum.OutputBufferKills)
	i.Num("reply_buffer_shrinks", sum.ReplyShrinks)
	i.Num("reply_buffer_expands", sum.ReplyExpands)
	o.infoLoops(i, &loops, sum.CommandNs, sum.BusyTurns, sum.Reads)
	i.Num("avg_pipeline_length_sum", sum.Parsed)
	i.Num("avg_pipeline_length_cnt", sum.Batches)
	i.Float("avg_pipeline_length", float64(sum.Parsed)/float64(max(1, sum.Batches)), "")
	o.infoSlow(i, &sum.Slow)
	o.infoDenials(i)
	o.infoAudit(i)
	if o.engine.Conditions.Any(engine.SamplesClusterChecks) {
		i.Num("cluster_incompatible_ops", keys.ClusterIncompatible)
	}
}

func (o *Observer) infoExpiry(i *infotext.Writer) {
	keys := &o.census.keys
	if o.cfg.Compatibility == config.ValkeyCompatible {
		i.Num("expired_fields", keys.ExpiredElements)
	} else {
		i.Num("expired_subkeys", keys.ExpiredElements)
		i.Num("expired_subkeys_active", keys.ExpiredElementsActive)
	}
	i.Num("expired_keys", keys.Expired)
	i.Num("expired_keys_active", keys.ExpiredActive)
	i.Num("expiry_stream_entries", keys.ExpiryEntries)
	i.Num("expiry_stream_dropped_entries", keys.DroppedExpiryEntries)
	i.Num("expiry_stream_delays", keys.DelayedExpiries)
	i.Float("expired_stale_perc", o.stalePercent(i.Worker), "")
	i.Num("expired_time_cap_reached_count", keys.ExpireTimeCapReached)
	i.Num("expire_cycle_cpu_milliseconds", keys.ActiveExpireNs/1e6)
}

// infoFailures writes the fields about data that could not be loaded or replicated.
func (o *Observer) infoFailures(i *infotext.Writer) {
	i.Num("unexpected_error_replies", o.engine.Counters.UnexpectedErrors.Load())
	i.Num("definition_load_errors", o.engine.Counters.DefinitionErrors.Load())
	i.Word(replication.FailureField, string(o.engine.Counters.FirstFailure()))
}

func (o *Observer) infoRejected(i *infotext.Writer) {
	i.Num("rejected_connections", o.engine.Ports.Rejected.Load())
	if o.cfg.PrioritySubnets != "" {
		i.Num("rejected_priority_connections", o.engine.Ports.RejectedPreferred.Load())
	}
	budget := o.engine.Ports.Preauth.Stats()
	i.Num("unauthenticated_connections", budget.Connections)
	i.Num("unauthenticated_memory", budget.Bytes)
	i.Num("unauthenticated_memory_limit", budget.MaxBytes)
	i.Num("unauthenticated_evictions", budget.Evictions)
	i.Num("unauthenticated_timeouts", budget.Timeouts)
}

func (o *Observer) infoDenials(i *infotext.Writer) {
	i.Num("acl_access_denied_auth", o.engine.Diagnostics.ACLLog.Denials(acl.DeniedLogin))
	i.Num("acl_access_denied_cmd", o.engine.Diagnostics.ACLLog.Denials(acl.DeniedCommand))
	i.Num("acl_access_denied_key", o.engine.Diagnostics.ACLLog.Denials(acl.DeniedKey))
	i.Num("acl_access_denied_channel", o.engine.Diagnostics.ACLLog.Denials(acl.DeniedChannel))
	i.Num("acl_access_denied_tls_cert", o.engine.Diagnostics.ACLLog.Denials(acl.DeniedCertificate))
	if o.cfg.Compatibility == config.ValkeyCompatible {
		i.Num("acl_access_denied_db", o.engine.Diagnostics.ACLLog.Denials(acl.DeniedDatabase))
	}
}

func (o *Observer) infoAudit(i *infotext.Writer) {
	if log := o.engine.Diagnostics.Audit; log != nil {
		stats := log.Stats()
		i.Num("audit_records_suppressed", stats.Suppressed)
		i.Num("audit_records_dropped", stats.Dropped)
		i.Num("audit_queued_bytes", stats.QueuedBytes)
	}
}

// infoSlow writes the slow log statistics, which Valkey does not have.
func (o *Observer) infoSlow(i *infotext.Writer, slow *engine.SlowStats) {
	if o.cfg.Compatibility == config.ValkeyCompatible {
		return
	}
	i.Num("slowlog_commands_count", slow.Count)
	i.Float("slowlog_commands_time_ms_max", float64(slow.MaxUs)/1000, "")
	i.Float("slowlog_commands_time_ms_sum", float64(slow.SumUs)/1000, "")
}

// infoLoops writes the event loop statistics, summed over all loops.
func (o *Observer) infoLoops(i *infotext.Writer, loops *netpoll.Stats, commandNs, busyTurns, clientEvents int64) {
	turns, work := o.engine.Cron.Rates.Get(rates.Turns), o.engine.Cron.Rates.Get(rates.Work)
	i.Num("eventloop_cycles", int64(loops.Turns))
	i.Num("eventloop_duration_sum", loops.CPUTime.Microseconds())
	i.Num("eventloop_duration_cmd_sum", commandNs/1000)
	i.Num("instantaneous_eventloop_cycles_per_sec", turns)
	i.Num("instantaneous_eventloop_duration_usec", work/max(1, turns))
	i.Num("eventloop_cycles_with_clients_processing", busyTurns)
	i.Num("total_client_processing_events", clientEvents)
}

func (o *Observer) infoDebug(i *infotext.Writer) {
	sum, lua := &o.census.counters, &o.census.lua
	i.Num("eventloop_duration_aof_sum", sum.AOFWriteNs/1000)
	i.Num("eventloop_duration_cron_sum", o.engine.Counters.CronNs.Load()/1000)
	i.Num("eventloop_duration_max", sum.MaxTurnNs/1000)
	i.Num("eventloop_cmd_per_cycle_max", sum.MaxTurnCommands)
	for _, name := range []string{"allocator_allocated_lua", "allocator_active_lua", "allocator_resident_lua"} {
		// the Go heap has no separate allocated, active and resident sizes for Lua
		i.Num(name, lua.ScriptsVM+lua.FunctionsVM)
	}
	i.Num("allocator_frag_bytes_lua", 0)
}

// stalePercent estimates the percentage of keys with a TTL that have expired but are not yet deleted.
func (o *Observer) stalePercent(w *keyspace.Worker) float64 {
	if !o.engine.Cron.ExpireBehind.Load() {
		return 0
	}
	volatile, stale := 0, 0.0
	for db := range o.space.UsedDBs {
		_, staleInDB := db.EstimateTTL(w)
		volatile += db.Volatile(w)
		stale += staleInDB
	}
	return 100 * stale / float64(max(1, volatile))
}

func (o *Observer) infoCommandStats(i *infotext.Writer) {
	infoCommands(i, o.engine.CommandStats(i.Worker, false), o.cfg.Compatibility == config.RedisCompatible)
}

// infoCompressionWork writes the counters of value compression.
func (o *Observer) infoCompressionWork(i *infotext.Writer) {
	work := o.compression.Work(i.Worker)
	i.Num("total_compressions", work.Compressions)
	i.Num("total_decompressions", work.Decompressions)
	i.Num("compression_cpu_milliseconds", o.census.keys.CompressionNs/1e6)
	i.Num("decompression_cpu_milliseconds", work.DecompressionTime.Milliseconds())
}

// infoCommands writes the per-command statistics. If withSlowlog is set, it includes the slow log statistics.
func infoCommands(i *infotext.Writer, stats engine.CommandStats, withSlowlog bool) {
	stats.Each(func(row *cmdtable.Row, t *engine.RowStats) {
		usec, perCall := t.Ns/1000, 0.0
		if t.Calls != 0 {
			perCall = float64(usec) / float64(t.Calls)
		}
		text := fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			t.Calls, usec, perCall, t.Rejected, t.Failed)
		if s := t.Slow; withSlowlog && s.Count != 0 {
			text += fmt.Sprintf(",slowlog_count=%d,slowlog_time_ms_sum=%.2f,slowlog_time_ms_max=%.2f",
				s.Count, float64(s.SumUs)/1000, float64(s.MaxUs)/1000)
		}
		i.Word("cmdstat_"+row.FullName(), text)
	})
}

// safeInfoName replaces the characters that are reserved by INFO's format.
var safeInfoName = strings.NewReplacer("#", "_", ":", "_", "\n", "_", "\r", "_")

func (o *Observer) infoErrorStats(i *infotext.Writer) {
	sum := o.census.errors
	for _, word := range slices.Sorted(maps.Keys(sum)) {
		i.Word("errorstat_"+safeInfoName.Replace(word), fmt.Sprintf("count=%d", sum[word]))
	}
}

func (o *Observer) infoLatencyStats(i *infotext.Writer) {
	if o.cfg.LatencyTracking {
		infoLatencies(i, o.engine.CommandStats(i.Worker, true), o.cfg.LatencyTrackingInfoPercentiles)
	}
	if o.group != nil {
		infoRaftLatencies(i, o.group.Timings(), o.cfg.LatencyTrackingInfoPercentiles)
	}
}

func infoLatencies(i *infotext.Writer, stats engine.CommandStats, percentiles []float64) {
	stats.Each(func(row *cmdtable.Row, t *engine.RowStats) {
		if t.Hist != nil {
			i.Word("latency_percentiles_usec_"+row.FullName(), formatPercentiles(t.Hist, percentiles))
		}
	})
}

// formatPercentiles returns percentiles of durations in ns as the value of an INFO field, in microseconds.
func formatPercentiles(h *latency.Counts, percentiles []float64) string {
	text := make([]byte, 0, 64)
	for n, p := range percentiles {
		if n != 0 {
			text = append(text, ',')
		}
		text = append(text, "p"+config.FormatPercentile(p)+"="...)
		text = strconv.AppendFloat(text, float64(h.Percentile(p))/1000, 'f', 3, 64)
	}
	return string(text)
}

func (o *Observer) infoKeyspace(i *infotext.Writer) {
	subexpiry := "subexpiry"
	if o.cfg.Compatibility == config.ValkeyCompatible {
		subexpiry = "keys_with_volatile_items"
	}
	for db := range o.space.UsedDBs {
		if size := db.Size(i.Worker); size.Keys != 0 {
			i.Row("db", db.Index, []string{"keys", "expires", "avg_ttl", subexpiry}, int64(size.Keys),
				int64(size.Volatile), o.averageTTL(i.Worker, db.Index, size.Volatile), int64(size.VolatileElements))
		}
	}
}

// Sampling TTLs reads keys that are rarely in the CPU cache. In a database that has at least minKeysToReuseTTL keys
// with an expiry, the average changes slowly, so an estimate is reused for ttlEstimateLifetime.
const (
	minKeysToReuseTTL   = 1000
	ttlEstimateLifetime = 100 * time.Millisecond
)

// ttlEstimate is a recent value of avg_ttl.
type ttlEstimate struct {
	average int64 // ms
	until   time.Time
}

// averageTTL estimates the average TTL in ms of database n, which has the given number of keys with an expiry.
func (o *Observer) averageTTL(w *keyspace.Worker, n, volatile int) int64 {
	if volatile == 0 {
		return 0
	}
	recent, now := &o.recentTTLs[n], time.Now()
	if volatile < minKeysToReuseTTL || now.After(recent.until) {
		recent.average, _ = o.space.DB(n).EstimateTTL(w)
		recent.until = now.Add(ttlEstimateLifetime)
	}
	return recent.average
}
