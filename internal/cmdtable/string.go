package cmdtable

// stringRows are the commands on strings.
var stringRows = []*Row{
	{Name: "append", Arity: 3, Syntax: "key value",
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, RW|Insert), Propagate: PropagateVerbatim,
		Since: "2.0.0", Summary: "Append to a string, creating it if needed",
		Complexity: "O(1) amortized, because strings grow with spare capacity"},
	{Name: "decr", Arity: 2, Syntax: "key",
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, RW|Access|Update), Propagate: PropagateVerbatim,
		Since: "1.0.0", Summary: "Subtract one from a number", Complexity: "O(1)"},
	{Name: "decrby", Arity: 3, Syntax: "key decrement:integer",
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, RW|Access|Update), Propagate: PropagateVerbatim,
		Since: "1.0.0", Summary: "Subtract an integer from a number", Complexity: "O(1)"},
	{Name: "delex", Arity: -2, Syntax: `key [condition: IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest |
			IFDNE ifdne-digest]`,
		Flags: Write | Fast, Keys: keysAt(1, RW|Delete|VariableFlags),
		Search: SearchDelex, Propagate: PropagateRewrite, // propagated as DEL if a condition is given
		Since: "8.4.0", Summary: "Delete a key, optionally only if its value or digest matches a condition",
		Complexity: "O(1), with IFDEQ and IFDNE O(N), N bytes of the string"},
	{Name: "delifeq", Arity: 3, Syntax: "key value",
		Flags: Write | Fast, Keys: keysAt(1, RM|Delete), Propagate: PropagateRewrite, // propagated as DEL
		Since: "9.0.0", Summary: "Delete a string if it equals a value, as in Valkey", Complexity: "O(1)"},
	{Name: "digest", Arity: 2, Syntax: "key",
		Flags: ReadOnly | Fast, Keys: keysAt(1, RO|Access),
		Since: "8.4.0", Summary: "Hash a string with XXH3", Complexity: "O(N), N bytes of the string"},
	{Name: "get", Arity: 2, Syntax: "key",
		Flags: ReadOnly | Fast, Keys: keysAt(1, RO|Access),
		Since: "1.0.0", Summary: "Get a string", Complexity: "O(1)"},
	{Name: "getdel", Arity: 2, Syntax: "key",
		// propagated as DEL or UNLINK
		Flags: Write | Fast, Keys: keysAt(1, RW|Access|Delete), Propagate: PropagateRewrite,
		Since: "6.2.0", Summary: "Get a string and delete it", Complexity: "O(1)"},
	{Name: "getex", Arity: -2, Syntax: `key [expiration: EX seconds | PX milliseconds | EXAT unix-time-seconds |
			PXAT unix-time-milliseconds | PERSIST]`,
		Flags: Write | Fast, Keys: []KeySpec{
			{Flags: RW | Access | Update, Index: 1,
				Notes: "Counts as a write because it may set or remove the expiry"},
		},
		// Propagated as PEXPIREAT or PERSIST, or as DEL or UNLINK if the time has passed. Without an expiration option,
		// the command only reads and is not propagated.
		Propagate: PropagateRewrite,
		Since:     "6.2.0", Summary: "Get a string and set or remove its expiry", Complexity: "O(1)"},
	{Name: "getrange", Arity: 4, Syntax: "key start end",
		Flags: ReadOnly, Keys: keysAt(1, RO|Access),
		Since: "2.4.0", Summary: "Get a part of a string", Complexity: "O(N), N bytes returned"},
	{Name: "getset", Arity: 3, Syntax: "key value",
		// propagated as SET
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, RW|Access|Update), Propagate: PropagateRewrite,
		Since: "1.0.0", Summary: "Set a string and return its old value", Complexity: "O(1)",
		DeprecatedSince: "6.2.0", ReplacedBy: "`SET` with the `!GET` argument"},
	{Name: "incr", Arity: 2, Syntax: "key",
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, RW|Access|Update), Propagate: PropagateVerbatim,
		Since: "1.0.0", Summary: "Add one to a number", Complexity: "O(1)"},
	{Name: "incrby", Arity: 3, Syntax: "key increment",
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, RW|Access|Update), Propagate: PropagateVerbatim,
		Since: "1.0.0", Summary: "Add an integer to a number", Complexity: "O(1)"},
	{Name: "incrbyfloat", Arity: 3, Syntax: "key increment:double",
		Flags: Write | DenyOOM | Fast,
		Keys:  keysAt(1, RW|Access|Update), Propagate: PropagateRewrite, // propagated as SET key result KEEPTTL
		Since: "2.6.0", Summary: "Add a decimal number to a number", Complexity: "O(1)"},
	{Name: "increx", Arity: -2, Syntax: `key [increment: BYFLOAT float:double | BYINT integer:integer] [SATURATE]
			[LBOUND lowerbound] [UBOUND upperbound] [expiration: EX seconds | PX milliseconds |
			EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]`,
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, RW|Access|Update),
		Propagate: PropagateRewrite, // propagated as SET key result, or as DEL if the expiry time has passed
		Since:     "8.8.0", Summary: "Increment a number, optionally within bounds, and set or remove its expiry",
		Complexity: "O(1)"},
	{Name: "lcs", Arity: -3, Syntax: `key1:key key2:key [LEN] [IDX] [MINMATCHLEN min-match-len:integer]
			[WITHMATCHLEN]`,
		Flags: ReadOnly, Keys: []KeySpec{{Flags: RO | Access, Index: 1, Last: 1}},
		Since: "7.0.0", Summary: "Find the longest subsequence two strings have in common",
		Complexity: "O(N*M), N and M bytes of the strings"},
	{Name: "mget", Arity: -2, Syntax: "key...",
		Flags: ReadOnly | Fast, Keys: []KeySpec{{Flags: RO | Access, Index: 1, Last: -1}},
		Tips:  "request_policy:multi_shard",
		Since: "1.0.0", Summary: "Get several strings", Complexity: "O(N), N keys"},
	{Name: "mset", Arity: -3, Syntax: "<data: key value>...",
		Flags: Write | DenyOOM, Keys: []KeySpec{{Flags: OW | Update, Index: 1, Last: -1, Step: 2}},
		Tips: "request_policy:multi_shard response_policy:all_succeeded", Propagate: PropagateVerbatim,
		Since: "1.0.1", Summary: "Set several strings at once", Complexity: "O(N), N keys"},
	{Name: "msetex", Arity: -4, Syntax: `numkeys <data: key value>... [condition: NX | XX]
			[expiration: EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds |
			KEEPTTL]`,
		Flags: Write | DenyOOM, Keys: []KeySpec{{Flags: OW | Update, Index: 1, FirstKey: 1, Step: 2}},
		Search: SearchNumPairs1, Tips: "request_policy:multi_shard response_policy:all_succeeded",
		Propagate: PropagateRewrite, // propagated with PXAT instead of EX or PX
		Since:     "8.4.0", Summary: "Set several strings at once, with optional conditions and a common expiry",
		Complexity: "O(N), N keys"},
	{Name: "msetnx", Arity: -3, Syntax: "<data: key value>...",
		Flags: Write | DenyOOM,
		Keys:  []KeySpec{{Flags: OW | Insert, Index: 1, Last: -1, Step: 2}}, Propagate: PropagateVerbatim,
		Since: "1.0.1", Summary: "Set several strings at once, unless one of the keys exists",
		Complexity: "O(N), N keys"},
	{Name: "psetex", Arity: 4, Syntax: "key milliseconds value",
		// propagated as SET key value PXAT ms
		Flags: Write | DenyOOM, Keys: keysAt(1, OW|Update), Propagate: PropagateRewrite,
		Since: "2.6.0", Summary: "Set a string with a TTL in milliseconds", Complexity: "O(1)",
		DeprecatedSince: "2.6.12", ReplacedBy: "`SET` with the `PX` argument"},
	{Name: "set", Arity: -3, Syntax: `key value [condition@2.6.12: NX | XX | IFEQ@8.4.0 ifeq-value |
			IFNE@8.4.0 ifne-value | IFDEQ@8.4.0 ifdeq-digest | IFDNE@8.4.0 ifdne-digest] [GET@6.2.0]
			[expiration: EX@2.6.12 seconds | PX@2.6.12 milliseconds | EXAT@6.2.0 unix-time-seconds |
			PXAT@6.2.0 unix-time-milliseconds | KEEPTTL@6.0.0]`,
		Flags: Write | DenyOOM, Keys: []KeySpec{
			{Flags: RW | Access | Update | VariableFlags, Index: 1,
				Notes: "The key is read only if GET or a condition on its value is given"},
		},
		Search: SearchSet, Propagate: PropagateRewrite, // propagated without GET, and with any expiry converted to PXAT
		Since: "1.0.0", Summary: "Set a string, with optional conditions and expiry",
		Complexity: "O(1)",
		History: []Change{
			{"2.6.12", "Options `EX`, `PX`, `NX` and `XX`"},
			{"6.0.0", "Option `KEEPTTL`"},
			{"6.2.0", "Options `GET`, `EXAT` and `PXAT`"},
			{"7.0.0", "`NX` and `GET` can be combined"},
			{"8.4.0", "Options `IFEQ`, `IFNE`, `IFDEQ` and `IFDNE`"},
		}},
	{Name: "setex", Arity: 4, Syntax: "key seconds value",
		// propagated as SET key value PXAT ms
		Flags: Write | DenyOOM, Keys: keysAt(1, OW|Update), Propagate: PropagateRewrite,
		Since: "2.0.0", Summary: "Set a string with a TTL in seconds", Complexity: "O(1)",
		DeprecatedSince: "2.6.12", ReplacedBy: "`SET` with the `EX` argument"},
	{Name: "setnx", Arity: 3, Syntax: "key value",
		Flags: Write | DenyOOM | Fast, Keys: keysAt(1, OW|Insert), Propagate: PropagateVerbatim,
		Since: "1.0.0", Summary: "Set a string, unless the key exists", Complexity: "O(1)",
		DeprecatedSince: "2.6.12", ReplacedBy: "`SET` with the `NX` argument"},
	{Name: "setrange", Arity: 4, Syntax: "key offset value",
		Flags: Write | DenyOOM, Keys: keysAt(1, RW|Update), Propagate: PropagateVerbatim,
		Since: "2.2.0", Summary: "Overwrite a part of a string, growing it if needed",
		Complexity: "O(N), N bytes given, and the copy if the string must move"},
	{Name: "strlen", Arity: 2, Syntax: "key",
		Flags: ReadOnly | Fast, Keys: keysAt(1, RO),
		Since: "2.2.0", Summary: "Return the length of a string in bytes", Complexity: "O(1)"},
	{Name: "substr", Arity: 4, Syntax: "key start end",
		Flags: ReadOnly, Keys: keysAt(1, RO|Access),
		Since: "1.0.0", Summary: "Deprecated alias of GETRANGE", Complexity: "O(N), N bytes returned",
		DeprecatedSince: "2.0.0", ReplacedBy: "`GETRANGE`"},
}
