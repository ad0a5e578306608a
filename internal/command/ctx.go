package command

import (
	"bytes"
	"iter"
	"math"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/vector/background"
)

// Handler runs one command.
type Handler func(c *Ctx)

// Handlers binds handlers to rows of cmdtable by full name ("get", "object|encoding").
type Handlers map[string]Handler

// Ctx is one command being run. It is reused from command to command; everything in it is valid for one call.
type Ctx struct {
	resp.Writer                  // the reply
	Args        [][]byte         // the command line, Args[0] being the name; slices of the client's buffer
	Row         *cmdtable.Row    // of the command
	Keys        []keyspace.Key   // the keys that the row declares, hashed
	DB          *keyspace.DB     // the selected database
	W           *keyspace.Worker // holds the locks of the keys
	Cfg         *config.Config   // read-only
	User        *acl.User        // of the client; nil: the server runs the command itself, and everything is allowed
	*Shared                      // state that all commands of the server share
	Fieldsets   *Fieldsets       // of the session, or of the script; nil: there is none that could send HIMPORT
	// FlushAll empties all databases and counts what that removes in w.Dirty; nil: the keyspace does that itself. Set
	// by an owner that has files to look after.
	FlushAll func(w *keyspace.Worker, lazy bool)
	InScript bool // sent by a script; set by the owner
	MustObey bool // sent by the master or read from the AOF: no limit on sizes applies; set by the owner
	Migrated bool // with MustObey: sent by the source of a slot migration; set by the owner

	// ReplyMax is the length of Buf beyond which the client will be dropped instead of getting it; 0: it never will.
	// Set by the owner; see Full.
	ReplyMax int

	// Errors counts the error replies and LastError is the text of the last one, for statistics.
	Errors    int
	LastError string

	// What goes to the log instead of Args; see Rewrite, preventPropagation and forcePropagation.
	Rewritten      [][][]byte
	NoPropagate    bool
	ForcePropagate bool

	// The state of suspending and resuming the command; see suspend.go.
	MaySuspend Condition  // the conditions that the executor can wait for
	Suspension Suspension // set by Suspend
	Resumed    Task       // the finished task, when the command is resumed after ForTask; otherwise nil

	// Large strings are not copied into the reply if the owner sets Lends. The owner gets them here, one for each of
	// Holes, and has to give them back when they are sent.
	ZeroCopy bool
	Pinned   []keyspace.PinnedBuffer

	reduced []float32 // see reduceAhead

	// For handlers that are budgeted:
	budget    *budget.Budget  // nil, or ownBudget
	ownBudget budget.Budget   // kept here to save an allocation
	replyFrom int             // where the reply begins in Buf
	inputs    map[string]bool // keys whose values have raised the budget

	places  places   // that GEOSEARCH finds
	scratch [32]byte // digits of an integer, see stringValue
	scanned struct { // by HSCAN, SSCAN or ZSCAN; on the stack of scanElements it would be garbage
		page table.Page
		scanOptions
	}
}

// Shared is the state of handlers that exists once per server.
type Shared struct {
	Payloads Payloads            // settings and statistics of RESTORE
	Vectors  *background.Workers // background work on HNSW graphs
}

// NewShared returns the shared state for a new server. The server must run the goroutines of Shared.Background.
func NewShared() *Shared { return &Shared{Vectors: background.New()} }

// Background returns the functions that the server must run, each on its own goroutine, until it closes stop.
func (s *Shared) Background() []func(stop <-chan struct{}) { return s.Vectors.Loops() }

// preparers holds the functions that Prepare calls, by command name.
var preparers = Handlers{"vadd": (*Ctx).reduceAhead}

// Prepare does the part of a command's work that needs no keys. The executor may call it before it locks the keys of a
// command whose row has the flag cmdtable.Prepares. It never replies; the handler reports any error.
func (c *Ctx) Prepare() { preparers[c.Row.Name](c) }

// Reset readies c for the next command.
func (c *Ctx) Reset() {
	c.Errors = 0
	c.Rewritten = c.Rewritten[:0]
	c.NoPropagate, c.ForcePropagate = false, false
	c.reduced = nil
	c.Suspension.For, c.Suspension.RetryAt = 0, 0
}

