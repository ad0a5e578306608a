package keyspace

import (
	"bytes"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// Copier makes a copy of a large value before the command COPY runs, in small steps between which other commands run.
// The command then gives the copy its name, which takes no time.
//
//	COPY live old     value of live ──steps──> copy without a name ──COPY──> value of old
//
// If the value changes meanwhile the copy is of no use, and the Copier begins anew. So commands that would change it
// should wait; what can't wait, such as expiry, FLUSHALL or a script, need not. There is one Copier at a time.
type Copier struct {
	db     *DB
	from   []byte // name
	shards [2]int // of that and of the name to come

	// Under the locks of both shards:
	watch    Watcher // of from; marked when that changes
	value    types.IncrementalCopy
	begun    bool // there is a copy, or a part of it
	complete bool
}

const (
	slowCopyBlocks   = 4096      // blocks, or else
	slowCopyBytes    = 4 << 20   // bytes of a value that takes too long to be copied at once: about 2 ms
	copyStepElements = 256       // elements copied under one lock, unless these are
	copyStepBytes    = 256 << 10 // so many bytes
	maxCopyAttempts  = 4         // how often a Copier begins
)

// SlowToCopy says that copying k's value takes longer than others should wait. It is false if a Copier has done that,
// for the key to.
func (db *DB) SlowToCopy(w *Worker, k, to Key) bool {
	e := db.Peek(k)
	if e.IsNil() || db.s.copier.hasCopy(w, db, k, db.arena(to)) {
		return false
	}
	a := db.arena(k)
	return types.FreeEffort(a, e) > slowCopyBlocks || types.MemoryUsage(a, e, 16) > slowCopyBytes
}

// HasCapacityToCopy says whether there is room for a copy of k's value as that of the key to.
func (db *DB) HasCapacityToCopy(w *Worker, k, to Key) bool {
	return db.s.copier.hasCopy(w, db, k, db.arena(to)) || db.HasCapacity(to, db.CombinedSize([]Key{k}))
}

// BeginCopier makes the Copier for the value of k, which is to be copied to the key to. The gate must be closed.
func (db *DB) BeginCopier(k, to Key) *Copier {
	db.s.copier = &Copier{db: db, from: bytes.Clone(k.Name), shards: [2]int{db.s.ShardOf(k), db.s.ShardOf(to)}}
	return db.s.copier
}

// Run makes the copy. It calls goOn between two steps, outside the gate and all locks, which says whether to go on. The
// worker must be outside the gate.
func (c *Copier) Run(w *Worker, keepGoing func() bool) {
	for tries := maxCopyAttempts; keepGoing() && c.step(w, &tries); {
	}
}

// step is a step of Run and says whether there is more to do.
func (c *Copier) step(w *Worker, tries *int) (more bool) {
	w.Enter()
	defer w.Leave()
	w.Now = c.db.s.Now().UnixMilli()
	var set [maxShards / 64]uint64
	for _, i := range c.shards {
		set[i/64] |= 1 << (i % 64)
	}
	w.lockSet(&set)
	defer w.Unlock()
	if c.begun && c.watch.Changed() {
		c.drop(w)
		return true
	}
	if !c.begun {
		*tries--
		if *tries < 0 || !c.begin(w) {
			return false
		}
	}
	if !c.value.DestArena().CanAllocFromReserve(2*copyStepBytes + c.value.MaxOvershoot()) { // the command will find that out
		c.drop(w)
		return false
	}
	c.complete = c.value.Step(copyStepElements, copyStepBytes)
	return !c.complete
}

// begin begins the copy and says whether there is something to copy.
func (c *Copier) begin(w *Worker) bool {
	k, into := c.db.s.Key(c.from), c.db.s.shards[c.shards[1]].a
	if c.db.s.ShardOf(k) != c.shards[0] { // it was deleted, and the name lives elsewhere now
		return false
	}
	e := c.db.Peek(k)
	if e.IsNil() || c.db.Expired(w, e) || !c.db.SlowToCopy(w, k, k) {
		return false
	}
	if e.Type() == entry.VectorSet { // the key has got another value since COPY; this one can only be moved
		return false
	}
	if e.Type() == entry.String && !into.CanAlloc(e.StringLen()) {
		return false
	}
	c.watch.Watch(w, c.db, k)
	c.value, c.begun = types.BeginCopy(into, c.db.arena(k), e), true
	return true
}

// drop gives up the copy, if there is one.
func (c *Copier) drop(w *Worker) {
	if !c.begun {
		return
	}
	c.watch.Unwatch(w)
	sh := c.db.s.shards[c.shards[1]]
	if rest := c.value.Partial(); rest.Root != 0 && sh.a == c.value.DestArena() { // else all data was replaced
		sh.discard(c.db.s, trash{value: rest, implicit: true})
	}
	c.begun, c.complete = false, false
}

// hasCopy says whether there is a copy of k's present value in an arena. The shards of both must be locked.
func (c *Copier) hasCopy(w *Worker, db *DB, k Key, into *arena.Arena) bool {
	if c == nil || c.db != db || string(c.from) != string(k.Name) || !w.holds(db.s.shards[c.shards[1]]) {
		return false
	}
	return c.complete && c.value.DestArena() == into && !c.watch.Changed()
}

// transferTo makes the copy the value of e.
func (c *Copier) transferTo(w *Worker, e entry.Entry) {
	c.value.Attach(e)
	c.begun, c.complete = false, false
	c.watch.Unwatch(w)
}

// End ends the use of the Copier. The gate must be closed.
func (c *Copier) End(w *Worker) {
	c.drop(w)
	c.db.s.copier = nil
}
