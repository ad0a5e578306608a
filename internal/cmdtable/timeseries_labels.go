package cmdtable

// labelQueryRows are the commands that select time series by their labels.
var labelQueryRows = []*Row{
	{Name: "ts.mget", Arity: -3, Syntax: "[LATEST]" + returnedLabels + " FILTER filter...",
		Flags: ReadOnly, Lock: LockSelf,
		Since: "8.0.0", Summary: "Return the last sample of each time series that matches a filter",
		Complexity: "O(N), N matching series"},
	{Name: "ts.mrange", Arity: -4, Syntax: multiRange,
		Flags: ReadOnly, Lock: LockSelf,
		Since: "8.0.0", Summary: "Return a range of samples of each time series that matches a filter",
		Complexity: "O(N), N samples in the range"},
	{Name: "ts.mrevrange", Arity: -4, Syntax: multiRange,
		Flags: ReadOnly, Lock: LockSelf,
		Since: "8.0.0", Summary: "Like TS.MRANGE, but in descending order of time",
		Complexity: "O(N), N samples in the range"},
	{Name: "ts.queryindex", Arity: -2, Syntax: "filter...",
		Flags: ReadOnly, Lock: LockSelf,
		Since: "8.0.0", Summary: "List the time series that match a filter", Complexity: "O(N), N matching series"},
	{Name: "ts.querylabels", Arity: -2, Syntax: "<subject: LABELS | VALUES label> [FILTER filter...]",
		Flags: ReadOnly, Lock: LockSelf,
		Since: "8.10.0", Summary: "List the label names, or the values of one label, of time series",
		Complexity: "O(N), N matching series"},
}

const (
	returnedLabels = " [labels: WITHLABELS | SELECTED_LABELS label...]"
	multiRange     = seriesRange + returnedLabels + " [EXCLUDEEMPTY] FILTER filter..." +
		" [grouping: GROUPBY label REDUCE reducer]"
)
