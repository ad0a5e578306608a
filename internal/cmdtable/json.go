package cmdtable

// jsonRow returns the row (command table entry) of a JSON command. The key flags and the propagation rule are derived
// from the Write flag.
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

// jsonRows are the commands on JSON documents. In the complexities, "small ones" are small arrays and objects, and
// "following" elements or values are those after the removed one.
var jsonRows = []*Row{
	jsonRow("json.arrappend", -4, "key path json...", Write|DenyOOM, "Append values to arrays", "O(N), N values"),
	jsonRow("json.arrindex", -4, "key path json [range: start:integer [stop:integer]]", ReadOnly,
		"Find a value in arrays", "O(N), N elements"),
	jsonRow("json.arrinsert", -5, "key path index:integer json...", Write|DenyOOM,
		"Insert values into arrays before an index", "O(N), N elements"),
	jsonRow("json.arrlen", -2, "key [path]", ReadOnly, "Count the elements of arrays",
		"O(1), or O(N) in the compact encoding, N elements"),
	jsonRow("json.arrpop", -2, "key [FORMAT format] [path: path [index:integer]]", Write,
		"Remove and return an element of arrays", "O(N), N following elements"),
	jsonRow("json.arrtrim", -5, "key path start:integer stop:integer", Write,
		"Remove all but a range of elements from arrays", "O(N), N elements"),
	jsonRow("json.clear", -2, "key [path]", Write, "Empty arrays and objects, and set numbers to 0", "O(N), N values"),
	{Name: "json.debug", Arity: -2, Syntax: "<subcommand: <memory: MEMORY key [path]> | HELP>",
		Flags: ReadOnly, Keys: keysAt(2, RO|Access), Cats: CatJSON,
		Since: "8.0.0", Summary: "Return the memory usage of JSON values", Complexity: "O(N), N values"},
	jsonRow("json.del", -2, "key [path]", Write, "Delete the values at a path",
		"O(N), N following values"),
	jsonRow("json.forget", -2, "key [path]", Write, "Alias of JSON.DEL",
		"O(N), N following values"),
	jsonRow("json.get", -2, `key [options: INDENT indent | NEWLINE newline | SPACE space | FORMAT format]... [path]...`,
		ReadOnly, "Get the values at paths as JSON text", "O(N), N values"),
	jsonRow("json.merge", -4, "key path json", Write|DenyOOM,
		"Apply a JSON merge patch (RFC 7396) at a path", "O(N+M), N and M values of both"),
	{Name: "json.mget", Arity: -3, Syntax: "key... path",
		Flags: ReadOnly, Keys: []KeySpec{{Flags: RO | Access, Index: 1, Last: -2, Step: 1}}, Cats: CatJSON,
		Since: "8.0.0", Summary: "Get the values at a path from several JSON documents", Complexity: "O(N), N values"},
	{Name: "json.mset", Arity: -4, Syntax: "<documents: key path json>...",
		Flags: Write | DenyOOM, Cats: CatJSON,
		// The reply reveals whether a JSONPath filter matched existing data, so the keys require read permission
		// (Access).
		Keys:      []KeySpec{{Flags: RW | Access | Update, Index: 1, Last: -1, Step: 3}},
		Propagate: PropagateVerbatim,
		Since:     "8.0.0", Summary: "Set values in several JSON documents atomically", Complexity: "O(N), N values"},
	jsonRow("json.numincrby", -4, "key path number:double", Write, "Add to numbers", "O(N), N numbers"),
	jsonRow("json.nummultby", -4, "key path number:double", Write, "Multiply numbers", "O(N), N numbers"),
	jsonRow("json.numpowby", -4, "key path number:double", Write, "Raise numbers to a power", "O(N), N numbers"),
	jsonRow("json.objkeys", -2, "key [path]", ReadOnly, "List the keys of objects", "O(N), N keys"),
	jsonRow("json.objlen", -2, "key [path]", ReadOnly, "Count the keys of objects",
		"O(1), or O(N) in the compact encoding, N elements"),
	jsonRow("json.resp", -2, "key [path]", ReadOnly, "Get the values at a path in RESP form", "O(N), N values"),
	jsonRow("json.set", -4, `key path json [condition: NX | XX] [FPHA@8.8.0 <fpha-type: FP16 | BF16 | FP32 | FP64>]
			[expiration: EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds |
			KEEPTTL]`,
		Write|DenyOOM, "Set the values at a path, or create a document", "O(N+M), N existing values, M new values"),
	jsonRow("json.strappend", -3, "key [path] json", Write|DenyOOM, "Append to strings", "O(N), N strings"),
	jsonRow("json.strlen", -2, "key [path]", ReadOnly, "Return the lengths of strings", "O(1)"),
	jsonRow("json.toggle", -3, "key path", Write|DenyOOM, "Toggle boolean values", "O(N), N values"),
	jsonRow("json.type", -2, "key [path]", ReadOnly, "Return the types of the values at a path", "O(1)"),
}
