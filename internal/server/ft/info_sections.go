package ft

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/registry"
)

// latestDialect is the highest query dialect.
const latestDialect = 4

// counters holds the query statistics since the server started.
type counters struct {
	queries           atomic.Int64
	cursorReads       atomic.Int64 // FT.CURSOR READ commands
	queryTime         atomic.Int64 // nanoseconds spent on queries and cursor reads
	timeoutErrors     atomic.Int64 // searches that failed with a timeout
	timeoutWarnings   atomic.Int64 // searches that returned a partial result after a timeout
	oomErrors         atomic.Int64 // searches rejected because of maxmemory
	oomWarnings       atomic.Int64 // searches that returned an empty result because of maxmemory
	expansionWarnings atomic.Int64 // searches that reached search-max-prefix-expansions
	syntaxErrors      atomic.Int64 // commands with an invalid query
	argumentErrors    atomic.Int64 // commands with other invalid arguments
}

// countQuery counts a query on an index. The caller must hold the gate.
func (s *Search) countQuery(ix *registry.Index, dialect int) {
	ix.NoteUse(s.space.Now())
	ix.NoteDialect(dialect)
	s.counters.queries.Add(1)
}

// countError counts an error reply by its error code.
func (n *counters) countError(text string) {
	switch code, _, _ := strings.Cut(text, " "); code {
	case "SEARCH_SYNTAX":
		n.syntaxErrors.Add(1)
	case "SEARCH_PARSE_ARGS", "SEARCH_ARG_UNRECOGNIZED":
		n.argumentErrors.Add(1)
	}
}

// countingErrors wraps the handler of a query command, and counts its error replies. Replies that a background query
// sends later are not examined.
func (s *Search) countingErrors(h engine.Handler) engine.Handler {
	return func(session *engine.Session, c *command.Ctx) {
		startOffset := c.Mark()
		h(session, c)
		if len(c.Buf) > startOffset && c.Buf[startOffset] == '-' {
			s.counters.countError(string(c.Buf[startOffset+1:]))
		}
	}
}

// Section is a section of INFO.
type Section struct {
	Title string
	Write func(i *infotext.Writer)
}

// Sections returns the sections that RediSearch adds to INFO. This server has neither RediSearch's garbage collector
// nor its thread pools. Monitoring tools expect the fields about them, so those fields are reported as 0.
func (s *Search) Sections() []Section {
	return []Section{
		{"search_version", infoVersion},
		{"search_indexes", s.infoIndexes},
		{"search_fields_statistics", s.infoFields},
		{"search_memory", s.infoMemory},
		{"search_vector_index", s.infoVectors},
		{"search_cursors", s.infoCursors},
		{"search_garbage_collector", s.infoGC},
		{"search_queries", s.infoQueries},
		{"search_warnings_and_errors", s.infoErrors},
		{"search_coordinator_warnings_and_errors", s.infoCoordinatorErrors},
		{"search_multi_threading", infoThreads},
		{"search_dialect_statistics", s.infoDialects},
		{"search_runtime_configurations", s.infoConfiguration},
	}
}

func infoVersion(i *infotext.Writer) {
	i.Word("search_version", "8.8.0")
	i.Word("search_redis_version", "8.8.0 - oss")
}

// infoThreads writes the gauges of RediSearch's thread pools, which do not exist here.
func infoThreads(i *infotext.Writer) {
	i.Nums(0, "search_uv_threads_running_queries", "search_uv_threads_running_topology_update",
		"search_active_worker_threads", "search_active_coord_threads", "search_workers_low_priority_pending_jobs",
		"search_workers_high_priority_pending_jobs", "search_workers_admin_priority_pending_jobs",
		"search_coord_high_priority_pending_jobs")
}

