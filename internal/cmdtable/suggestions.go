package cmdtable

// suggestionRow returns the row (command table entry) of an autocomplete command. As in RediSearch, the arity is -1, so
// the handler must check the number of arguments.
func suggestionRow(name, syntax string, flags Flags, cats Category, summary, complexity string) *Row {
	r := &Row{
		Name: name, Arity: -1, Syntax: syntax, Flags: flags, Keys: keysAt(1, RW|Access|Update), Cats: CatSearch | cats,
		Since: "8.0.0", Summary: summary, Complexity: complexity,
	}
	if flags&Write != 0 {
		r.Propagate = PropagateVerbatim
	}
	return r
}

// suggestionRows are the autocomplete commands.
var suggestionRows = []*Row{
	suggestionRow("ft.sugadd", "key string score:double [INCR] [PAYLOAD payload]", Write|DenyOOM, CatWrite,
		"Add a string to an autocomplete dictionary", "O(N), N letters"),
	suggestionRow("ft.sugdel", "key string", Write, CatWrite, "Delete a string from an autocomplete dictionary",
		"O(N), N letters"),
	suggestionRow("ft.sugget", "key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX max:integer]", ReadOnly, CatRead,
		"Return autocomplete suggestions for a prefix", "O(N), N texts that are returned"),
	suggestionRow("ft.suglen", "key", ReadOnly, CatRead, "Count the strings in an autocomplete dictionary", "O(1)"),
}
