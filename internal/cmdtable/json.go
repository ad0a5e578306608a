package cmdtable

// jsonRow is a command on JSON documents. It changes one if its flags have Write.
func jsonRow(name string, arity int, syntax string, flags Flags, summary, complexity string) *Row {
	key := RO | Access
	if flags&Write != 0 {
		key = RW | Access | Update
	}
	r := &Row{
		Name: name, Arity: arity, Syntax: syntax, Flags: flags, Keys: keysAt(1, key), Cats: CatJSON,
		Since: "8.0.0", Summary: summary, Complexity: complexity,
	}
	if flags&Write != 0 {
		r.Propagate = PropagateVerbatim
	}
	return r
}

// jsonRows are the commands on JSON documents.
var jsonRows = []*Row{
	jsonRow("json.arrappend", -4, "key path json...", Write|DenyOOM, "Append values to arrays", "O(N), N values"),
	jsonRow("json.arrindex", -4, "key path json [range: start:integer [stop:integer]]", ReadOnly,
		"Find a value in arrays", "O(N), N elements"),
	jsonRow("json.arrinsert", -5, "key path index:integer json...", Write|DenyOOM,
		"Insert values into arrays in front of an index", "O(N), N elements"),
	jsonRow("json.arrlen", -2, "key [path]", ReadOnly, "Count the elements of arrays", "O(1), O(N) for small ones"),
	jsonRow("json.arrpop", -2, "key [FORMAT format] [path: path [index:integer]]", Write,
		"Take an element out of arrays", "O(N), N elements behind it"),
	jsonRow("json.arrtrim", -5, "key path start:integer stop:integer", Write,
		"Remove all but a range of elements from arrays", "O(N), N elements"),
	jsonRow("json.clear", -2, "key [path]", Write, "Empty arrays and objects, and set numbers to 0", "O(N), N values"),
	{Name: "json.debug", Arity: -2, Syntax: "<subcommand: <memory: MEMORY key [path]> | HELP>",
		Flags: ReadOnly, Keys: keysAt(2, RO|Access), Cats: CatJSON,
		Since: "8.0.0", Summary: "Tell how many bytes parts of a document take", Complexity: "O(N), N values"},
	jsonRow("json.del", -2, "key [path]", Write, "Delete parts of a document, or all of it",
		"O(N), N values behind them"),
	jsonRow("json.forget", -2, "key [path]", Write, "Delete parts of a document, or all of it",
		"O(N), N values behind them"),
	jsonRow("json.get", -2, `key [options: INDENT indent | NEWLINE newline | SPACE space | FORMAT format]... [path]...`,
		ReadOnly, "Fetch parts of a document as text", "O(N), N values"),
	jsonRow("json.merge", -4, "key path json", Write|DenyOOM,
		"Merge a value into parts of a document, as RFC 7396 has it", "O(N+M), N and M values of both"),
	{Name: "json.mget", Arity: -3, Syntax: "key... path",
		Flags: ReadOnly, Keys: []KeySpec{{Flags: RO | Access, Index: 1, Last: -2, Step: 1}}, Cats: CatJSON,
		Since: "8.0.0", Summary: "Fetch a part of several documents", Complexity: "O(N), N values"},
	{Name: "json.mset", Arity: -4, Syntax: "<documents: key path json>...",
		Flags: Write | DenyOOM, Cats: CatJSON,
		// Whether the filter of a path finds something shows in the reply, so the command reads its keys.
		Keys:      []KeySpec{{Flags: RW | Access | Update, Index: 1, Last: -1, Step: 3}},
		Propagate: PropagateVerbatim,
		Since:     "8.0.0", Summary: "Set parts of several documents, all or none", Complexity: "O(N), N values"},
	jsonRow("json.numincrby", -4, "key path number:double", Write, "Add to numbers", "O(N), N numbers"),
	jsonRow("json.nummultby", -4, "key path number:double", Write, "Multiply numbers", "O(N), N numbers"),
	jsonRow("json.numpowby", -4, "key path number:double", Write, "Raise numbers to a power", "O(N), N numbers"),
	jsonRow("json.objkeys", -2, "key [path]", ReadOnly, "List the keys of objects", "O(N), N keys"),
	jsonRow("json.objlen", -2, "key [path]", ReadOnly, "Tell how many keys objects have", "O(1), O(N) for small ones"),
	jsonRow("json.resp", -2, "key [path]", ReadOnly, "Fetch parts of a document as nested replies", "O(N), N values"),
	jsonRow("json.set", -4, `key path json [condition: NX | XX] [FPHA@8.8.0 <fpha-type: FP16 | BF16 | FP32 | FP64>]
			[expiration: EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds |
			KEEPTTL]`,
		Write|DenyOOM, "Set parts of a document, or make one", "O(N+M), N values there, M new ones"),
	jsonRow("json.strappend", -3, "key [path] json", Write|DenyOOM, "Append to strings", "O(N), N strings"),
	jsonRow("json.strlen", -2, "key [path]", ReadOnly, "Tell how long strings are", "O(1)"),
	jsonRow("json.toggle", -3, "key path", Write|DenyOOM, "Make true false, and false true", "O(N), N values"),
	jsonRow("json.type", -2, "key [path]", ReadOnly, "Tell what parts of a document are", "O(1)"),
}
