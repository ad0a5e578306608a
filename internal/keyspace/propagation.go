package keyspace

// A unit is the group of records that one command or transaction propagates to the AOF and the replicas. Each record is
// one propagated command. A unit includes the deletions of keys that the command found expired. The records must be
// replayed atomically, so a unit of several records is wrapped in MULTI and EXEC.
//
// Records are buffered until the unit ends, because only then is it known whether MULTI is needed. LogLast avoids the
// buffering for a unit with a single record.
type unit struct {
	open    bool
	records []record
	args    []int  // end offsets of all arguments in text
	text    []byte // the arguments, back to back
	argv    [][]byte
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
	for _, a := range argv {
		u.text = append(u.text, a...)
		u.args = append(u.args, len(u.text))
	}
	u.records = append(u.records, record{db, len(argv), w.LogTo})
}

// LogLast is like Log, for the last record of a unit; the caller must then call EndUnit. If the unit has no other
// records, LogLast avoids copying the arguments.
func (w *Worker) LogLast(db int, argv ...[]byte) {
	if len(w.unit.records) == 0 {
		w.unit.open = false
	}
	w.Log(db, argv...)
}

// EndUnit ends the unit and passes its records to Hooks.Log.
func (w *Worker) EndUnit() {
	u := &w.unit
	u.open = false
	if len(u.records) != 0 {
		w.flushUnit(u)
	}
}

// SplitUnit propagates the records of the open unit so far and starts a new unit. For example, CONFIG SET
// appendonly needs it inside a transaction. If the AOF is being turned off, it must still receive the transaction's
// earlier changes. If it is being turned on, it must not receive them, because its base file already contains them.
func (w *Worker) SplitUnit() {
	if len(w.unit.records) != 0 {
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
	framed := len(u.records) > 1
	if framed {
		log(w, u.records[0].db, multiRecord...)
	}
	from, arg := 0, 0
	for _, r := range u.records {
		u.argv = u.argv[:0]
		for range r.args {
			to := u.args[arg]
			u.argv = append(u.argv, u.text[from:to:to])
			from, arg = to, arg+1
		}
		w.LogTo = r.to
		log(w, r.db, u.argv...)
		w.LogTo = ToAll
	}
	if framed {
		log(w, u.records[len(u.records)-1].db, execRecord...)
	}
	w.endRecord()
	u.reset()
}

// reset discards the buffered records.
func (u *unit) reset() {
	if cap(u.text) > maxRetainedUnitBytes {
		*u = unit{}
		return
	}
	u.records = u.records[:0]
	u.args = u.args[:0]
	u.text = u.text[:0]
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
