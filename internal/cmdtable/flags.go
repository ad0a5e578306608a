package cmdtable

// Flags says how the server treats a command. The order of the constants up to ScriptRunner is the order
// in which COMMAND prints their names; those after it are never printed.
type Flags uint32

const (
	Write            Flags = 1 << iota // may change the keyspace
	ReadOnly                           // reads keys and changes nothing
	DenyOOM                            // refused when over maxmemory
	Module                             // a module of Redis has brought it
	Admin                              // for operators: SAVE, SHUTDOWN
	PubSub                             // belongs to publish/subscribe
	NoScript                           // not callable from scripts
	Blocking                           // may block the client
	Loading                            // allowed while the data set is being loaded
	Stale                              // allowed on a replica whose data is out of date
	SkipMonitor                        // not shown to MONITOR
	SkipSlowlog                        // not recorded in the slow log
	Asking                             // acts as if ASKING had been sent before it
	Fast                               // O(1) or O(log N), never delays others
	NoAuth                             // needs no authentication
	NoMandatoryKeys                    // all its keys are optional
	NoAsyncLoading                     // refused while a replica loads with diskless swapdb
	NoMulti                            // not allowed inside MULTI
	MovableKeys                        // first/last/step does not cover all keys (computed)
	AllowBusy                          // allowed while a long script runs
	ScriptRunner                       // runs a script or function
	MayReplicate                       // may send something to replicas without being a Write
	Sentinel                           // exists in Sentinel mode
	OnlySentinel                       // exists in Sentinel mode only
	Protected                          // off by default: enable-debug-command, enable-module-command
	TouchesArbitrary                   // may touch, hence expire, keys that are not arguments
	AllowSubscribed                    // allowed on a RESP2 connection that has subscriptions
	Prepares                           // has work that can be done before its keys are locked
	RunsTask                           // may suspend itself while a task runs without locks
	MayPostpone                        // a subsystem may postpone it until the data that it needs is ready (computed)
	Broadcast                          // in a cluster, the node that receives it runs it on all masters (computed)
)

var flagNames = []string{
	"write", "readonly", "denyoom", "module", "admin", "pubsub", "noscript", "blocking", "loading", "stale",
	"skip_monitor", "skip_slowlog", "asking", "fast", "no_auth", "no_mandatory_keys",
	"no_async_loading", "no_multi", "movablekeys", "allow_busy", "script_runner",
}

// Category is a set of ACL categories. The constants are in the order in which ACL CAT and COMMAND
// print them.
type Category uint32

const (
	CatKeyspace Category = 1 << iota
	CatRead
	CatWrite
	CatSet
	CatSortedSet
	CatList
	CatHash
	CatString
	CatArray
	CatBitmap
	CatHyperLogLog
	CatGeo
	CatStream
	CatPubSub
	CatAdmin
	CatFast
	CatSlow
	CatBlocking
	CatDangerous
	CatConnection
	CatTransaction
	CatScripting
	CatCMS
	CatJSON
	CatSearch // such a command declares all categories that it has: none follows from its flags
	CatNone   // in place of any: the command belongs to none, not even to those that follow from its flags
)

var categoryNames = []string{
	"keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "array", "bitmap", "hyperloglog",
	"geo", "stream", "pubsub", "admin", "fast", "slow", "blocking", "dangerous", "connection",
	"transaction", "scripting", "cms", "json", "search",
}

// CategoryNames returns the names of all ACL categories; the name at i belongs to Category 1<<i.
// The caller must not change it.
func CategoryNames() []string { return categoryNames }

// LookupCategory returns the category of that name, in any case, or 0.
func LookupCategory(name []byte) Category {
	for i, s := range categoryNames {
		if equalFold(name, s) {
			return 1 << i
		}
	}
	return 0
}