func (s *Search) infoIndexes(i *infotext.Writer) {
	var backfilling, queried, active int64
	documents := 0
	for _, ix := range s.Indexes.All() {
		isBackfilling, isQueried := ix.Newest().Backfilling(), ix.RunningQueries() > 0
		backfilling, queried = backfilling+infotext.Flag(isBackfilling), queried+infotext.Flag(isQueried)
		active += infotext.Flag(isBackfilling || isQueried)
		documents += ix.Current().Core.NumDocs()
	}
	i.Num("search_number_of_indexes", int64(len(s.Indexes.All())))
	i.Num("search_number_of_active_indexes", active)
	i.Num("search_number_of_active_indexes_running_queries", queried)
	i.Num("search_number_of_active_indexes_indexing", backfilling)
	i.Num("search_total_active_write_threads", min(backfilling, 1))
	i.Num("search_total_num_docs_in_indexes", int64(documents))
	i.Num("search_documents_indexed_by_file", s.Indexes.IndexingStats.RestoredDocuments.Load())
	i.Num("search_vectors_linked_by_file", s.Indexes.IndexingStats.RestoredVectors.Load())
}

func (s *Search) infoMemory(i *infotext.Writer) {
	var sum, smallest, largest int64
	for n, ix := range s.Indexes.All() {
		entry := ix.Memory()
		sum += entry.Bytes
		if n == 0 || entry.Bytes < smallest {
			smallest = entry.Bytes
		}
		largest = max(largest, entry.Bytes)
	}
	for _, entry := range []struct {
		name  string
		bytes int64
	}{
		{"search_used_memory_indexes", sum}, {"search_smallest_memory_index", smallest},
		{"search_largest_memory_index", largest},
	} {
		i.Num(entry.name, entry.bytes)
		i.Word(entry.name+"_human", fmt.Sprint(float64(entry.bytes)/(1<<20)))
	}
}

func (s *Search) infoVectors(i *infotext.Writer) {
	var vectors int64
	for _, ix := range s.Indexes.All() {
		vectors += ix.Memory().Vectors
	}
	i.Num("search_used_memory_vector_index", vectors)
	i.Nums(0, "search_hnsw_direct_main_thread_insertions", "search_tiered_index_frontend_buffer_size")
}

// fieldProperties are the field options that INFO counts.
var fieldProperties = [...]string{
	"Sortable", "NoIndex", "CaseSensitive", "Flat", "HNSW", "SVS_VAMANA", "SVS_VAMANA_Compressed",
}

// infoFields writes, for each field type, the number of fields in all schemas and their indexing statistics.
func (s *Search) infoFields(i *infotext.Writer) {
	for kind := schema.Text; kind <= schema.Vectors; kind++ {
		var all, failed int
		var properties [len(fieldProperties)]int
		for _, ix := range s.Indexes.All() {
			for _, f := range ix.Newest().Schema.Fields {
				if f.Kind != kind {
					continue
				}
				all++
				failed += ix.Newest().Failures(f.Name).Count
				for k, has := range []bool{
					f.Sortable, f.NoIndex, f.CaseSensitive, f.Vector != nil && f.Vector.Algorithm == "FLAT",
					f.Vector != nil && f.Vector.Algorithm == "HNSW",
					f.Vector != nil && f.Vector.Algorithm == "SVS-VAMANA",
					f.Vector != nil && f.Vector.Compression != "",
				} {
					if has {
						properties[k]++
					}
				}
			}
		}
		if all == 0 {
			continue
		}
		name := kindNames[kind]
		line := fmt.Sprintf("%s%s=%d", name[:1], strings.ToLower(name[1:]), all)
		for k, n := range properties {
			if n > 0 {
				line += fmt.Sprintf(",%s=%d", fieldProperties[k], n)
			}
		}
		i.Word("search_fields_"+strings.ToLower(name), fmt.Sprintf("%s,IndexErrors=%d", line, failed))
	}
	for kind := schema.Text; kind <= schema.Vectors; kind++ {
		name := "search_total_indexing_ops_" + strings.ToLower(kindNames[kind]) + "_fields"
		i.Num(name, s.Indexes.IndexingStats.Operations[kind].Load())
	}
}

func (s *Search) infoCursors(i *infotext.Writer) {
	idle, all := s.cursors.counts()
	i.Num("search_global_idle_user", int64(idle))
	i.Num("search_global_idle_internal", 0)
	i.Num("search_global_total_user", int64(all))
	i.Num("search_global_total_internal", 0)
}

func (s *Search) infoGC(i *infotext.Writer) {
	deleted := 0
	for _, ix := range s.Indexes.All() {
		deleted += ix.Newest().Core.Stats().Deleted
	}
	for _, name := range []string{"bytes_collected", "total_cycles", "total_ms_run", "marked_deleted_vectors"} {
		i.Num("search_gc_"+name, 0)
	}
	i.Num("search_gc_total_docs_not_collected", int64(deleted))
}

