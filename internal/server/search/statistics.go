package search

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/search/schema"
	"vermilion/internal/server/info"
)

// latestDialect is the newest dialect of queries.
const latestDialect = 4

// dialects are those in which queries were written: a bit for each.
type dialects struct{ atomic.Uint32 }

func (d *dialects) have(dialect int) bool { return d.Load()>>dialect&1 != 0 }

// counters count since the server started.
type counters struct {
	queries   atomic.Int64
	reads     atomic.Int64 // of cursors
	spent     atomic.Int64 // ns until queries and reads had their replies
	late      atomic.Int64 // searches that ended with an error because their time was over
	shortened atomic.Int64 // searches that replied a part then
	refused   atomic.Int64 // searches that ended with an error because memory was short
	skipped   atomic.Int64 // searches that found nothing because of that
	revived   atomic.Int64 // documents that took their words from a file
	relinked  atomic.Int64 // vectors that took their links from a file
}

// noted counts a query about an index. Inside the gate.
func (s *Search) noted(ix *index, dialect int) {
	ix.used(s.Space.Now())
	ix.dialects.Or(1 << dialect)
	s.counters.queries.Add(1)
}

// Section is a section of INFO.
type Section struct {
	Title string
	Write func(i *info.Writer)
}

// Sections are those that Redis's search module adds to INFO. Monitoring asks for some figures of that module's garbage
// collector and threads, which are 0 here.
func (s *Search) Sections() []Section {
	return []Section{
		{"search_indexes", s.infoIndexes},
		{"search_fields_statistics", s.infoFields},
		{"search_memory", s.infoMemory},
		{"search_cursors", s.infoCursors},
		{"search_garbage_collector", s.infoGarbage},
		{"search_queries", s.infoQueries},
		{"search_warnings_and_errors", s.infoErrors},
		{"search_dialect_statistics", s.infoDialects},
		{"search_runtime_configurations", s.infoConfiguration},
	}
}

func (s *Search) infoIndexes(i *info.Writer) {
	var filled, read, active int64
	documents := 0
	for _, ix := range s.indexes {
		beingFilled, beingRead := ix.newest().scan != nil, ix.running() > 0
		filled, read = filled+info.Flag(beingFilled), read+info.Flag(beingRead)
		active += info.Flag(beingFilled || beingRead)
		documents += ix.answering().core.Documents()
	}
	i.Num("search_number_of_indexes", int64(len(s.indexes)))
	i.Num("search_number_of_active_indexes", active)
	i.Num("search_number_of_active_indexes_running_queries", read)
	i.Num("search_number_of_active_indexes_indexing", filled)
	i.Num("search_total_active_write_threads", min(filled, 1))
	i.Num("search_total_num_docs_in_indexes", int64(documents))
	i.Num("search_documents_indexed_by_file", s.counters.revived.Load())
	i.Num("search_vectors_linked_by_file", s.counters.relinked.Load())
}

func (s *Search) infoMemory(i *info.Writer) {
	var sum, least, most, vectors int64
	for n, ix := range s.indexes {
		of := ix.memory()
		vectors += of.Vectors
		if sum += of.Bytes; n == 0 || of.Bytes < least {
			least = of.Bytes
		}
		most = max(most, of.Bytes)
	}
	for _, of := range []struct {
		name  string
		bytes int64
	}{
		{"search_used_memory_indexes", sum}, {"search_smallest_memory_index", least},
		{"search_largest_memory_index", most},
	} {
		i.Num(of.name, of.bytes)
		i.Word(of.name+"_human", fmt.Sprint(float64(of.bytes)/(1<<20)))
	}
	i.Num("search_used_memory_vector_index", vectors)
}

