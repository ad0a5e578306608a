package migrate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/crc"
	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/protocol/replication"
)

// follower applies a replication stream to the target, each change exactly once. It queues the changes by slot, or in a
// single queue outside a cluster. Each queue is sent as a transaction that also stores the replication offset in the
// slot's checkpoint key. For example, the commands on the left, which end at offset 17, become the transactions on the
// right:
//
//	INCR a  SET b 1  INCR a     MULTI  INCR a  INCR a  SET redis-migrate:src{tag of a} 17  EXEC
//	                            MULTI  SET b 1         SET redis-migrate:src{tag of b} 17  EXEC
//
// In a cluster, a global checkpoint is written after the transactions of all slots have succeeded. After an
// interruption, some slots may therefore be ahead of the global checkpoint.
//
// A command that spans several slots, or that fails, cannot be replayed this way. The keys that it modifies are marked
// dirty and copied again at the end. A command that a stream of changes must not contain is reported and skipped.
type follower struct {
	target     *client
	shard      shard
	scope      *Scope
	state      stateKeys
	report     *report
	link       *replLink  // the source of the stream; nil for a file
	checkpoint checkpoint // position after the last complete command or transaction that was queued

	search         *searchCopier // nil if another follower copies the search definitions
	sharesTarget   bool          // the target may have data that is not from the source
	pathsDiffer    bool          // json-auto-create-deep-paths may differ between the source and the target
	sketchesDiffer bool          // only one of them saturates the counters of count-min sketches

	source  *client     // for wrongKeys; nil until that needs it
	overdue overdueKeys // takes its place for a file

	db           int // the database that the stream has selected
	inTx         bool
	ackRequested bool  // the source has sent REPLCONF GETACK
	cmdStart     int64 // end offset of the previous command
	cmdEnd       int64 // end offset of the current command
	queues       map[int]*slotQueue
	order        []int // the slots that have a queue, in order of creation
	bytes        int   // total size of the queued changes
	count        int   // number of queued changes
	saved        int64 // the offset stored in the target

	dbs         map[int]bool      // databases known to exist in the target
	acked       map[string]string // the checkpoint values that the target has acknowledged, by key
	slotOffsets map[int]int64     // after a resume, the offsets of slots that are ahead of the global checkpoint
	dirty       map[string]bool   // dirty keys, in dirtyEntry format; their values in the target are invalid
}

// slotQueue holds the pending changes for one slot.
type slotQueue struct {
	text    []byte // commands, in RESP
	changes []change
}

// change describes one command in a slotQueue.
type change struct {
	srcDB, db int // the database in the source and in the target
	size      int // length in slotQueue.text

	mayCreatePath bool   // see the function of that name
	check         *check // nil unless the command is one; see renewals.go
}

// The queues are flushed when their total size or number of changes reaches its limit, even if more input is available.
const (
	batchBytes   = 1 << 20
	batchChanges = 2000
)

func (f *follower) close() {
	if f.source != nil {
		f.source.close()
	}
}

// run applies a stream until it ends. It returns io.EOF at a clean end, and aof.ErrTruncated if the stream ends inside
// a command.
func (f *follower) run(in *aof.Reader) error {
	for {
		args, err := in.Next()
		switch {
		case err == io.EOF || errors.Is(err, aof.ErrTruncated) || errors.Is(err, errSourceLost):
			if flushErr := f.flush(); flushErr != nil {
				return flushErr
			}
			return err
		case err != nil:
			return fmt.Errorf("reading the command stream at offset %d: %w", in.Offset(), err)
		}
		if err := f.process(args, in.Offset()); err != nil {
			return err
		}
	}
}

// loadState reads the state that an earlier run left in the target: the dirty keys and, in a cluster, the per-slot
// checkpoints that are ahead of the global one.
func (f *follower) loadState() error {
	f.slotOffsets = map[int]int64{}
	all, err := f.target.dirtyKeys(f.state)
	for _, entry := range all {
		f.dirty[entry] = true
	}
	if err != nil || !f.target.isCluster() {
		return err
	}
	reqs := make([]*request, crc.Slots)
	for slot := range reqs {
		name := f.state.slot(slot)
		reqs[slot] = f.target.command(name, "GET", name)
	}
	err = f.target.do(0, reqs...)
	for slot, req := range reqs {
		var copyToken string
		var offset int64
		if len(req.replies) == 0 {
			continue
		}
		if n, _ := fmt.Sscan(req.replies[0].Str, &copyToken, &offset); n == 2 && copyToken == f.checkpoint.Copy &&
			offset > f.checkpoint.Offset {
			f.slotOffsets[slot] = offset
		}
	}
	return err
}

