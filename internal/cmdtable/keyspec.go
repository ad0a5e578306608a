package cmdtable

// KeySpec is a Redis key specification. It describes where a group of keys begins and how far it extends.
//
//	begin  Index > 0        at that argument
//	       Keyword != ""    after the first argument equal to Keyword, ignoring case; the search runs forward
//	                        from From or, if From is negative, backward from argc+From
//	       neither          unknown; see KeySearch
//
//	then   FirstKey == 0    a range up to Last, which is relative to the beginning or, if negative, to the end
//	                        of the command line (-1 is the last argument); with Limit n > 1, only the first
//	                        1/n of the remaining arguments are keys (XREAD has as many IDs as keys)
//	       FirstKey > 0     the argument at offset NumIdx is the number of keys, and the first key is at
//	                        offset FirstKey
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

// plainRange reports whether the key positions are independent of the argument values.
func (s *KeySpec) plainRange() bool { return s.Index > 0 && s.FirstKey == 0 }

// KeySearch selects a function that finds keys which specs cannot describe, or whose flags depend on other arguments.
// It corresponds to getkeys_proc in Redis.
type KeySearch uint8

const (
	SearchSpecs     KeySearch = iota // no function; the specs are sufficient
	SearchNumKeys1                   // cmd numkeys key ...
	SearchNumPairs1                  // cmd numkeys key value ...
	SearchNumKeys2                   // cmd x numkeys key ...: EVAL, BLMPOP
	SearchStore                      // cmd destination numkeys key ...: ZUNIONSTORE
	SearchInto                       // like SearchStore, but the destination is reported first: CMS.MERGE
	SearchSort                       // first argument, and the last STORE
	SearchSortRO                     // first argument
	SearchMigrate                    // third argument, or all after KEYS
	SearchGeoRadius                  // first argument, and the last STORE or STOREDIST
	SearchXRead                      // the first half of the arguments after STREAMS
	SearchSet                        // first argument; flagged as read if GET or a value condition is given
	SearchDelex                      // first argument; flagged as read if a value condition is given
	SearchBitField                   // first argument; flagged read-only if all operations are GET
	SearchExec                       // the keys of EXEC's conditions
)

// determinesFlags reports whether the search determines the key flags as well as the positions.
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