// infoFields tells how many fields of each kind all schemas have, and what of that kind could not be indexed.
func (s *Search) infoFields(i *info.Writer) {
	for kind := schema.Text; kind <= schema.Vectors; kind++ {
		var all, failed int
		var properties [5]int
		for _, ix := range s.indexes {
			for _, f := range ix.newest().schema.Fields {
				if f.Kind != kind {
					continue
				}
				all++
				failed += ix.newest().failures.get(f.Name).count
				for k, is := range []bool{
					f.Sortable, f.NoIndex, f.CaseSensitive, f.Vector != nil && f.Vector.Algorithm == "FLAT",
					f.Vector != nil && f.Vector.Algorithm == "HNSW",
				} {
					if is {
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
				line += fmt.Sprintf(",%s=%d", []string{"Sortable", "NoIndex", "CaseSensitive", "Flat", "HNSW"}[k], n)
			}
		}
		i.Word("search_fields_"+strings.ToLower(name), fmt.Sprintf("%s,IndexErrors=%d", line, failed))
	}
}

func (s *Search) infoCursors(i *info.Writer) {
	idle, all := s.cursors.inAll()
	i.Num("search_global_idle_user", int64(idle))
	i.Num("search_global_idle_internal", 0)
	i.Num("search_global_total_user", int64(all))
	i.Num("search_global_total_internal", 0)
}

func (s *Search) infoGarbage(i *info.Writer) {
	dead := 0
	for _, ix := range s.indexes {
		dead += ix.newest().core.Stats().Dead
	}
	for _, name := range []string{"bytes_collected", "total_cycles", "total_ms_run", "marked_deleted_vectors"} {
		i.Num("search_gc_"+name, 0)
	}
	i.Num("search_gc_total_docs_not_collected", int64(dead))
}

func (s *Search) infoQueries(i *info.Writer) {
	queries := s.counters.queries.Load()
	i.Num("search_total_queries_processed", queries)
	i.Num("search_total_query_commands", queries+s.counters.reads.Load())
	i.Num("search_total_query_execution_time_ms", s.counters.spent.Load()/int64(time.Millisecond))
	running := int64(0)
	for _, ix := range s.indexes {
		running += ix.running()
	}
	i.Num("search_total_active_queries", running)
}

// running is how many searches of an index run now.
func (ix *index) running() (n int64) {
	for _, e := range slices.Concat(ix.former, ix.editions) {
		n += e.busy.Load()
	}
	return n
}

func (s *Search) infoErrors(i *info.Writer) {
	sum, most, partly := 0, 0, int64(0)
	for _, ix := range s.indexes {
		n := ix.newest().failures.get("").count
		sum, most = sum+n, max(most, n)
		partly += info.Flag(ix.newest().partly != 0)
	}
	i.Num("search_errors_indexing_failures", int64(sum))
	i.Num("search_errors_for_index_with_max_failures", int64(most))
	i.Num("search_OOM_indexing_failures_indexes_count", partly)
	i.Num("search_shard_total_query_errors_timeout", s.counters.late.Load())
	i.Num("search_shard_total_query_warnings_timeout", s.counters.shortened.Load())
	i.Num("search_shard_total_query_errors_oom", s.counters.refused.Load())
	i.Num("search_shard_total_query_warnings_oom", s.counters.skipped.Load())
}

// infoDialects tells in which dialects there were queries.
func (s *Search) infoDialects(i *info.Writer) {
	for d := 1; d <= latestDialect; d++ {
		met := slices.ContainsFunc(s.indexes, func(ix *index) bool { return ix.dialects.have(d) })
		i.Num(fmt.Sprintf("search_dialect_%d", d), info.Flag(met))
	}
}

func (s *Search) infoConfiguration(i *info.Writer) {
	for _, p := range []struct{ name, parameter string }{
		{"minimal_term_prefix", "min-prefix"}, {"minimal_stem_length", "min-stem-len"},
		{"maximal_prefix_expansions", "max-prefix-expansions"}, {"query_timeout_ms", "timeout"},
		{"timeout_policy", "on-timeout"}, {"oom_policy", "on-oom"}, {"cursor_max_idle_time", "cursor-max-idle"},
		{"max_search_results", "max-search-results"}, {"max_aggregate_results", "max-aggregate-results"},
		{"min_phonetic_term_length", "min-phonetic-term-len"}, {"bm25std_tanh_factor", "bm25std-tanh-factor"},
		{"max_doc_table_size", "max-doctablesize"}, {"gc_scan_size", "gc-scan-size"},
	} {
		i.Word("search_"+p.name, s.Cfg.Get("search-" + p.parameter)[0].Value)
	}
}
