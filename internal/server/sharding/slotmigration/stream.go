package slotmigration

import (
	"sync"
	"sync/atomic"

	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// slotStream buffers the data that the source of a slot migration sends. The slots are copied one after another. The
// data for a slot is its snapshot, followed by every command propagated for that slot since the snapshot started.
//
// Slots are independent, because all keys of a propagated command are in the same slot. Transactions need no
// MULTI/EXEC, because clients cannot see the keys on the target until the migration ends.
type slotStream struct {
	cfg          *config.Config
	commands     *cmdtable.Table
	cancel       func(reason error)        // ends the migration
	memory       *atomic.Int64             // receives the number of buffered bytes
	maxExpansion int64                     // the limit for expansion, or 0
	endangers    func(buffered int64) bool // reports whether the process has no room for the buffers

	// These fields are guarded by the slot's lock.
	scanning bool        // addKey is called by the scan, and not for a writer
	large    []*largeKey // the keys that have pieces left to read, oldest first

	mu      sync.Mutex     // leaf lock
	copied  layout.SlotSet // slots whose snapshots are complete
	copying int            // the slot whose snapshot is running, or -1
	ready   commandBuffer  // commands that are ready to be sent
	held    commandBuffer  // commands for the slot being copied, held back until its snapshot ends
	backlog int            // bytes of propagated commands that are ready to be sent
	keys    int64          // number of keys copied so far
	sending int            // bytes that take has last returned
	// The scan waits for the target, but a writer adds the old value of its key at once. Those values are bounded by
	// the size of the slot in memory, except for what they grow by when they are decompressed or read from the tier.
	// expansion is that part of ready.
	expansion int64
	largest   int64 // the greatest growth of one value; not in expansion, because the scan would need it too
}

// unlock publishes the size of the buffers and unlocks mu.
func (st *slotStream) unlock() {
	st.memory.Store(int64(st.sending + len(st.ready.text) + len(st.held.text)))
	st.mu.Unlock()
}

// checkLimits cancels the migration and returns false if writers have buffered too much. The caller must hold mu.
func (st *slotStream) checkLimits() bool {
	limit := uint64(st.cfg.ClientOutputBufferLimit[config.ClientReplica].Hard)
	switch buffered := int64(st.backlog+len(st.held.text)) + st.expansion; {
	case limit != 0 && uint64(buffered) > limit:
		st.cancel(errOverflow)
	case st.endangers != nil && st.endangers(buffered):
		st.cancel(errNoMemory)
	case st.maxExpansion != 0 && st.expansion > st.maxExpansion:
		st.cancel(errExpansion)
	default:
		return true
	}
	return false
}

// commandBuffer is a sequence of RESP-encoded commands.
type commandBuffer struct {
	text []byte
	db   int // the database selected after the last command; -1 if unknown
}

func (b *commandBuffer) selectDB(db int) {
	if b.db != db {
		b.db = db
		b.append([]byte("SELECT"), num.AppendInt(nil, int64(db)))
	}
}

func (b *commandBuffer) append(argv ...[]byte) { b.text = resp.AppendCommandArgs(b.text, argv) }

// appendBless adds the command that exempts k from eviction, if it is exempt in db.
func (b *commandBuffer) appendBless(db *keyspace.DB, k keyspace.Key) {
	if db.Blessed(k) {
		b.append([]byte("BLESS"), []byte("SET"), k.Name, []byte("NO-EVICT"))
	}
}

// beginSlot marks the start of a slot's snapshot, and endSlot marks its end. The slot must be locked for both calls.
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

// take returns the data that is ready to be sent and the number of keys copied so far. The stream reuses spareBuf for
// later data.
func (st *slotStream) take(spareBuf []byte) (text []byte, keys int64) {
	st.mu.Lock()
	defer st.unlock()
	text = st.ready.text
	st.ready.text = spareBuf[:0]
	st.backlog, st.sending = 0, len(text)
	st.expansion, st.largest = 0, 0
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
	st.ready.text = resp.AppendCommand(st.ready.text, SyncSlotsCommand(nil, words...)...)
}

// addCommand receives every propagated command (it is a changelog.Tap). It buffers the commands that write to a slot
// whose snapshot has started. Earlier writes to a slot need no buffering, because the snapshot includes them. Write
// commands without key arguments can be ignored: each of them either is propagated as commands with keys, or cancels
// the migration (see Export.Flushed).
func (st *slotStream) addCommand(db int, argv [][]byte) {
	slot := engine.WrittenSlot(st.commands, argv)
	if slot < 0 {
		return
	}
	st.mu.Lock()
	defer st.unlock()
	switch {
	case slot == st.copying:
		st.held.selectDB(db)
		st.held.append(argv...)
	case st.copied.Has(slot):
		prevLen := len(st.ready.text)
		st.ready.selectDB(db)
		st.ready.append(argv...)
		st.backlog += len(st.ready.text) - prevLen
	default:
		return
	}
	st.checkLimits()
}

// addKey receives the keys of a keyspace.SlotSnapshot and buffers the commands that recreate them.
func (st *slotStream) addKey(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, e entry.Entry) {
	a := db.Arena(k)
	const samples = 16
	saving := types.CompressedSaving(a, e)
	if types.MemoryUsage(a, e, samples)+saving > maxWholeValue && snapshot.CanSplit(a, e) {
		st.addLargeKey(db, k, e, saving)
		return
	}
	restore := st.restoreCommand(w, a, e)
	growth := min(saving, len(restore[payloadArg])) // the payload may be compressed itself
	if w.Space().ColdValues() != 0 {                // the size of the slot is then no bound
		growth = len(restore[payloadArg])
	}
	st.mu.Lock()
	defer st.unlock()
	if !st.allowGrowth(int64(growth)) {
		return
	}
	st.keys++
	st.ready.selectDB(db.Index)
	st.ready.append(restore...)
	st.ready.appendBless(db, k)
}

// allowGrowth accounts for a value that has grown by being decompressed or read from the tier, and reports whether it
// may be buffered. A script may change many more keys before the job notices that it has been canceled. The caller must
// hold mu and the slot's lock.
func (st *slotStream) allowGrowth(growth int64) bool {
	if st.scanning || growth == 0 {
		return true
	}
	st.expansion += min(growth, st.largest)
	st.largest = max(growth, st.largest)
	return st.checkLimits()
}

const payloadArg = 3 // the position of the value in RESTORE

var (
	restoreWord = []byte("RESTORE")
	absttlWord  = []byte("ABSTTL")
)

// restoreCommand returns the RESTORE command that recreates a key, including its expiry and its LRU or LFU data.
func (st *slotStream) restoreCommand(w *keyspace.Worker, a *arena.Arena, e entry.Entry) [][]byte {
	expireAt := int64(0)
	if ms, ok := e.Expiry(); ok {
		expireAt = max(ms, 1) // 0 would mean no expiry
	}
	payload := snapshot.Dump(a, e, rdb.WriteOptions{Compress: st.cfg.Rdbcompression})
	argv := append(make([][]byte, 0, 7), restoreWord, e.Key(), num.AppendInt(nil, expireAt), payload, absttlWord)
	switch policy := st.cfg.EvictionPolicy(); {
	case policy&config.EvictLFU != 0:
		argv = append(argv, []byte("FREQ"), num.AppendInt(nil, int64(w.Frequency(e))))
	case policy&config.EvictLRU != 0:
		argv = append(argv, []byte("IDLETIME"), num.AppendInt(nil, w.IdleSeconds(e)))
	}
	return argv
}
