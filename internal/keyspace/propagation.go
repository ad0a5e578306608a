package keyspace

// A unit is what one command, or one transaction, puts into the log: its own records and those of keys that it found
// expired. They must take effect together wherever the log is replayed, so a unit of several records stands between
// MULTI and EXEC.
//
// A single record goes to Hooks.Log as it is, without a copy. Only where another one may follow, because the unit is a
// transaction or the record is a deletion that comes before the command's own, records are kept until the unit ends.
type unit struct {
	open    bool
	records []record
	args    []int  // ends of the records' arguments in text
	text    []byte // the arguments, one behind the other
	argv    [][]byte
}

type record struct {
	db   int
	args int // number of arguments
	to   LogTarget
}

// LogTarget are the receivers of the log: the append-only file and the replicas.
type LogTarget uint8

// The followers.
const (
	ToAll      LogTarget = iota
	ToAOF                // the append-only file
	ToReplicas           // for what changes nothing here, for example
)

// maxRetainedUnitBytes is how much memory a worker keeps from one unit to the next, in bytes of arguments.
const maxRetainedUnitBytes = 64 << 10

var (
	multiRecord = [][]byte{[]byte("MULTI")}
	execRecord  = [][]byte{[]byte("EXEC")}
)

// BeginUnit begins a unit. The worker holds, until EndUnit, the locks of everything that the unit's commands change.
func (w *Worker) BeginUnit() { w.unit.open = true }

// Log puts a record into the log: into the open unit, or else at once. argv is not used after the call.
func (w *Worker) Log(db int, argv ...[]byte) {
	log := w.s.Hooks.Log
	if log == nil {
		return
	}
	u := &w.unit
	if !u.open {
		log(w, db, argv...)
		return
	}
	for _, a := range argv {
		u.text = append(u.text, a...)
		u.args = append(u.args, len(u.text))
	}
	u.records = append(u.records, record{db, len(argv), w.LogTo})
}

// LogLast is Log for the last record of the unit, which EndUnit must follow: if it is also the first it needs no copy.
func (w *Worker) LogLast(db int, argv ...[]byte) {
	if len(w.unit.records) == 0 {
		w.unit.open = false
	}
	w.Log(db, argv...)
}

// EndUnit ends the unit and hands its records to Hooks.Log.
func (w *Worker) EndUnit() {
	u := &w.unit
	u.open = false
	if len(u.records) != 0 {
		w.flushUnit(u)
	}
}

// SplitUnit hands over what there is of the open unit; the rest becomes another one. CONFIG SET appendonly in the
// middle of a transaction needs that: an append-only file that ends there gets the changes so far, and one that begins
// there has them in its base.
func (w *Worker) SplitUnit() {
	if len(w.unit.records) != 0 {
		w.flushUnit(&w.unit)
		w.unit.open = true
	}
}

// Record is a unit as it is put together for the log, in the form of the log.
type Record struct {
	Text            []byte // the commands, one behind the other
	Commands        []RecordEntry
	Open            bool  // its end is still to come
	ReplicatedBytes int64 // bytes that the worker has given to replicas, in all units, not counting SELECT
}

// RecordEntry is a command of a Record.
type RecordEntry struct {
	End int // in Text, where the next one begins
	DB  int // to be selected for it
	To  LogTarget
}

func (w *Worker) flushUnit(u *unit) {
	log := w.s.Hooks.Log
	if log == nil { // the unit itself has ended the log: REPLICAOF in a transaction, for example
		u.reset()
		return
	}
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
	u.reset()
}

// reset drops the records.
func (u *unit) reset() {
	if cap(u.text) > maxRetainedUnitBytes {
		*u = unit{}
		return
	}
	u.records, u.args, u.text = u.records[:0], u.args[:0], u.text[:0]
}

// CommandState is what a worker has begun for a command that it leaves in the middle.
type CommandState struct {
	now    int64
	ready  []ReadyKey
	served int
	unit   unit
}

// SaveCommandState readies the worker for something else and returns what RestoreCommandState needs to go on.
func (w *Worker) SaveCommandState() CommandState {
	b := CommandState{w.Now, w.Ready, w.served, w.unit}
	w.Ready, w.served, w.unit = nil, 0, unit{}
	return b
}

// RestoreCommandState goes on with what was put aside.
func (w *Worker) RestoreCommandState(b CommandState) {
	w.Now, w.Ready, w.served, w.unit = b.now, b.ready, b.served, b.unit
}