func (s *Search) infoQueries(i *infotext.Writer) {
	queries := s.counters.queries.Load()
	i.Num("search_total_queries_processed", queries)
	i.Num("search_total_query_commands", queries+s.counters.cursorReads.Load())
	i.Num("search_total_query_execution_time_ms", s.counters.queryTime.Load()/int64(time.Millisecond))
	running := int64(0)
	for _, ix := range s.Indexes.All() {
		running += ix.RunningQueries()
	}
	i.Num("search_total_active_queries", running)
}

func (s *Search) infoErrors(i *infotext.Writer) {
	sum := 0
	worst := 0
	partial := int64(0)
	for _, ix := range s.Indexes.All() {
		n := ix.Newest().Failures("").Count
		sum, worst = sum+n, max(worst, n)
		partial += infotext.Flag(ix.Newest().Partial())
	}
	i.Num("search_errors_indexing_failures", int64(sum))
	i.Num("search_errors_for_index_with_max_failures", int64(worst))
	i.Num("search_OOM_indexing_failures_indexes_count", partial)
	shardCounters := &s.counters
	if !s.cfg.Sharded() {
		shardCounters = new(counters)
	}
	infoQueryErrors(i, "search_shard_total_query_", new(counters), shardCounters)
}

// infoCoordinatorErrors writes the error counters that RediSearch attributes to the coordinator, the node that receives
// a query from the client. In a cluster these are only the parse errors. A standalone server reports all its errors
// here.
func (s *Search) infoCoordinatorErrors(i *infotext.Writer) {
	execCounters := &s.counters
	if s.cfg.Sharded() {
		execCounters = new(counters)
	}
	infoQueryErrors(i, "search_coord_total_query_", &s.counters, execCounters)
}

// infoQueryErrors writes the error counters. It takes the parse errors from parseCounters, and the execution errors and
// warnings from execCounters.
func infoQueryErrors(i *infotext.Writer, prefix string, parseCounters, execCounters *counters) {
	i.Num(prefix+"errors_syntax", parseCounters.syntaxErrors.Load())
	i.Num(prefix+"errors_arguments", parseCounters.argumentErrors.Load())
	i.Num(prefix+"errors_timeout", execCounters.timeoutErrors.Load())
	i.Num(prefix+"warnings_timeout", execCounters.timeoutWarnings.Load())
	i.Num(prefix+"errors_oom", execCounters.oomErrors.Load())
	i.Num(prefix+"errors_unavailable_slots", 0)
	i.Num(prefix+"warnings_oom", execCounters.oomWarnings.Load())
	i.Num(prefix+"warnings_max_prefix_expansions", execCounters.expansionWarnings.Load())
	i.Num(prefix+"warnings_asm_inaccurate_results", 0)
}

// infoDialects writes which query dialects have been used.
func (s *Search) infoDialects(i *infotext.Writer) {
	for d := 1; d <= latestDialect; d++ {
		used := slices.ContainsFunc(s.Indexes.All(), func(ix *registry.Index) bool { return ix.UsedDialect(d) })
		i.Num(fmt.Sprintf("search_dialect_%d", d), infotext.Flag(used))
	}
}

func (s *Search) infoConfiguration(i *infotext.Writer) {
	for _, p := range []struct{ name, parameter string }{
		{"minimal_term_prefix", "min-prefix"}, {"minimal_stem_length", "min-stem-len"},
		{"maximal_prefix_expansions", "max-prefix-expansions"}, {"query_timeout_ms", "timeout"},
		{"timeout_policy", "on-timeout"}, {"oom_policy", "on-oom"}, {"cursor_max_idle_time", "cursor-max-idle"},
		{"max_search_results", "max-search-results"}, {"max_aggregate_results", "max-aggregate-results"},
		{"min_phonetic_term_length", "min-phonetic-term-len"}, {"bm25std_tanh_factor", "bm25std-tanh-factor"},
		{"max_doc_table_size", "max-doctablesize"}, {"gc_scan_size", "gc-scan-size"},
		{"default_scorer", "default-scorer"},
	} {
		i.Word("search_"+p.name, s.cfg.Get("search-" + p.parameter)[0].Value)
	}
}