// process handles one command of the stream. offset is the replication offset at the end of the command.
func (f *follower) process(args [][]byte, offset int64) error {
	f.cmdStart, f.cmdEnd = f.cmdEnd, offset
	if err := f.processCommand(args); err != nil {
		return err
	}
	if f.inTx {
		return nil
	}
	f.checkpoint.Offset, f.checkpoint.DB = offset, f.db
	if f.bytes >= batchBytes || f.count >= batchChanges {
		return f.flush()
	}
	return nil
}

// processCommand decides what becomes of a command. Only one of the class cmdtable.ReplayData can reach the target.
func (f *follower) processCommand(args [][]byte) (err error) {
	row := rowOf(args)
	if reason := refusal(row, args); reason != "" {
		f.report.once(f.report.problem, "%s", reason)
		if row != nil && row.Flags&cmdtable.ScriptRunner != 0 {
			f.markDirty(row, args)
		}
		return nil
	}
	name := "" // stays empty if the number of arguments is wrong; omits a subcommand
	if row.Accepts(args) {
		name = cmp.Or(row.Parent, row).Name
	}
	switch {
	case name == "multi", name == "exec":
		f.inTx = name == "multi"
	case name == "select":
		f.db, err = parseDB(args[1])
	case name == "replconf":
		f.ackRequested = true
		err = f.applyNote(args)
	case name == "ping", name == "cluster": // a master informs its replicas about slot migrations
	case row.Replay == cmdtable.ReplayControl:
		err = fmt.Errorf("%s has the wrong number of arguments", row.FullName())
	default:
		err = f.processWrite(row, name, args)
	}
	return err
}

// refusal returns why a command of the stream must not be sent to the target, or "". row is the result of rowOf.
//
// The target would run a script with all the rights of the tool's user, and could not hold it to the commands that a
// stream may contain. Only Redis before 7.0 propagates scripts.
func refusal(row *cmdtable.Row, args [][]byte) string {
	switch {
	case row == nil:
		return fmt.Sprintf("the unknown command %.100q cannot be replayed", args[0])
	case row.Replay == cmdtable.ReplayNever:
		return row.FullName() + " cannot be replayed: it is not allowed in a stream of changes"
	case row.Flags&cmdtable.ScriptRunner != 0:
		return "scripts cannot be replayed: only the keys that they declare are copied again, and only from a " +
			"server. Set lua-replicate-commands yes on the source, or load the file into a server and migrate from that"
	}
	return ""
}

// parseDB parses the number of a database in a command.
func parseDB(arg []byte) (int, error) {
	db, err := strconv.ParseUint(string(arg), 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%.100q is not the number of a database", arg)
	}
	return int(db), nil
}

// processWrite handles a command that may modify data.
func (f *follower) processWrite(row *cmdtable.Row, name string, args [][]byte) error {
	switch name {
	case "flushall", "flushdb":
		return f.processFlush(name == "flushall")
	case "function", "script":
		return f.target.changeFunctions(f.report, toStrings(args)...)
	case "swapdb":
		return f.processSwapDB(args)
	case "_ft.apply":
		f.processCatalogRecord(args)
		return nil
	case "xadd":
		return f.processXAdd(row, args)
	case "bf.reserve", "bf.insert":
		return f.processNewFilter(row, args)
	case "move", "copy":
		if ok, err := f.remapDBArg(row, args); !ok {
			return err
		}
	}
	if row.DefinesIndexes() {
		return f.processDefinition(args)
	}
	return f.processKeys(row, name, args)
}

