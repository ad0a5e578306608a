package config

import "math"

// MostRows is how many documents or rows a reply of a search can have.
const MostRows = 1 << 31

func (c *Config) searchParams() []*Param {
	scorer := &enumValue[Scorer]{
		field: &c.SearchDefaultScorer, names: scorerNames, def: ScorerBM25Std,
		refusal: "Invalid default scorer value; ",
	}
	all := []*Param{
		integer("search-default-dialect", Module, &c.SearchDefaultDialect, 1, 4, 1),
		{Name: "search-default-scorer", Kind: Enum, Flags: Module, val: scorer},
		yesNo("search-_print-profile-clock", Module, &c.SearchPrintProfileClock, true),
		integer("search-timeout", Module, &c.SearchTimeout, 0, math.MaxInt64, 10000),
		enum("search-on-timeout", Module, &c.SearchOnTimeout, onTimeoutNames, OnTimeoutFail),
		enum("search-on-oom", Module, &c.SearchOnOom, onOOMNames, OnOOMIgnore),
		integer("search-min-prefix", Module, &c.SearchMinPrefix, 1, math.MaxInt64, 2),
		integer("search-max-prefix-expansions", Module, &c.SearchMaxPrefixExpansions, 1, math.MaxInt64, 200),
		integer("search-max-search-results", Module, &c.SearchMaxSearchResults, 0, MostRows, 1000000),
		integer("search-max-aggregate-results", Module, &c.SearchMaxAggregateResults, 0, MostRows, MostRows),
		integer("search-min-stem-len", Module, &c.SearchMinStemLen, 2, math.MaxUint32, 4),
		integer("search-min-phonetic-term-len", Module, &c.SearchMinPhoneticTermLen, 1, math.MaxInt64, 3),
		integer("search-multi-text-slop", Extra|Immutable, &c.SearchMultiTextSlop, 1, math.MaxUint32, 100),
		integer("search-bm25std-tanh-factor", Module, &c.SearchBm25stdTanhFactor, 1, 10000, 4),
		integer("search-cursor-max-idle", Module, &c.SearchCursorMaxIdle, 1, math.MaxInt64, 300000),
		integer("search-index-cursor-limit", Module, &c.SearchIndexCursorLimit, 0, math.MaxInt64, 128),
		integer("search-workers", Module, &c.SearchWorkers, 0, 16, 16),
	}
	for i, u := range unusedNumbers {
		all = append(all, integer("search-"+u.name, unusedFlags(u.name), &c.SearchUnused[i], u.lo, u.hi, u.def))
	}
	for i, u := range unusedSwitches {
		all = append(all, yesNo("search-"+u.name, unusedFlags(u.name), &c.SearchUnusedSwitches[i], u.def))
	}
	return all
}

// unusedNumbers are parameters that files of Redis 8 may have. They are about its search module's threads, buffers and
// garbage collector, for which there is nothing here.
var unusedNumbers = [...]struct {
	name        string
	lo, hi, def int64
}{
	{"_bg-index-mem-pct-thr", 0, 100, 100},
	{"_bg-index-oom-pause-time", 0, math.MaxUint32, 0},
	{"_max-trim-delay-ms", 1, math.MaxUint32, 5000},
	{"_min-trim-delay-ms", 1, math.MaxUint32, 2000},
	{"_numeric-ranges-parents", 0, 2, 0},
	{"_trimming-state-check-delay-ms", 1, math.MaxUint32, 100},
	{"bg-index-sleep-duration-us", 1, 999999, 1},
	{"bg-index-sleep-gap", 1, math.MaxUint32, 100},
	{"conn-per-shard", 0, math.MaxUint32, 0},
	{"connect-timeout", 0, math.MaxInt32, 10000},
	{"cursor-reply-threshold", 1, math.MaxInt64, 1},
	{"disk-buffer-percentage", 0, 100, 20},
	{"fork-gc-clean-threshold", 0, math.MaxInt64, 100},
	{"fork-gc-retry-interval", 1, math.MaxInt64, 5},
	{"fork-gc-run-interval", 1, math.MaxInt64, 30},
	{"fork-gc-sleep-before-exit", 0, math.MaxInt64, 0},
	{"gc-scan-size", 1, math.MaxInt64, 100},
	{"indexer-yield-every-ops", 1, math.MaxUint32, 1000},
	{"io-threads", 1, 256, 1},
	{"max-aggregate-groups", 1, 1 << 26, 1000000},
	{"max-doctablesize", 1, 100000000, 1000000},
	{"min-operation-workers", 0, 16, 4},
	{"threads", 1, math.MaxInt64, 20},
	{"tiered-hnsw-buffer-limit", 0, math.MaxInt64, 1024},
	{"topology-validation-timeout", 0, math.MaxInt64, 30000},
	{"union-iterator-heap", 1, math.MaxInt64, 20},
	{"vss-max-resize", 0, math.MaxUint32, 0},
	{"workers-priority-bias-threshold", 0, math.MaxInt64, 1},
}

