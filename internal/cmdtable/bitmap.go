package cmdtable

// bitmapRows are the commands on strings as arrays of bits.
var bitmapRows = []*Row{
	{Name: "bitconvert", Arity: 2, Syntax: "key",
		Flags: Write | DenyOOM, Keys: keysAt(1, RW|Update), Propagate: PropagateVerbatim, DocFlags: SysCmd,
		Since: "8.12.0", Summary: "Create an empty bitmap unless the key exists; used in replication",
		Complexity: "O(1)"},
	{Name: "bitcount", Arity: -2, Syntax: "key [range: start end [unit@7.0.0: BYTE | BIT]]",
		Flags: ReadOnly, Keys: keysAt(1, RO|Access),
		Since: "2.6.0", Summary: "Count the set bits in a string or a range of it",
		Complexity: "O(N), N bytes examined",
		History:    []Change{{"7.0.0", "`BYTE` and `BIT` choose the unit of the range"}}},
	{Name: "bitfield", Arity: -2, Syntax: `key [operation: GET <get-block: encoding offset> |
			<write: [OVERFLOW <overflow-block: WRAP | SAT | FAIL>]
			<write-operation: SET <set-block: encoding offset value:integer> |
			INCRBY <incrby-block: encoding offset increment>>>]...`,
		Flags: Write | DenyOOM, Keys: []KeySpec{
			{Flags: RW | Access | Update | VariableFlags, Index: 1,
				Notes: "Whether it reads, writes or both depends on the operations given"},
		},
		Search: SearchBitField, Propagate: PropagateVerbatim,
		Since: "3.2.0", Summary: "Read, write and increment integers of any width packed into a string",
		Complexity: "O(1) per operation"},
	{Name: "bitfield_ro", Arity: -2, Syntax: "key [GET <get-block: encoding offset>]...",
		Flags: ReadOnly | Fast, Keys: keysAt(1, RO|Access),
		Since: "6.0.0", Summary: "Read integers of any width packed into a string", Complexity: "O(1) per operation"},
	{Name: "bitop", Arity: -4, Syntax: `<operation: AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey
			key...`,
		Flags:     Write | DenyOOM,
		Keys:      []KeySpec{{Flags: OW | Update, Index: 2}, {Flags: RO | Access, Index: 3, Last: -1}},
		Propagate: PropagateVerbatim,
		Since:     "2.6.0", Summary: "Combine strings bit by bit and store the result",
		Complexity: "O(N), N bytes of the longest string"},
	{Name: "bitpos", Arity: -3, Syntax: `key bit:integer [range: start [end-unit-block: end
			[unit@7.0.0: BYTE | BIT]]]`,
		Flags: ReadOnly, Keys: keysAt(1, RO|Access),
		Since: "2.8.7", Summary: "Find the first set or clear bit in a string",
		Complexity: "O(N), N bytes examined",
		History:    []Change{{"7.0.0", "`BYTE` and `BIT` choose the unit of the range"}}},
	{Name: "bitrangeintarray", Arity: -4, Syntax: "key start end [unit: BYTE | BIT] [LIMIT count] [ZEROS]",
		Flags: ReadOnly, Keys: keysAt(1, RO|Access),
		Since: "8.12.0", Summary: "List the set or clear bits in a range of a string",
		Complexity: "O(N+M), N bytes examined, M numbers returned"},
	{Name: "bitroarop", Arity: -4, Syntax: `<operation: AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey
			key...`,
		Flags:     Write | DenyOOM,
		Keys:      []KeySpec{{Flags: OW | Update, Index: 2}, {Flags: RO | Access, Index: 3, Last: -1}},
		Propagate: PropagateVerbatim, DocFlags: SysCmd,
		Since: "8.12.0", Summary: "Do the same as BITOP; used in replication",
		Complexity: "O(N), N bytes of the longest string"},
	{Name: "getbit", Arity: 3, Syntax: "key offset",
		Flags: ReadOnly | Fast, Keys: keysAt(1, RO|Access),
		Since: "2.2.0", Summary: "Read one bit of a string", Complexity: "O(1)"},
	{Name: "setbit", Arity: 4, Syntax: "key offset value:integer",
		Flags: Write | DenyOOM, Keys: keysAt(1, RW|Access|Update), Propagate: PropagateVerbatim,
		Since: "2.2.0", Summary: "Set one bit of a string, growing it if needed, and return the old bit",
		Complexity: "O(1)"},
}
