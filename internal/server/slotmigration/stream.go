package slotmigration

import (
	"sync"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/num"
	"vermilion/internal/cluster"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// slotStream collects what the source sends: for one slot after the other a snapshot, followed by every command that
// has been replicated for that slot since the snapshot began. Slots are independent, because the keys of a replicated
// command are in one slot. Transactions need no framing, because no client sees the keys on the target before the end.
type slotStream struct {
	cfg      *config.Config
	commands *cmdtable.Table
	overflow func() // is called when the commands exceed the output buffer limit of replicas

	mu      sync.Mutex      // a leaf
	copied  cluster.SlotSet // whose snapshots are complete
	copying int             // the slot whose snapshot is running; -1: none
	ready   commandBuffer   // can be sent
	held    commandBuffer   // commands of the slot that is being copied
	backlog int             // bytes of replicated commands in ready
	keys    int64           // of the snapshots so far
}

// commandBuffer is a sequence of commands in RESP.
type commandBuffer struct {
	text []byte
	db   int // that is selected at its end; -1: unknown
}

func (b *commandBuffer) selectDB(db int) {
	if b.db != db {
		b.db = db
		b.append([]byte("SELECT"), num.AppendInt(nil, int64(db)))
	}
}

func (b *commandBuffer) append(argv ...[]byte) { b.text = resp.AppendCommandArgs(b.text, argv) }

// beginSlot and endSlot frame the snapshot of a slot, which is locked.
func (st *slotStream) beginSlot(slot int) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.copying, st.held = slot, commandBuffer{db: -1}
}

func (st *slotStream) endSlot() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.copied.Add(st.copying)
	if len(st.held.text) != 0 {
		st.ready = commandBuffer{text: append(st.ready.text, st.held.text...), db: st.held.db}
	}
	st.copying, st.held = -1, commandBuffer{}
}

// take returns what can be sent and the number of keys copied so far. It keeps spare as the next buffer.
func (st *slotStream) take(spare []byte) (text []byte, keys int64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	text, st.ready.text, st.backlog = st.ready.text, spare[:0], 0
	return text, st.keys
}

// size returns the number of bytes that can be sent, and the number of keys copied so far.
func (st *slotStream) size() (bytes int, keys int64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	return len(st.ready.text), st.keys
}

// addControl adds a subcommand of CLUSTER SYNCSLOTS.
func (st *slotStream) addControl(words ...string) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.ready.text = resp.AppendCommand(st.ready.text, order(nil, words...)...)
}

// addCommand is a changes.Tap: it keeps the commands that write to a slot whose snapshot has begun.
func (st *slotStream) addCommand(db int, argv [][]byte) {
	slot := st.writtenSlot(argv)
	if slot < 0 {
		return
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	switch {
	case slot == st.copying:
		st.held.selectDB(db)
		st.held.append(argv...)
	case st.copied.Has(slot):
		before := len(st.ready.text)
		st.ready.selectDB(db)
		st.ready.append(argv...)
		st.backlog += len(st.ready.text) - before
	default:
		return
	}
	limit := uint64(st.cfg.ClientOutputBufferLimit[config.ClientReplica].Hard)
	if limit != 0 && uint64(st.backlog+len(st.held.text)) > limit {
		st.overflow()
	}
}

// writtenSlot returns the slot to which a replicated command writes, or -1. Commands that write without naming keys
// either replicate as commands that do, or end the migration (see job.Emptied).
func (st *slotStream) writtenSlot(argv [][]byte) int {
	row := st.commands.Lookup(argv[0])
	if row == nil { // the log has the original name of a renamed command
		row = cmdtable.Lookup(argv[0])
	}
	if row != nil && row.Sub != nil && len(argv) > 1 {
		row = row.LookupSub(argv[1])
	}
	if row == nil || row.Flags&cmdtable.Write == 0 {
		return -1
	}
	var room [8]cmdtable.KeyRef
	keys := row.RoutingKeys(argv, room[:0])
	if len(keys) == 0 {
		return -1
	}
	return crc.Slot(argv[keys[0].Pos])
}

// addKey is the sink of a keyspace.SlotSnapshot.
func (st *slotStream) addKey(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, e entry.Entry) {
	a := db.Arena(k)
	var restore [][]byte
	var text []byte
	if st.fitsOneArgument(a, e) {
		restore = st.restoreCommand(w, a, e)
	} else {
		text = st.buildCommands(a, e)
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	st.keys++
	st.ready.selectDB(db.Index)
	if restore != nil {
		st.ready.append(restore...)
	}
	st.ready.text = append(st.ready.text, text...)
	if db.Blessed(k) {
		st.ready.append([]byte("BLESS"), []byte("SET"), k.Name, []byte("NO-EVICT"))
	}
}

// fitsOneArgument reports whether a value is sent with RESTORE. A stream is if at all possible, because commands cannot
// make a pending entry whose message has been deleted.
func (st *slotStream) fitsOneArgument(a *arena.Arena, e entry.Entry) bool {
	const samples = 16
	size := types.MemoryUsage(a, e, samples)
	return size <= st.cfg.ProtoMaxBulkLen || e.Type() == entry.Stream && size <= entry.MaxLen/2
}

var (
	restoreWord = []byte("RESTORE")
	absttlWord  = []byte("ABSTTL")
)

// restoreCommand returns the RESTORE that makes a key, with its expiry and what eviction knows of it.
func (st *slotStream) restoreCommand(w *keyspace.Worker, a *arena.Arena, e entry.Entry) [][]byte {
	until := int64(0)
	if ms, ok := e.Expiry(); ok {
		until = max(ms, 1) // 0 is none
	}
	payload := snapshot.Dump(a, e, rdb.WriteOptions{Compress: st.cfg.Rdbcompression})
	argv := append(make([][]byte, 0, 7), restoreWord, e.Key(), num.AppendInt(nil, until), payload, absttlWord)
	switch policy := st.cfg.MaxmemoryPolicy; {
	case policy&config.EvictLFU != 0:
		argv = append(argv, []byte("FREQ"), num.AppendInt(nil, int64(w.Frequency(e))))
	case policy&config.EvictLRU != 0:
		argv = append(argv, []byte("IDLETIME"), num.AppendInt(nil, w.IdleSeconds(e)))
	}
	return argv
}

// buildCommands returns commands that make a key element by element, for a value that is too large for one argument.
func (st *slotStream) buildCommands(a *arena.Arena, e entry.Entry) []byte {
	b := commandBuffer{text: snapshot.AppendCommands(nil, st.cfg, a, e)}
	if ms, ok := e.Expiry(); ok {
		b.append([]byte("PEXPIREAT"), e.Key(), num.AppendInt(nil, ms))
	}
	return b.text
}