// Now is the Unix time in milliseconds, the same during the whole command.
func (c *Ctx) Now() int64 { return c.W.Now }

// likeValkey says that Valkey's replies are wanted where they differ.
func (c *Ctx) likeValkey() bool { return c.Cfg.Compatibility == config.ValkeyCompatible }

// Bulk replies b as a bulk string. If it is large, and a view of the keyspace, the reply may refer to it.
func (c *Ctx) Bulk(b []byte) {
	if len(b) <= keyspace.PinThreshold || !c.ZeroCopy || !c.pin(b) {
		c.Buf = resp.AppendBulk(c.Buf, b)
	}
}

func (c *Ctx) pin(b []byte) bool {
	pinned, ok := c.W.Pin(b)
	if ok {
		c.BulkElsewhere(len(b))
		c.Pinned = append(c.Pinned, pinned)
	}
	return ok
}

// ReplySize is how many bytes of replies there are from a mark on.
func (c *Ctx) ReplySize(mark int) int {
	n := len(c.Buf) - mark
	for i := len(c.Holes) - 1; i >= 0 && c.Holes[i] >= mark; i-- {
		n += len(c.Pinned[i].Bytes)
	}
	return n
}

// ReplyOverLimit says that the reply has become so long that the client will be dropped: there is no use in making it
// longer.
func (c *Ctx) ReplyOverLimit() bool { return c.ReplyMax > 0 && c.ReplySize(0) > c.ReplyMax }

// replyInChunks calls reply for n elements in all, some at a time, while the client can take them.
func (c *Ctx) replyInChunks(n int, reply func(n int)) {
	const chunk = 1024
	for ; n > 0 && !c.ReplyOverLimit(); n -= chunk {
		reply(min(n, chunk))
	}
}

// Error replies an error: its code word, a space and the text.
func (c *Ctx) Error(text string) {
	c.Errors++
	c.LastError = text
	c.Writer.Error(text)
}

// wrongArity replies that the number of arguments is one that the row allows and the command does not.
func (c *Ctx) wrongArity() {
	c.Error("ERR wrong number of arguments for '" + c.Row.FullName() + "' command")
}

// WrongSubcommandArity is the same for a subcommand.
func (c *Ctx) WrongSubcommandArity() {
	c.Error("ERR unknown subcommand or wrong number of arguments for '" + ErrorArg(c.Args[1], 128) + "'. Try " +
		c.CalledAs() + " HELP.")
}

// CalledAs is the name by which the client called the command, which rename-command may have changed, in capitals.
func (c *Ctx) CalledAs() string { return string(bytes.ToUpper(c.Args[0])) }

// Propagating says whether there is a log of changes; if not, Rewrite has no effect and its arguments need not be made.
func (c *Ctx) Propagating() bool { return c.W.Space().Hooks.Log != nil }

// Rewrite puts a command into the log in place of the one that the client sent; called again it adds another one.
// The arguments are used until the handler has returned.
func (c *Ctx) Rewrite(argv ...[]byte) {
	if c.Propagating() {
		c.Rewritten = append(c.Rewritten, argv)
	}
}

// preventPropagation keeps the command out of the log.
func (c *Ctx) preventPropagation() { c.NoPropagate = true }

// ChecksCapacity reports whether the command is refused if its shard has no room. A replica cannot refuse its master's
// commands, but a slot migration can fail.
func (c *Ctx) ChecksCapacity() bool { return !c.MustObey || c.Migrated }

// forcePropagation puts the command into the log even if it has changed nothing.
func (c *Ctx) forcePropagation() { c.ForcePropagate = true }

// SampleClusterCheck decides by chance whether to check that a cluster would take the command. None is checked in a
// cluster, nor without cluster-compatibility-sample-ratio.
func (c *Ctx) SampleClusterCheck() bool {
	percent := c.Cfg.ClusterCompatibilitySampleRatio
	return percent > 0 && !c.Cfg.ClusterEnabled && c.W.Rng.IntN(100) < percent
}