// processKeys handles a command that needs no special treatment.
func (f *follower) processKeys(row *cmdtable.Row, name string, args [][]byte) error {
	db, ok := f.scope.db(f.db)
	if !ok {
		return nil
	}
	// Check that the database exists. If SELECT failed inside a transaction, the commands after it would modify the
	// wrong database.
	if !f.dbs[db] {
		if err := f.target.checkTargetDB(db); err != nil {
			return err
		}
		f.dbs[db] = true
	}
	if name == "publish" {
		if !f.shard.isFromOtherShard(args[1]) && string(args[1]) != replication.SentinelChannel {
			f.add(f.target.slot(args[1]), db, args)
		}
		return nil
	}
	if f.link != nil {
		backdateTTL(name, args, f.link.age(f.cmdEnd))
	}
	var buf [8]cmdtable.KeyRef
	keys := keysOf(row, args, buf[:0])
	if len(keys) == 0 {
		f.report.problem("%s was skipped: it has no keys, so its effect is unknown", args[0])
		return nil
	}
	// Slots are on their way to this master. If that fails, it deletes their keys, which the target must keep.
	if key := args[keys[0].Pos]; !f.shard.isDurable && !f.shard.has(key) {
		return fmt.Errorf("a master has changed %.100q, which is in a slot of another: %w", key, errMoved)
	}
	mayDiverge := (f.pathsDiffer && mayCreatePath(args[0])) || (f.sketchesDiffer && name == "cms.incrby")
	f.forgetDeleted(name, args, keys)
	if mayDiverge || (name == "restore" && !f.canRestore(args)) || f.usesDirty(keys, args) {
		f.markDirty(row, args)
		return nil
	}
	slot, numInScope := -1, 0
	for _, k := range keys {
		if !f.includes(args[k.Pos]) {
			continue
		}
		numInScope++
		switch s := f.target.slot(args[k.Pos]); slot {
		case -1, s:
			slot = s
		default:
			slot = -2
		}
	}
	switch {
	case numInScope == 0:
	case numInScope == len(keys) && slot >= 0:
		f.addChecks(slot, db, name, args, keys)
		f.overdue.noteCommand(f.db, name, args)
		var expire [][]byte
		if name == "set" && f.target.rdbVersion < 10 {
			args, expire = withoutPXAT(args)
		}
		f.add(slot, db, args)
		if expire != nil {
			f.add(slot, db, expire)
		}
	default:
		f.split(row, name, db, args)
	}
	return nil
}

// withoutPXAT splits "SET key value PXAT time" into SET and PEXPIREAT. Redis 7.0 propagates every SET with a TTL in the
// PXAT form, which servers before 6.2 do not support.
func withoutPXAT(args [][]byte) (set, expire [][]byte) {
	at := len(args) - 2
	if at < 3 || !bytes.EqualFold(args[at], []byte("PXAT")) {
		return args, nil
	}
	return args[:at], [][]byte{[]byte("PEXPIREAT"), args[1], args[at+1]}
}

// rowOf returns the row of a command or, if it has one, of its subcommand, which declares the keys. It returns nil for
// an unknown command or subcommand.
func rowOf(args [][]byte) *cmdtable.Row {
	if row := cmdtable.ServerTable().Resolve(args); row != nil {
		return row
	}
	return cmdtable.ServerTable().LookupPropagated(args[0])
}

// keysOf appends the keys of a command to buf. If the number of arguments is wrong, as it may be for the syntax of a
// newer server, it assumes that the first argument is the only key.
func keysOf(row *cmdtable.Row, args [][]byte, buf []cmdtable.KeyRef) []cmdtable.KeyRef {
	switch {
	case row.Accepts(args):
		return row.RoutingKeys(args, buf)
	case len(args) > 1:
		return append(buf, cmdtable.KeyRef{Pos: 1, Flags: cmdtable.RW})
	}
	return nil
}

// split handles a command whose keys span several slots or are only partly in scope. A command that treats each key
// on its own is split by key; the keys of other commands are marked dirty.
func (f *follower) split(row *cmdtable.Row, name string, db int, args [][]byte) {
	var step int // arguments per key
	switch name {
	case "del", "unlink":
		step = 1
	case "mset":
		step = 2
	case "ts.madd", "json.mset":
		step = 3
	default:
		f.markDirty(row, args)
		return
	}
	for i := 1; i+step <= len(args); i += step {
		if f.includes(args[i]) {
			f.add(f.target.slot(args[i]), db, append([][]byte{args[0]}, args[i:i+step]...))
		}
	}
}

// processSwapDB handles SWAPDB.
func (f *follower) processSwapDB(args [][]byte) error {
	a, errA := parseDB(args[1])
	b, errB := parseDB(args[2])
	if err := cmp.Or(errA, errB); err != nil {
		return err
	}
	targetA, selectedA := f.scope.db(a)
	targetB, selectedB := f.scope.db(b)
	if selectedA != selectedB {
		f.report.problem("SWAPDB %d %d: skipped because only one of the databases is migrated; it keeps its old keys",
			a, b)
		return nil
	}
	if !selectedA || a == b {
		return nil
	}
	// The earlier changes can make keys dirty when the target rejects them.
	if err := f.flushEarlier(); err != nil {
		return err
	}
	f.add(0, 0, resp.Args("SWAPDB", strconv.Itoa(targetA), strconv.Itoa(targetB)))
	if min(targetA, targetB) == 0 && !f.target.isCluster() {
		f.add(0, max(targetA, targetB), resp.Args("MOVE", f.state.dirtySet(0, false), "0"))
	}
	for _, entry := range slices.Collect(maps.Keys(f.dirty)) {
		if db, key := parseDirtyEntry(entry); db == a || db == b {
			f.markKeyDirty(a+b-db, []byte(key))
		}
	}
	return nil
}

