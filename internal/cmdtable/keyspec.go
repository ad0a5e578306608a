package cmdtable

// KeySpec is a Redis key specification. It describes where a group of keys begins and how far it extends.
//
// The start position (begin_search in Redis) is given in one of these ways:
//   - If Index > 0, the group starts at that argument.
//   - If Keyword is set, the group starts after the first argument that equals Keyword, ignoring case. The search runs
//     forward from argument From or, if From is negative, backward from argument argc+From.
//   - Otherwise the position is unknown, and the row's KeySearch function must find the keys.
//
// The extent (find_keys in Redis) is given in one of these ways:
//   - If FirstKey is 0, the keys form a range. Last is the offset of the last key from the start position. A negative
//     Last counts from the end of the command line, so -1 is the last argument. If Limit is n > 1, only the first 1/n
//     of the remaining arguments are keys. For example, XREAD has Limit 2, because its keys are followed by equally
//     many IDs.
//   - If FirstKey > 0, an argument gives the number of keys. NumIdx is the offset of that argument from the start
//     position, and FirstKey is the offset of the first key.
//
// Step is the distance between keys. It defaults to 1.
type KeySpec struct {
	Flags    KeyFlags
	Index    int
	Keyword  string
	From     int
	Last     int
	Limit    int
	NumIdx   int
	FirstKey int
	Step     int
	Notes    string // shown by COMMAND INFO
}

// keysAt returns specs for consecutive single keys starting at argument index, one for each element of flags.
func keysAt(index int, flags ...KeyFlags) []KeySpec {
	specs := make([]KeySpec, len(flags))
	for i, f := range flags {
		specs[i] = KeySpec{Flags: f, Index: index + i}
	}
	return specs
}

// known reports whether the spec locates its keys by itself, without a KeySearch function.
func (s *KeySpec) known() bool { return s.Index > 0 || s.Keyword != "" }

// hasFixedRange reports whether the key positions are independent of the argument values.
func (s *KeySpec) hasFixedRange() bool { return s.Index > 0 && s.FirstKey == 0 }

// KeySearch selects a command-specific function that finds the keys, like getkeys_proc in Redis. A command needs such a
// function if key specs cannot describe the key positions, or if the key flags depend on other arguments. The comment
// on each constant says where the keys are.
type KeySearch uint8

const (
	SearchSpecs     KeySearch = iota // no function; the specs are sufficient
	SearchNumKeys1                   // cmd numkeys key ...
	SearchNumPairs1                  // cmd numkeys key value ...
	SearchNumKeys2                   // cmd arg numkeys key ..., as in EVAL and BLMPOP
	SearchStore                      // cmd destination numkeys key ..., as in ZUNIONSTORE
	// like SearchStore, but lists the destination before the sources; used by CMS.MERGE and TDIGEST.MERGE
	SearchInto
	SearchSort      // first argument, and the operand of the last STORE
	SearchSortRO    // first argument
	SearchMigrate   // third argument, or all arguments after KEYS
	SearchGeoRadius // first argument, and the operand of the last STORE or STOREDIST
	SearchXRead     // the first half of the arguments after STREAMS
	SearchSet       // first argument; also counts as a read if GET or a value condition is given
	SearchDelex     // first argument; also counts as a read if a value condition is given
	SearchBitField  // first argument; flagged read-only if all operations are GET
	SearchExec      // the keys in EXEC's optional conditions, such as IFEQ key value
)

// determinesFlags reports whether the function selected by k computes the key flags as well as the positions.
func (k KeySearch) determinesFlags() bool {
	switch k {
	case SearchSort, SearchSortRO, SearchMigrate, SearchSet, SearchDelex, SearchBitField, SearchExec:
		return true
	}
	return false
}

// ChannelFlags specifies what a command does with a pub/sub channel.
type ChannelFlags uint8

const (
	ChannelPattern     ChannelFlags = 1 << iota // the argument is a pattern
	ChannelSubscribe                            // subscribes to it
	ChannelUnsubscribe                          // unsubscribes from it
	ChannelPublish                              // publishes to it
)

// Channels describes the channel arguments: Count arguments starting at First. Count is -1 for all remaining arguments,
// and First is 0 if there are no channels.
type Channels struct {
	Flags ChannelFlags
	First int
	Count int
}

// Range returns the half-open range of channel arguments in a command line of argc words.
func (c Channels) Range(argc int) (from, to int) {
	if c.First == 0 || c.First >= argc {
		return 0, 0
	}
	if c.Count < 0 {
		return c.First, argc
	}
	return c.First, min(c.First+c.Count, argc)
}
