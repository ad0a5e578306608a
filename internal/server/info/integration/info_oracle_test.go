package integration_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

// notCompared lists fields that are newer than the reference server, depend on its build, or exist only in Vermilion.
var notCompared = strings.Fields(`
	module io_thread_1 vermilion_version event_loops_active config_overrides connected_backups repl_move_notes
	journal_enabled journal_active journal_last_write_status journal_current_size
	repl_write_hold repl_rollback_state repl_lineage repl_kept_copies repl_kept_copies_bytes
	compressed_values compressed_values_plain_bytes compressed_values_bytes compression_saved_bytes
	compression_dictionaries compression_dictionary_bytes
	total_compressions total_decompressions compression_cpu_milliseconds decompression_cpu_milliseconds
	definition_load_errors repl_first_failure import_mode implicit_maxmemory
	cache_databases cache_policy used_memory_cache cache_cold_bytes cache_hits cache_misses
	unauthenticated_connections unauthenticated_memory unauthenticated_memory_limit
	unauthenticated_evictions unauthenticated_timeouts
	mem_replica_full_sync_buffer expired_subkeys expired_subkeys_active
	expired_keys_active expiry_stream_entries expiry_stream_dropped_entries expiry_stream_delays
	mem_clients_normal_shared mem_clients_normal_unshared used_memory_peak_time
	active_clients
	rdb_saves_consecutive_failures
	eventloop_cycles_with_clients_processing total_client_processing_events
	avg_pipeline_length_sum avg_pipeline_length_cnt avg_pipeline_length
	blessed_keys backup_in_progress
	io_threaded_total_prefetch_batches io_threaded_total_prefetch_entries
	slowlog_commands_count slowlog_commands_time_ms_max slowlog_commands_time_ms_sum
	acl_access_denied_tls_cert`)

// newSections removes the headings of sections newer than the reference server. They are empty in this test.
var newSections = strings.NewReplacer("\r\n# Hotkeys\r\n", "", "\r\n# Streams\r\n", "")

// usersSection matches a section that Redis does not have.
var usersSection = regexp.MustCompile(`\r\n# Users\r\n(.+\r\n)*`)

func TestInfoFieldsAgainstRedis(t *testing.T) {
	oracle := oracletest.StartReal(t, oracletest.Redis8)
	ours := servertest.Start(t, 2).Dial()
	// Redis lists command and error statistics in unspecified order.
	fields := func(text string) []string {
		text, _, _ = strings.Cut(text, "\r\n# search_") // Redis has these if its search module is loaded
		text = usersSection.ReplaceAllString(text, "")
		return slices.DeleteFunc(infoFields(newSections.Replace(text)), func(name string) bool {
			return strings.HasPrefix(name, "cmdstat_") || strings.HasPrefix(name, "latency_percentiles_") ||
				slices.Contains(notCompared, name)
		})
	}
	for _, line := range []string{"info", "info default", "info all", "info everything", "INFO KEYSPACE server", "info cpu cpu",
		"info cpu default", "info commandstats", "info module_list", "info nosuch", "info nosuch memory", "info all nosuch"} {
		args := servertest.Words(line)
		want, got := fields(oracle.Do(args...).Text), fields(ours.Do(args...).Str)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-redis +ours):\n%s", line, diff)
		}
	}
}

// TestResetStatAgainstRedis checks that CONFIG RESETSTAT resets the same fields as in Redis.
func TestResetStatAgainstRedis(t *testing.T) {
	values := func(c *servertest.Client) (before, after map[string]string) {
		big := append([]string{"RPUSH", "big"}, strings.Fields(strings.Repeat("word ", 2000))...)
		for _, line := range []string{"config set sanitize-dump-payload yes", "set k v", "get k", "get nosuch", "lpush k", "nosuch", "lpush k v",
			"hset h f v", "set gone x px 1", "debug sleep 0.01", "get gone"} {
			c.Line(line)
		}
		c.Do("RESTORE", "copy", "0", c.Line("dump h").Str)
		c.Do(big...)
		c.Line("unlink big")
		c.AwaitField("lazyfree_pending_objects", "0")
		c.Line("config set appendonly yes")
		c.AwaitField("aof_rewrites", "1")
		c.AwaitField("aof_rewrite_in_progress", "0")
		c.Line("bgsave")
		c.AwaitField("rdb_bgsave_in_progress", "0")
		c.Line("config set maxmemory-policy allkeys-lru maxmemory 1")
		c.Line("set k v")
		c.Line("config set maxmemory 0")
		before = infoValues(c.Line("info").Str)
		c.Line("config resetstat")
		return before, infoValues(c.Line("info").Str)
	}
	realBefore, realAfter := values(servertest.DialOracle(t, oracletest.StartReal(t, oracletest.Redis8, "--enable-debug-command", "yes")))
	oursBefore, oursAfter := values(servertest.Start(t, 2).Dial())
	reset := 0
	for name, was := range realBefore {
		if zero(was) || zero(oursBefore[name]) || strings.HasPrefix(name, "instantaneous_") ||
			strings.HasPrefix(name, "allocator_") || name == "mem_aof_buffer" { // these change by themselves
			continue
		}
		if zero(realAfter[name]) != zero(oursAfter[name]) {
			t.Errorf("%s: changed from %s to %s, but in Redis from %s to %s", name, oursBefore[name], oursAfter[name], was, realAfter[name])
		}
		if zero(realAfter[name]) {
			reset++
		}
	}
	if reset < 10 {
		t.Errorf("compared %d fields that Redis resets, want at least 10", reset)
	}
}

// infoFields returns the headings and field names of an INFO text.
func infoFields(text string) (names []string) {
	for line := range strings.SplitSeq(text, "\r\n") {
		name, _, _ := strings.Cut(line, ":")
		names = append(names, name)
	}
	return names
}

// infoValues are the fields of an INFO text.
func infoValues(text string) map[string]string {
	values := map[string]string{}
	for line := range strings.SplitSeq(text, "\r\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			values[name] = value
		}
	}
	return values
}

func zero(value string) bool { return value == "" || value == "0" || value == "0.00" }

func TestMemoryStatsFieldsAgainstRedis(t *testing.T) {
	oracle := oracletest.StartReal(t, oracletest.Redis8)
	ours := servertest.Start(t, 1).Dial()
	oracle.Do("SET", "a", "b")
	ours.Do("SET", "a", "b")
	var want, got []string
	for i, e := range oracle.Do("MEMORY", "STATS").Elems {
		if i%2 == 0 {
			want = append(want, e.Text)
		}
	}
	for i, e := range ours.Do("MEMORY", "STATS").Elems {
		if i%2 == 0 && !strings.HasPrefix(e.Str, "clients.normal.") { // newer than the reference server
			got = append(got, e.Str)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