// Read is the entry of c.Keys[i] for reading, nil if there is none. If it has another type, WRONGTYPE is the reply and
// ok is false.
func (c *Ctx) Read(i int, t entry.Type) (e entry.Entry, ok bool) {
	return c.checkType(c.DB.Read(c.W, c.Keys[i]), t)
}

// Write is the entry of c.Keys[i] for changing, with the same rules as Read.
func (c *Ctx) Write(i int, t entry.Type) (e entry.Entry, ok bool) {
	return c.checkType(c.DB.Write(c.W, c.Keys[i]), t)
}

func (c *Ctx) checkType(e entry.Entry, t entry.Type) (entry.Entry, bool) {
	if !e.IsNil() && e.Type() != t {
		c.Error(ErrWrongType)
		return e, false
	}
	return e, true
}

// stringValue is the value of a string entry of c.Keys[i]: a view, or the digits of an integer in scratch memory that
// the next call overwrites.
func (c *Ctx) stringValue(i int, e entry.Entry) []byte {
	return c.DB.String(c.Keys[i], e, c.scratch[:])
}

// eachKey goes through the keys that the row declares. The next ones are on their way into the processor's cache.
func (c *Ctx) eachKey() iter.Seq2[int, keyspace.Key] {
	return func(yield func(int, keyspace.Key) bool) {
		for i, k := range c.Keys {
			if keyspace.CanPrefetch && i%keyspace.MaxPrefetch == 0 && i+1 < len(c.Keys) {
				c.DB.Prefetch(c.Keys[i:min(i+keyspace.MaxPrefetch, len(c.Keys))])
			}
			if !yield(i, k) {
				return
			}
		}
	}
}

// Changed reports n changes of c.Keys[i]: they count as dirty, watchers hear of them, and a keyspace event is
// published.
func (c *Ctx) Changed(i int, class config.NotifyFlags, event string, n int) {
	c.ChangedKey(c.DB, c.Keys[i], class, event, n)
}

// ChangedKey is Changed for any key.
func (c *Ctx) ChangedKey(db *keyspace.DB, k keyspace.Key, class config.NotifyFlags, event string, n int) {
	db.Modified(c.W, k)
	c.W.Notify(class, event, db, k.Name)
	c.W.Dirty += int64(n)
}

// notifyEmptied reports that c.Keys[i] became empty and was deleted by a command that took elements away.
func (c *Ctx) notifyEmptied(i int) {
	c.W.Notify(config.NotifyGeneric, "del", c.DB, c.Keys[i].Name)
}

// IntArg is argument i as an integer. If it is none, the error is the reply and ok is false.
func (c *Ctx) IntArg(i int) (n int64, ok bool) {
	n, ok = num.ParseInt(c.Args[i])
	if !ok {
		c.Error(ErrNotInteger)
	}
	return n, ok
}

// countArg is IntArg for a number whose sign can be changed.
func (c *Ctx) countArg(i int) (n int64, ok bool) {
	if n, ok = c.IntArg(i); ok && n == math.MinInt64 {
		c.Error(errCountRange)
		return 0, false
	}
	return n, ok
}

// IntArgOr is IntArg with an error text of the caller's.
func (c *Ctx) IntArgOr(i int, text string) (n int64, ok bool) {
	n, ok = num.ParseInt(c.Args[i])
	if !ok {
		c.Error(text)
	}
	return n, ok
}

// floatArgOr is argument i as a number. If it is none, text is the reply and ok is false.
func (c *Ctx) floatArgOr(i int, text string) (f float64, ok bool) {
	f, ok = num.ParseFloat(c.Args[i])
	if !ok {
		c.Error(text)
	}
	return f, ok
}

// Is says whether argument i is the word, in any case.
func (c *Ctx) Is(i int, word string) bool { return EqualFold(c.Args[i], word) }

// ErrorArg is an argument as error texts show it: up to its first zero byte, at most most bytes.
func ErrorArg(arg []byte, limit int) string {
	if i := bytes.IndexByte(arg, 0); i >= 0 {
		arg = arg[:i]
	}
	return string(arg[:min(len(arg), limit)])
}

// EqualFold says whether b is the word, in any case. word is in lower case.
func EqualFold(b []byte, word string) bool {
	return len(b) == len(word) && strings.EqualFold(string(b), word)
}