// add queues a command for a slot, unless an earlier run has already applied it.
func (f *follower) add(slot, db int, args [][]byte) {
	if f.cmdEnd <= f.slotOffsets[slot] {
		return
	}
	l := f.queues[slot]
	if l == nil {
		l = &slotQueue{}
		f.queues[slot] = l
		f.order = append(f.order, slot)
	}
	before := len(l.text)
	l.text = resp.AppendCommandArgs(l.text, args)
	size := len(l.text) - before
	l.changes = append(l.changes, change{f.db, db, size, mayCreatePath(args[0]), nil})
	f.bytes += size
	f.count++
}

// markDirty records the keys that a command modifies, so that they are copied again at the end.
func (f *follower) markDirty(row *cmdtable.Row, args [][]byte) {
	for _, k := range keysOf(row, args, nil) {
		if k.Flags&(cmdtable.RO|cmdtable.NotKey) == 0 {
			f.markKeyDirty(f.db, args[k.Pos])
		}
	}
}

// markKeyDirty is like markDirty for one key of source database db.
func (f *follower) markKeyDirty(db int, key []byte) {
	entry := dirtyEntry(db, key)
	if _, ok := f.scope.db(db); !ok || !f.includes(key) || f.dirty[entry] {
		return
	}
	f.dirty[entry] = true
	f.changeDirtySet("SADD", db, key)
}

// changeDirtySet queues SADD or SREM for a key of source database db.
func (f *follower) changeDirtySet(command string, db int, key []byte) {
	slot := f.target.slot(key)
	f.add(slot, 0, resp.Args(command, f.state.dirtySet(slot, f.target.isCluster()), dirtyEntry(db, key)))
}

// forgetDeleted makes the keys that a command deletes valid again. Otherwise the dirty set would keep every key that
// has ever been in it.
func (f *follower) forgetDeleted(name string, args [][]byte, keys []cmdtable.KeyRef) {
	if (name != "del" && name != "unlink") || len(f.dirty)+len(f.overdue) == 0 {
		return
	}
	for _, k := range keys {
		entry := dirtyEntry(f.db, args[k.Pos])
		delete(f.overdue, entry)
		if f.dirty[entry] {
			delete(f.dirty, entry)
			f.changeDirtySet("SREM", f.db, args[k.Pos])
		}
	}
}

func dirtyEntry(db int, key []byte) string { return strconv.Itoa(db) + " " + string(key) }

func parseDirtyEntry(entry string) (db int, key string) {
	number, key, _ := strings.Cut(entry, " ")
	db, _ = strconv.Atoi(number) // cannot fail, because dirtyEntry wrote the number
	return db, key
}

// usesDirty reports whether a command accesses a dirty key. Such a command would compute its result from an invalid
// value, so the caller must mark the keys that it modifies as dirty too.
func (f *follower) usesDirty(keys []cmdtable.KeyRef, args [][]byte) bool {
	return len(f.dirty) > 0 && slices.ContainsFunc(keys, func(k cmdtable.KeyRef) bool {
		return f.dirty[dirtyEntry(f.db, args[k.Pos])]
	})
}

// processFlush handles FLUSHDB and FLUSHALL. It deletes keys individually, because the target may also hold keys from
// other sources, which must be kept. It is safe to interrupt: the next run replays the stream from the checkpoint,
// including the flush.
func (f *follower) processFlush(all bool) error {
	if err := f.flushEarlier(); err != nil {
		return err
	}
	if f.search != nil && (all || f.db == 0) {
		if err := f.search.flushed(f.target, f.sharesTarget); err != nil {
			return err
		}
	}
	dbs, err := f.target.databases()
	for db := range dbs {
		from, ok := f.scope.source(db)
		if !ok || (!all && from != f.db) {
			continue
		}
		// Slots that were ahead of the global checkpoint lose their later changes too, so add must not skip those
		// changes.
		clear(f.slotOffsets)
		err := f.target.scan(db, f.scope.Match, func(keys []string) error {
			return f.target.remove(db, slices.DeleteFunc(keys, func(key string) bool { return !f.owns(key) }))
		})
		if err != nil {
			return err
		}
	}
	return err
}

// includes reports whether the changes to a key are replayed.
func (f *follower) includes(key []byte) bool {
	return f.scope.includes(key) && !f.shard.isFromOtherShard(key)
}

// owns reports whether a key in the target belongs to this source.
func (f *follower) owns(key string) bool {
	return f.scope.includes([]byte(key)) && f.shard.has([]byte(key))
}
