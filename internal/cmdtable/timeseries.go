package cmdtable

// The options of the commands that can create a series, and of range queries.
const (
	seriesPolicies = "<BLOCK | FIRST | LAST | MIN | MAX | SUM>"
	seriesEncoding = " [ENCODING <COMPRESSED | UNCOMPRESSED>]"
	seriesSettings = " [RETENTION retention:integer] [CHUNK_SIZE size:integer] [DUPLICATE_POLICY " + seriesPolicies +
		"] [IGNORE <max-time-diff:integer max-value-diff:double>]"
	seriesLabels  = " [LABELS <label value>...]"
	seriesFilters = " from:string to:string [LATEST] [FILTER_BY_TS timestamp:integer...]" +
		" [FILTER_BY_VALUE <min:double max:double>] [COUNT count]"
	seriesBuckets  = " bucket-duration:integer [BUCKETTIMESTAMP bucket-timestamp] [EMPTY]]"
	seriesRange    = seriesFilters + " [aggregation: [ALIGN align] AGGREGATION aggregator" + seriesBuckets
	seriesNRange   = seriesFilters + " [aggregation: [ALIGN align] AGGREGATION aggregator..." + seriesBuckets
	seriesIncrease = "key amount:double [TIMESTAMP timestamp:integer]" + seriesEncoding + seriesSettings + seriesLabels
)