// unusedSwitches are the same for what is on or off.
var unusedSwitches = [...]struct {
	name string
	def  bool
}{
	{"_fallback-to-main-thread-when-block-client-unavailable", true},
	{"_free-resource-on-thread", true},
	{"_info-on-zero-indexes", false},
	{"_numeric-compress", false},
	{"_prioritize-intersect-union-children", false},
	{"_simulate-in-flex", false},
	{"enable-unstable-features", false},
	{"monitor-expiration", true},
	{"no-gc", false},
	{"no-mem-pools", false},
	{"partial-indexed-docs", false},
	{"raw-docid-encoding", false},
}

// unusedFlags returns the flags of an unused parameter. Redis refuses to change some of them while it runs.
// CONFIG GET * leaves these out: programs that pass its reply to CONFIG SET skip only the immutable parameters of
// Redis's core.
func unusedFlags(name string) Flags {
	switch name {
	case "_simulate-in-flex", "bg-index-sleep-gap", "io-threads", "max-doctablesize", "no-gc", "no-mem-pools",
		"partial-indexed-docs", "raw-docid-encoding", "threads", "tiered-hnsw-buffer-limit",
		"workers-priority-bias-threshold":
		return Module | Hidden | Immutable
	case "max-aggregate-groups": // newer than 8.8.0
		return Extra | Hidden
	}
	return Module
}

// OnTimeout says what a search replies whose time is over.
type OnTimeout int

// The choices.
const (
	OnTimeoutFail   OnTimeout = iota // an error
	OnTimeoutReturn                  // what it has found
	OnTimeoutStrict                  // the same: Redis tells them apart by how soon the reply comes
)

var onTimeoutNames = names[OnTimeout]{
	{"return", OnTimeoutReturn}, {"fail", OnTimeoutFail}, {"return-strict", OnTimeoutStrict},
}

// OnOOM says what a search replies while the memory exceeds maxmemory.
type OnOOM int

// The choices.
const (
	OnOOMIgnore OnOOM = iota // what it finds
	OnOOMReturn              // that it has found nothing
	OnOOMFail                // an error
)

var onOOMNames = names[OnOOM]{{"return", OnOOMReturn}, {"fail", OnOOMFail}, {"ignore", OnOOMIgnore}}

// Scorer is a way to give documents their scores.
type Scorer int

// The usual one.
const ScorerBM25Std Scorer = 0

var scorerNames = names[Scorer]{
	{"BM25STD", ScorerBM25Std}, {"BM25STD.TANH", 1}, {"BM25", 2}, {"TFIDF", 3}, {"TFIDF.DOCNORM", 4}, {"DISMAX", 5},
	{"DOCSCORE", 6}, {"HAMMING", 7}, {"BM25STD.NORM", 8},
}

// String is the name that queries use.
func (s Scorer) String() string { return scorerNames.format(s, false) }