// implied returns the categories that follow from a command's flags. Scripting commands are an
// exception: EVAL_RO is flagged readonly, yet what it runs is not known to be a plain read.
func implied(f Flags, declared Category) Category {
	if declared == CatNone {
		return 0
	}
	if declared&CatSearch != 0 {
		return declared
	}
	c := declared
	if f&Write != 0 {
		c |= CatWrite
	}
	if f&ReadOnly != 0 && declared&CatScripting == 0 {
		c |= CatRead
	}
	if f&Admin != 0 {
		c |= CatAdmin | CatDangerous
	}
	if f&PubSub != 0 {
		c |= CatPubSub
	}
	if f&Blocking != 0 {
		c |= CatBlocking
	}
	if f&Fast != 0 {
		c |= CatFast
	}
	if c&CatFast == 0 {
		c |= CatSlow
	}
	return c
}

// KeyFlags says what a command does with a key. The first four are about the value and its metadata,
// exactly one of them is set; the next four are about the user's data in it. The order is the order of
// printing.
type KeyFlags uint16

const (
	RO            KeyFlags = 1 << iota // reads the value or its metadata
	RW                                 // changes the value or its metadata
	OW                                 // replaces the value whatever it was
	RM                                 // deletes the key
	Access                             // user data is returned, copied or used
	Update                             // user data is changed, perhaps depending on what it was
	Insert                             // user data is added, nothing existing is changed
	Delete                             // user data is removed
	NotKey                             // routed like a key in a cluster, but not a key: shard channels
	Incomplete                         // the spec may miss some keys
	VariableFlags                      // the flags depend on other arguments
)

var keyFlagNames = []string{
	"RO", "RW", "OW", "RM", "access", "update", "insert", "delete", "not_key", "incomplete",
	"variable_flags",
}

// DocFlags marks commands for the documentation.
type DocFlags uint8

const (
	Deprecated DocFlags = 1 << iota // still works, see DeprecatedSince and ReplacedBy
	SysCmd                          // sent by servers to each other, not by users
)

var docFlagNames = []string{"deprecated", "syscmd"}

// ArgType is the kind of an argument.
type ArgType uint8

const (
	StringArg ArgType = iota
	IntegerArg
	DoubleArg
	KeyArg
	PatternArg
	UnixTimeArg
	TokenArg // a bare word, Arg.Token
	OneOf    // one of Arg.Args
	Block    // all of Arg.Args, in order
)

var argTypeNames = []string{
	"string", "integer", "double", "key", "pattern", "unix-time", "pure-token", "oneof", "block",
}

// String returns the name that COMMAND DOCS prints.
func (t ArgType) String() string { return argTypeNames[t] }

// ArgFlags says how often an argument may occur. The order is the order of printing.
type ArgFlags uint8

const (
	Optional      ArgFlags = 1 << iota
	Multiple               // may be repeated
	MultipleToken          // and its token is repeated with it
)

var argFlagNames = []string{"optional", "multiple", "multiple_token"}

// SpecRef names the entry of Row.Keys that finds an argument; zero means that none does.
type SpecRef uint8

const (
	Spec0 SpecRef = 1 + iota // Row.Keys[0]
	Spec1
	Spec2
)

// LockClass says what must be held before a handler may run. It is about the keyspace only; the state
// of a connection needs no lock, and subsystems (pub/sub, ACL users, cluster state) have their own.
type LockClass uint8

const (
	// LockNone: the handler does not look at the keyspace.
	LockNone LockClass = iota
	// LockKeys: the shards of the keys that RoutingKeys returns, all or none. A command that turns out
	// to have no keys takes none. Rows with keys have this class if they declare none.
	LockKeys
	// LockSelf: the handler walks the shards itself, one at a time; what it returns is no moment's truth.
	LockSelf
	// LockWorld: the gate is closed; nothing else runs.
	LockWorld
)

// Propagation says what a command that took effect leaves in the log that feeds the AOF and replicas.
// Commands without effect leave nothing, whatever their rule.
type Propagation uint8

const (
	// PropagateNone: nothing of its own. Scripts and EXEC are here: what they run propagates itself.
	PropagateNone Propagation = iota
	// PropagateVerbatim: its own arguments, as the client sent them.
	PropagateVerbatim
	// PropagateRewrite: the handler names one or more other commands, because the arguments depend on
	// the clock, on chance, on the content of keys, or on what blocks. The row's comment says which.
	PropagateRewrite
)
