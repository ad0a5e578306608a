// Package cmdtable is the table of commands: one row for each command and subcommand.
//
// Whatever must be known about a command besides its code is in its row and nowhere else: name, arity,
// flags, ACL categories, where its keys are, what must be locked for it, what it leaves in the log, and
// its documentation. Server, Sentinel, redis-cli and the tests read the same rows; COMMAND, COMMAND DOCS,
// ACL CAT and the help of redis-cli are printed from them. A handler is bound to its row by name, in
// package command.
//
//	family files      build (once)                     used as
//	string.go  ─┐                                  ┌─> Lookup(name)      10 ns, per command
//	hash.go    ─┤    IDs, subcommands,             ├─> row.Accepts, Flags, Cats, Lock
//	...        ─┼──> implied categories,   ──> all ┼─> row.RoutingKeys   locks, slots, tracking
//	sentinel.go─┘    movablekeys, indexes          ├─> row.CheckedKeys   ACL
//	                                               └─> row.WriteInfo, WriteDocs
//
// # A new command
//
// It is a row in the file of its family, at its place in the alphabet, and a handler. The families are the
// groups of COMMAND DOCS.
//
//	{Name: "getex", Arity: -2, Syntax: "key [expiration: EX seconds | PX milliseconds | PERSIST]",
//		Flags: Write | Fast, Keys: keysAt(1, RW|Access|Update), Propagate: PropagateRewrite, // PEXPIREAT or PERSIST
//		Since: "6.2.0", Summary: "Fetch a string and set or remove its expiry", Complexity: "O(1)"},
//
// A subcommand is a row of its own, "object|freq", behind its container. What most rows have in common they do
// not say: the ACL category of the family, LockKeys if there are keys, and what follows from Flags.
//
// Names, numbers, flags and arguments are interface: tests compare them with a real redis-server, and
// propagation rules with what it writes to its AOF.
// Summaries, complexities, notes and histories are our own words.
//
// # Syntax
//
// The arguments are written as Redis's documentation writes them, with the names that COMMAND DOCS shows:
//
//	key count              values; wordTypes has the types of common words, the others are strings
//	start:string           a value of another type than that
//	NX                     a word in capitals stands for itself, a token
//	EX seconds             a token belongs to the value behind it, or to the group: LIMIT <offset count>
//	[GET]  [count]         optional
//	key...                 once or more; [PREFIX prefix]... repeats the token, too
//	<data: field value>    a group: its name, and its parts in order; in [] if it is optional
//	<where: LEFT | RIGHT>  a choice; a group behind a token may do without a name of its own
//	<change: CH>           an argument with a token gets another name: COMMAND DOCS calls it change
//	<YES> key              a token to which the value behind it does not belong
//	IDS <id: client-id>    a group of one: the name makes the difference to IDS client-id
//	GET@6.2.0              since that version, where the command is older; @-2.8.12 is deprecated since then.
//	                       It stands behind the first word, also the name of a group: [unit@7.0.0: BYTE | BIT]
//	pattern#1              found by the second key spec; keys refer to the specs in order
//
// # Keys
//
// A key spec describes key arguments without code: begin at an argument or behind a keyword, go on for a
// range or for a number of keys. Where that does not suffice there is a KeySearch. Redis asks the two in
// different orders for different purposes, and for some lines the answers differ. So there are two
// functions, and each does what Redis does for its purpose:
//
//	KeyIndexes    specs first, then search    COMMAND GETKEYS
//	RoutingKeys   search first, then specs    cluster slots, tracking, and our locks
//
// For example, GEORADIUS with STORE a STOREDIST b writes b only. The specs name a and b, the search names b.
// And in XREADGROUP COUNT 1 GROUP g streams STREAMS k > the specs take the consumer's name for the keyword.
// What a command touches is always among its RoutingKeys, or else among what its lock class covers. So the ACL
// checks CheckedKeys, which is both lists together, and the databases that Row.DBs declares.
//
// # Lock classes
//
// LockKeys is the rule for all that has keys. LockNone needs nothing of the keyspace. LockSelf goes from
// shard to shard (SCAN, KEYS, DBSIZE). LockWorld closes the gate, for commands that are rare and want
// everything to stand still: FLUSHALL, SWAPDB, CONFIG SET, INFO. Rows where the choice is not obvious say
// why. The class can be too weak for one line in a thousand: SORT with BY or GET reads keys that are not
// arguments; the row says so, and the server takes the stronger class then.
//
// # Lookup
//
// A name of up to 24 bytes is packed into three words, folded to lower case eight bytes at a time. Because
// the words cover the whole name, comparing two names is comparing words. The hash of the words selects a
// slot in a table of two-byte positions, at most a quarter full, in 2 KiB for all commands. Redis hashes
// with SipHash and compares with strcasecmp; a Go map of strings would need a lower-case copy of the name.
//
// Sources: the replies of redis-server 7.0.15 to COMMAND, COMMAND DOCS and COMMAND GETKEYS;
// redis@7.0 src/commands/*.json, src/db.c (key searches), src/server.c (what is computed at start).
package cmdtable
