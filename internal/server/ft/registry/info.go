package registry

import (
	"cmp"
	"slices"
	"time"

	"vermilion/internal/search/index"
)

// Info holds the statistics that FT.INFO reports for an index.
type Info struct {
	index.Stats
	Uses         int
	IndexingTime time.Duration // total time spent indexing documents
	Progress     float64       // fraction of the keys scanned, from 0 to 1
	Backfilling  bool          // the existing keys are still being indexed
	Failures     []Failure     // element 0 is for the whole index, and element 1+i for field i of the schema
}

// Info returns the statistics of g, one version of the index. The memory figures cover all versions. The caller must
// hold the gate.
func (ix *Index) Info(g *Generation) Info {
	ix.reportFailures()
	info := Info{
		Stats: g.Core.Stats(), Uses: int(ix.uses.Load()),
		Progress: cmp.Or(g.partialProgress, 1), Backfilling: g.backfill != nil,
	}
	info.Memory, info.IndexingTime = ix.Memory(), time.Duration(g.indexingTime.Load())
	if info.Backfilling {
		info.Progress = g.backfill.progress()
	}
	info.Failures = append(info.Failures, g.failures.get(""))
	for i := range g.Schema.Fields {
		info.Failures = append(info.Failures, g.failures.get(g.Schema.Fields[i].Name))
	}
	return info
}

// Merge adds the statistics of another cluster node. As in Redis, a term that occurs on several nodes is counted once
// per node.
func (info *Info) Merge(other Info) {
	info.Documents += other.Documents
	info.MaxID += other.MaxID
	info.Terms += other.Terms
	info.Records += other.Records
	info.IndexingTime += other.IndexingTime
	info.Memory.Add(other.Memory)
	info.Uses = max(info.Uses, other.Uses)
	info.Backfilling = info.Backfilling || other.Backfilling
	info.Progress = min(info.Progress, other.Progress)
	for i, failure := range other.Failures {
		if failure.Count != 0 {
			info.Failures[i] = Failure{info.Failures[i].Count + failure.Count, failure.Message, failure.Key}
		}
	}
}

// RunningQueries returns the number of queries that are running on the index. The caller must hold the gate.
func (ix *Index) RunningQueries() (n int64) {
	for _, g := range slices.Concat(ix.retired, ix.generations) {
		n += g.running.Load()
	}
	return n
}

// Metrics holds the Prometheus metrics of an index.
type Metrics struct {
	Index            string
	Documents        int
	Bytes            int64   // memory used
	Progress         float64 // fraction of the keys scanned, from 0 to 1
	Uses             int64   // number of commands that used the index
	IndexingFailures int     // number of documents that could not be indexed
	Failed           bool    // a panic has made the index unusable
	Panics           int64   // number of panics recovered during indexing
}

// Metrics returns the metrics of all indexes. The caller must hold the gate.
func (r *Registry) Metrics() []Metrics {
	all := make([]Metrics, len(r.indexes))
	for i, ix := range r.indexes {
		f := Metrics{Index: ix.Name, Progress: 1, Uses: ix.uses.Load(), Bytes: ix.Memory().Bytes}
		ix.reportFailures()
		f.Failed, f.Panics = ix.Failed(), ix.panics.count.Load()
		f.IndexingFailures = ix.Newest().failures.get("").Count
		f.Documents = ix.Current().Core.NumDocs()
		if b := ix.Newest().backfill; b != nil {
			f.Progress = b.progress()
		}
		all[i] = f
	}
	return all
}

// NoteDialect records that a query on the index has used the given dialect.
func (ix *Index) NoteDialect(dialect int) { ix.dialects.Or(1 << dialect) }

// UsedDialect reports whether any query on the index has used the given dialect.
func (ix *Index) UsedDialect(dialect int) bool { return ix.dialects.Load()>>dialect&1 != 0 }