// timeSeriesRows are the commands on time series that name their keys.
//
// A command that creates a series propagates TS.CREATE with all settings, so that the defaults of a replica do not
// matter. A command that adds samples propagates those that were accepted, with explicit timestamps.
var timeSeriesRows = []*Row{
	{Name: "timeseries.refreshcluster", Arity: 1, Flags: Admin | NoScript,
		Since: "8.0.0", Summary: "Do nothing, because label queries always know the nodes of the cluster",
		Complexity: "O(1)"},
	{Name: "ts.add", Arity: -4, Syntax: "key timestamp:string value:double" + seriesEncoding + seriesSettings +
		" [ON_DUPLICATE " + seriesPolicies + "]" + seriesLabels,
		Flags: Write | DenyOOM | FollowsLinks | PrefetchValue, Keys: keysAt(1, RW|Update), Propagate: PropagateRewrite,
		Since: "8.0.0", Summary: "Add a sample to a time series", Complexity: "O(N), N compaction rules"},
	{Name: "ts.alter", Arity: -2, Syntax: "key" + seriesSettings + seriesLabels,
		Flags: Write | DenyOOM, Keys: keysAt(1, RW|Update), Propagate: PropagateVerbatim,
		Since: "8.0.0", Summary: "Change the settings or labels of a time series", Complexity: "O(N), N labels"},
	{Name: "ts.create", Arity: -2, Syntax: "key" + seriesEncoding + seriesSettings + seriesLabels,
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, RW|Insert), Propagate: PropagateRewrite,
		Since: "8.0.0", Summary: "Create a time series", Complexity: "O(N), N labels"},
	{Name: "ts.createrule", Arity: -6,
		Syntax: "source destination AGGREGATION aggregator bucket-duration:integer [alignment:integer]",
		Flags:  Write | FollowsLinks, Keys: keysAt(1, RW|Access|Update, RW|Update), Propagate: PropagateVerbatim,
		Since: "8.0.0", Summary: "Create a rule that downsamples a time series into another one",
		Complexity: "O(N), N compaction rules"},
	{Name: "ts.decrby", Arity: -3, Syntax: seriesIncrease,
		Flags: Write | DenyOOM | FollowsLinks | PrefetchValue, Keys: keysAt(1, RW|Update), Propagate: PropagateRewrite,
		Since: "8.0.0", Summary: "Add a sample that is less than the last one by an amount",
		Complexity: "O(N), N compaction rules"},
	{Name: "ts.del", Arity: 4, Syntax: "key from:integer to:integer",
		Flags: Write | FollowsLinks, Keys: keysAt(1, RW|Delete), Propagate: PropagateVerbatim,
		Since: "8.0.0", Summary: "Delete the samples in a range of time", Complexity: "O(N), N chunks in the range"},
	{Name: "ts.deleterule", Arity: 3, Syntax: "source destination",
		Flags: Write | Fast, Keys: keysAt(1, RW|Update, RW|Update), Propagate: PropagateVerbatim,
		Since: "8.0.0", Summary: "Delete a compaction rule", Complexity: "O(N), N compaction rules"},
	{Name: "ts.get", Arity: -2, Syntax: "key [LATEST]",
		Flags: ReadOnly | Fast | FollowsLinks | PrefetchValue, Keys: keysAt(1, RO|Access),
		Since: "8.0.0", Summary: "Return the last sample of a time series", Complexity: "O(1)"},
	{Name: "ts.incrby", Arity: -3, Syntax: seriesIncrease,
		Flags: Write | DenyOOM | FollowsLinks | PrefetchValue, Keys: keysAt(1, RW|Update), Propagate: PropagateRewrite,
		Since: "8.0.0", Summary: "Add a sample that is greater than the last one by an amount",
		Complexity: "O(N), N compaction rules"},
	{Name: "ts.info", Arity: -2, Syntax: "key [DEBUG]",
		Flags: ReadOnly | Fast | FollowsLinks, Keys: keysAt(1, RO|Access),
		Since: "8.0.0", Summary: "Return the settings, labels, rules and size of a time series", Complexity: "O(1)"},
	{Name: "ts.madd", Arity: -4, Syntax: "<samples: key timestamp:string value:double>...",
		Flags: Write | DenyOOM | FollowsLinks, Keys: []KeySpec{{Flags: RW | Update, Index: 1, Last: -1, Step: 3}},
		Propagate: PropagateRewrite,
		Since:     "8.0.0", Summary: "Add samples to existing time series", Complexity: "O(N), N samples"},
	{Name: "ts.nrange", Arity: -5, Syntax: "numkeys key..." + seriesNRange,
		Flags: ReadOnly | RunsTask | FollowsLinks, Keys: []KeySpec{{Flags: RO | Access, Index: 1, FirstKey: 1}},
		Search: SearchNumKeys1,
		Since:  "8.10.0", Summary: "Return a range of several time series, joined by timestamp",
		Complexity: "O(N), N samples in the range"},
	{Name: "ts.nrevrange", Arity: -5, Syntax: "numkeys key..." + seriesNRange,
		Flags: ReadOnly | RunsTask | FollowsLinks, Keys: []KeySpec{{Flags: RO | Access, Index: 1, FirstKey: 1}},
		Search: SearchNumKeys1,
		Since:  "8.10.0", Summary: "Return a range of several time series, joined by timestamp, latest first",
		Complexity: "O(N), N samples in the range"},
	{Name: "ts.range", Arity: -4, Syntax: "key" + seriesRange,
		Flags: ReadOnly | RunsTask | FollowsLinks, Keys: keysAt(1, RO|Access),
		Since: "8.0.0", Summary: "Return or aggregate the samples in a range of time",
		Complexity: "O(N), N samples in the range"},
	{Name: "ts.read", Arity: -3,
		Syntax: "key timestamp:string [BLOCK <milliseconds:integer min-count:integer>] [MAX_COUNT max-count:integer]",
		Flags:  ReadOnly | Blocking | RunsTask, Keys: keysAt(1, RO|Access),
		Since: "8.10.0", Summary: "Return the samples from a time on, or wait for them",
		Complexity: "O(N), N samples returned"},
	{Name: "ts.revrange", Arity: -4, Syntax: "key" + seriesRange,
		Flags: ReadOnly | RunsTask | FollowsLinks, Keys: keysAt(1, RO|Access),
		Since: "8.0.0", Summary: "Return or aggregate the samples in a range of time, latest first",
		Complexity: "O(N), N samples in the range"},
}
