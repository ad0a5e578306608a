package cmdtable

// vectorRow returns the row (command table entry) of a vector set command. As in Redis, the key is flagged RW even for
// reads.
func vectorRow(name string, arity int, syntax string, flags Flags, since, summary, complexity string) *Row {
	r := &Row{
		Name: name, Arity: arity, Syntax: syntax, Flags: flags, Keys: keysAt(1, RW|Access|Update),
		Since: since, Summary: summary, Complexity: complexity,
	}
	if flags&Write != 0 {
		r.Propagate = PropagateVerbatim
	}
	return r
}

// vectorSetRows are the commands on vector sets.
var vectorSetRows = []*Row{
	vectorRow("vadd", -5, `key [reduce: REDUCE dim:integer] <format: FP32 | VALUES> vector element [CAS]
			[quant_type: NOQUANT | BIN | Q8] [EF build-exploration-factor:integer] [SETATTR attributes]
			[M numlinks:integer]`,
		Write|DenyOOM|Prepares, "8.0.0", "Add an element to a vector set, or update its vector",
		"O(log(N)), N elements"),
	vectorRow("vcard", 2, "key", ReadOnly|Fast, "8.0.0", "Count the elements of a vector set", "O(1)"),
	vectorRow("vdim", 2, "key", ReadOnly|Fast, "8.0.0", "Return the dimension of a vector set", "O(1)"),
	vectorRow("vemb", -3, "key element [RAW]", ReadOnly|Fast, "8.0.0", "Get the vector of an element",
		"O(1)"),
	vectorRow("vgetattr", 3, "key element", ReadOnly|Fast, "8.0.0", "Get the attributes of an element", "O(1)"),
	vectorRow("vinfo", 2, "key", ReadOnly|Fast, "8.0.0", "Describe a vector set", "O(1)"),
	vectorRow("vismember", 3, "key element", ReadOnly, "8.2.0", "Check whether a vector set has an element", "O(1)"),
	vectorRow("vlinks", -3, "key element [WITHSCORES]", ReadOnly|Fast, "8.0.0",
		"List the neighbors of an element in the HNSW graph", "O(1)"),
	vectorRow("vrandmember", -2, "key [count:integer]", ReadOnly, "8.0.0",
		"Return random elements of a vector set", "O(N), N elements that are asked for"),
	vectorRow("vrange", -4, "key start end [count:integer]", ReadOnly, "8.4.0",
		"List the elements of a vector set in a lexicographic range", "O(N), N elements of the set"),
	vectorRow("vrem", 3, "key element", Write, "8.0.0", "Remove an element from a vector set",
		"O(1)"),
	vectorRow("vsetattr", 4, "key element json", Write|Fast, "8.0.0",
		"Set or remove the attributes of an element", "O(1)"),
	vectorRow("vsim", -4, `key <format: ELE | FP32 | VALUES> vector_or_element [WITHSCORES] [WITHATTRIBS]
			[COUNT count:integer] [EPSILON max_distance:double] [EF search-exploration-factor:integer]
			[FILTER expression] [FILTER-EF max-filtering-effort:integer] [TRUTH] [NOTHREAD]`,
		ReadOnly|RunsTask, "8.0.0", "Find the nearest neighbors of a vector or element", "O(log(N)), N elements"),
}
