package cmdtable

// hyperloglogRows are the HyperLogLog commands. A HyperLogLog is stored as a string.
var hyperloglogRows = []*Row{
	{Name: "pfadd", Arity: -2, Syntax: "key [element...]",
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, RW|Insert), Propagate: PropagateVerbatim,
		Since: "2.8.9", Summary: "Add elements to a HyperLogLog", Complexity: "O(1) per element"},
	{Name: "pfcount", Arity: -2, Syntax: "key...",
		Flags: ReadOnly | MayReplicate, Keys: []KeySpec{
			{Flags: RW | Access, Index: 1, Last: -1,
				Notes: "Writes the cached estimate back into the value, which replicas must see"},
		},
		Propagate: PropagateVerbatim, // propagated only if the command updated the estimate that is cached in the value
		Since:     "2.8.9", Summary: "Estimate the cardinality of the union of HyperLogLogs",
		Complexity: "O(1) for one key, mostly from a cache; O(N) and slow for N keys"},
	{Name: "pfdebug", Arity: 3, Syntax: "subcommand key",
		Flags: Write | DenyOOM | Admin, Keys: keysAt(2, RW|Access), Propagate: PropagateVerbatim,
		Since: "2.8.9", Summary: "Inspect a HyperLogLog; for tests", Complexity: "Not stated", DocFlags: SysCmd},
	{Name: "pfmerge", Arity: -2, Syntax: "destkey [sourcekey:key...]",
		Flags:     Write | DenyOOM,
		Keys:      []KeySpec{{Flags: RW | Access | Insert, Index: 1}, {Flags: RO | Access, Index: 2, Last: -1}},
		Propagate: PropagateVerbatim,
		Since:     "2.8.9", Summary: "Merge HyperLogLogs into one", Complexity: "O(N) and slow, N keys"},
	{Name: "pfselftest", Arity: 1, Flags: Admin,
		Since: "2.8.9", Summary: "Check the HyperLogLog code of the server; for tests", Complexity: "Not stated",
		DocFlags: SysCmd},
}
