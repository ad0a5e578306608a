package keyspace

import "vermilion/internal/base/arglist"

// A unit is the group of records that one command or transaction propagates to the AOF and the replicas. Each record is
// one propagated command. A unit includes the deletions of keys that the command found expired. The records must be
// replayed atomically, so a unit of several records is wrapped in MULTI and EXEC.
//
// Records are buffered until the unit ends, because only then is it known whether MULTI is needed. LogLast avoids the
// buffering for a unit with a single record. A large unit is passed on in pieces if Hooks.TakesPieces allows that.
type unit struct {
	open    bool
	isBegun bool // a piece has been passed on
	records []record
	args    arglist.List // of all records
}

type record struct {
	db   int
	args int // number of arguments
	to   LogTarget
}

// LogTarget selects the receivers of a propagated record.
type LogTarget uint8

// The targets.
const (
	ToAll      LogTarget = iota
	ToAOF                // only the AOF
	ToReplicas           // only the replicas, for example for a command that changes no data
	ToGroup              // only the other nodes of a Raft group
)

// maxRetainedUnitBytes is the largest argument buffer that a worker keeps between units.
const maxRetainedUnitBytes = 64 << 10

// pieceBytes is the size of the arguments at which a piece of a unit is complete. Its buffers can then be reused.
const pieceBytes = maxRetainedUnitBytes / 4

var (
	multiRecord = [][]byte{[]byte("MULTI")}
	execRecord  = [][]byte{[]byte("EXEC")}
)

// BeginUnit starts a unit. Until EndUnit, the worker must hold the locks of everything that the unit changes.
func (w *Worker) BeginUnit() { w.unit.open = true }

// Log propagates a record: as part of the open unit if there is one, and otherwise as a unit of its own. argv is not
// retained.
func (w *Worker) Log(db int, argv ...[]byte) {
	log := w.s.Hooks.Log
	if log == nil {
		return
	}
	u := &w.unit
	if !u.open {
		w.beginRecord()
		log(w, db, argv...)
		w.endRecord()
		return
	}
	// Only the gate keeps other units from coming between the pieces.
	if w.closed && w.s.Hooks.TakesPieces && !w.undo.active && u.sizeWith(argv) >= pieceBytes {
		w.flushPiece(db, argv)
		return
	}
	u.args.Add(argv...)
	u.records = append(u.records, record{db, len(argv), w.LogTo})
}

// sizeWith returns about the size of the buffered records and argv as commands.
func (u *unit) sizeWith(argv [][]byte) int {
	const perArgument = 8
	size := u.args.Size() + perArgument*(len(u.args.Args)+len(argv))
	for _, a := range argv {
		size += len(a)
	}
	return size
}

func (u *unit) isEmpty() bool { return len(u.records) == 0 && !u.isBegun }

// LogLast is like Log, for the last record of a unit; the caller must then call EndUnit. If the unit has no other
// records, LogLast avoids copying the arguments.
func (w *Worker) LogLast(db int, argv ...[]byte) {
	if w.unit.isEmpty() {
		w.unit.open = false
	}
	w.Log(db, argv...)
}

// EndUnit ends the unit and passes its records to Hooks.Log.
func (w *Worker) EndUnit() {
	u := &w.unit
	u.open = false
	if !u.isEmpty() {
		w.flushUnit(u)
	}
}

// SplitUnit propagates the records of the open unit so far and starts a new unit. For example, CONFIG SET
// appendonly needs it inside a transaction. If the AOF is being turned off, it must still receive the transaction's
// earlier changes. If it is being turned on, it must not receive them, because its base file already contains them.
func (w *Worker) SplitUnit() {
	if !w.unit.isEmpty() {
		w.flushUnit(&w.unit)
		w.unit.open = true
	}
}

func (w *Worker) flushUnit(u *unit) {
	log := w.s.Hooks.Log
	if log == nil { // the transaction itself has disabled propagation, for example with REPLICAOF
		u.reset()
		return
	}
	w.beginRecord()
	if len(u.records) == 1 && !u.isBegun {
		w.logRecords(u)
	} else {
		log(w, u.dbOf(0), multiRecord...)
		w.logRecords(u)
		log(w, u.dbOf(len(u.records)-1), execRecord...)
	}
	w.endRecord()
	u.reset()
}

// flushPiece passes on the buffered records and one more, as a transaction that lacks its EXEC.
func (w *Worker) flushPiece(db int, argv [][]byte) {
	u, log, to := &w.unit, w.s.Hooks.Log, w.LogTo
	w.beginRecord()
	w.LogTo = ToAll
	log(w, db, multiRecord...)
	w.logRecords(u)
	w.LogTo = to
	log(w, db, argv...)
	w.endRecord()
	u.reset()
	u.open, u.isBegun = true, true
}

func (w *Worker) logRecords(u *unit) {
	args := u.args.Args
	for _, r := range u.records {
		w.LogTo = r.to
		w.s.Hooks.Log(w, r.db, args[:r.args:r.args]...)
		w.LogTo, args = ToAll, args[r.args:]
	}
}

// dbOf returns the database of record i, or 0 if there are no records.
func (u *unit) dbOf(i int) int {
	if len(u.records) == 0 {
		return 0
	}
	return u.records[i].db
}

// reset discards the buffered records.
func (u *unit) reset() {
	if u.args.Memory() > 2*maxRetainedUnitBytes {
		*u = unit{}
		return
	}
	u.isBegun, u.records = false, u.records[:0]
	u.args.Reset()
}

// CommandState is a worker's state for a command in progress, saved while a script is suspended.
type CommandState struct {
	micros int64
	ready  []ReadyKey
	served int
	unit   unit
}

// SaveCommandState returns the state of the current command and clears it, so that the worker can run other commands.
func (w *Worker) SaveCommandState() CommandState {
	b := CommandState{w.micros, w.Ready, w.served, w.unit}
	w.Ready = nil
	w.served = 0
	w.unit = unit{}
	return b
}

// RestoreCommandState restores a state returned by SaveCommandState.
func (w *Worker) RestoreCommandState(b CommandState) {
	w.setTime(b.micros)
	w.Ready, w.served = b.ready, b.served
	w.unit = b.unit
}
