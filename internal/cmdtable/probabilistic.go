package cmdtable

// probabilisticRows are the commands on probabilistic data types.
var probabilisticRows = []*Row{
	{Name: "cms.incrby", Arity: -4, Syntax: "key <items: item increment>...",
		Flags: Write | DenyOOM, Keys: keysAt(1, RW|Access|Update), Propagate: PropagateVerbatim, Cats: CatCMS,
		Since: "8.0.0", Summary: "Count items in a count-min sketch", Complexity: "O(N), N items"},
	{Name: "cms.info", Arity: 2, Syntax: "key",
		Flags: ReadOnly, Keys: keysAt(1, RO|Access), Cats: CatCMS,
		Since: "8.0.0", Summary: "Return the dimensions and total count of a count-min sketch", Complexity: "O(1)"},
	{Name: "cms.initbydim", Arity: 4, Syntax: "key width:integer depth:integer",
		Flags: Write | DenyOOM, Keys: keysAt(1, RW|Insert), Propagate: PropagateVerbatim, Cats: CatCMS,
		Since: "8.0.0", Summary: "Create a count-min sketch with a given width and depth", Complexity: "O(N), N cells"},
	{Name: "cms.initbyprob", Arity: 4, Syntax: "key error:double probability:double",
		Flags: Write | DenyOOM, Keys: keysAt(1, RW|Insert), Propagate: PropagateVerbatim, Cats: CatCMS,
		Since: "8.0.0", Summary: "Create a count-min sketch with given error bounds",
		Complexity: "O(N), N cells"},
	{Name: "cms.merge", Arity: -4, Syntax: "destination numkeys key... [WEIGHTS weight...]",
		Flags:  Write | DenyOOM,
		Keys:   []KeySpec{{Flags: RW | Update, Index: 1}, {Flags: RO | Access, Index: 2, FirstKey: 1}},
		Search: SearchInto, Propagate: PropagateVerbatim, Cats: CatCMS,
		Since: "8.0.0", Summary: "Merge count-min sketches into one",
		Complexity: "O(N*M), N sketches of M cells"},
	{Name: "cms.query", Arity: -3, Syntax: "key item...",
		Flags: ReadOnly, Keys: keysAt(1, RO|Access), Cats: CatCMS,
		Since: "8.0.0", Summary: "Return the estimated counts of items in a count-min sketch",
		Complexity: "O(N), N items"},
}
