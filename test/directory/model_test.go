package directory

// An action is something that an operator does. One that needs a running server starts it first.
type action string

const (
	write     action = "write"
	save      action = "SAVE"
	terminate action = "SIGTERM"
	noSave    action = "SHUTDOWN NOSAVE"
	kill      action = "SIGKILL"
	powerOff  action = "power failure"
	toggleAOF action = "appendonly" // with CONFIG SET and in the configuration, or only there if the server is down
	// These change dump.rdb, whether or not the server runs.
	copyBackup     action = "cp"
	copyWithTimes  action = "cp -p"
	moveBackup     action = "mv"
	removeSnapshot action = "rm"
	touch          action = "touch"
	chmod          action = "chmod -R"
	unpack         action = "tar -x" // over the directory, after killing the server
	// These change nothing, but renew what the others put in place.
	backUp action = "cp -p to the backup"
	pack   action = "tar -c"
)

var (
	changes = []action{
		write, save, terminate, noSave, kill, powerOff, toggleAOF,
		copyBackup, copyWithTimes, moveBackup, removeSnapshot, touch, chmod, unpack,
	}
	allActions = append([]action{backUp, pack}, changes...)
	// prologue makes a backup and an archive, each of which lacks the writes that follow it.
	prologue = []action{write, save, backUp, write, pack, write}
)

// A profile is the configuration with which a sequence begins.
type profile struct{ appendOnly, hasSaveRules bool }

var profiles = map[string]profile{"default": {false, true}, "AOF": {true, true}, "only AOF": {true, false}}

// data is the dataset: the numbers of the writes that it has, each followed by a space.
type data string

// A snapshot is a version of dump.rdb. The zero value is none.
type snapshot struct {
	data
	serial int // copies share it
}

// files is what an operator knows about a directory.
type files struct {
	rdb         snapshot
	journal     data // the snapshot with the writes that continue it
	aof         data
	hasAOF      bool
	wanted      choice
	isUnrelated bool // appendonly has decided against the AOF, so it decides from then on
	savedLast   bool // dump.rdb is later than the AOF
	recent
}

// recent is what has happened to a directory since the last start.
type recent struct {
	known    snapshot // the last that the server has recorded
	tampered bool     // a file has been put in place or removed
	isPlaced bool     // dump.rdb has been put in place
	// isAmbiguous is set once a touched or overwritten dump.rdb has been read, after which both look the same. It
	// is also set by chmod of an AOF that unpacking has left over, which then looks like one that was moved in.
	isAmbiguous bool
	hasOldAOF   bool // unpacking has left it over
	isTouched   bool
	isUnpacked  bool
}

type choice int

const (
	bySetting choice = iota
	theSnapshot
	theAOF
)

// A model is the oracle. It shares no code with the server.
type model struct {
	profile
	isRunning bool
	live      data
	dir       files
	backup    snapshot
	archive   files
	serial    int
}

// start returns the data that the operator expects, and whether a refusal is acceptable.
func (m *model) start() (want data, mayRefuse bool) {
	d := &m.dir
	d.isUnrelated = d.hasAOF && (d.isUnrelated || d.wanted == bySetting)
	usesAOF := d.hasAOF && (d.wanted == theAOF || (d.isUnrelated && m.appendOnly))
	m.isRunning, m.live, mayRefuse = true, d.journal, d.tampered || d.isAmbiguous
	d.recent = recent{known: d.rdb}
	if usesAOF {
		m.live = d.aof
		m.startAOF()
	}
	if m.appendOnly {
		m.startAOF()
	} else if usesAOF && m.hasSaveRules {
		m.save()
	}
	return m.live, mayRefuse
}

func (m *model) startAOF() {
	d := &m.dir
	d.aof, d.hasAOF, d.wanted, d.savedLast, d.journal = m.live, true, theAOF, false, d.rdb.data
	d.isUnrelated = false
}

func (m *model) save() {
	m.serial++
	m.put(snapshot{m.live, m.serial})
	m.dir.known, m.dir.isPlaced = m.dir.rdb, false
}

// put replaces dump.rdb. That chooses the data, unless the server goes on writing its AOF.
func (m *model) put(s snapshot) {
	d := &m.dir
	d.rdb, d.journal = s, s.data
	if !m.isRunning || !m.appendOnly {
		d.wanted, d.savedLast = theSnapshot, true
	} else {
		d.known = s
	}
}

func (m *model) write(number data) {
	d := &m.dir
	switch m.live += number; {
	case m.appendOnly:
		d.aof = m.live
	case m.hasSaveRules:
		d.journal, d.known = m.live, d.rdb
	case d.wanted == theAOF:
		d.wanted = bySetting
	}
}

// apply changes the model for any action but write.
func (m *model) apply(a action) {
	d := &m.dir
	switch a {
	case save:
		m.save()
	case terminate, noSave, kill, powerOff:
		m.stop(a)
	case toggleAOF:
		m.appendOnly = !m.appendOnly
		if m.isRunning && m.appendOnly {
			m.startAOF()
		} else if m.isRunning && m.hasSaveRules {
			d.journal, d.wanted = m.live, theSnapshot
		}
	case copyBackup, moveBackup, copyWithTimes:
		m.put(m.backup)
		d.tampered, d.isPlaced = true, true
	case removeSnapshot:
		if d.rdb.serial != 0 {
			m.put(snapshot{})
			d.tampered = true
			if d.wanted == theSnapshot && (!d.isUnpacked || m.archive.hasAOF) {
				d.wanted = bySetting
			}
		}
	case unpack:
		aof, hasAOF := d.aof, d.hasAOF
		if *d = m.archive; !d.hasAOF && hasAOF {
			d.aof, d.hasAOF, d.wanted, d.hasOldAOF = aof, true, theSnapshot, true
		}
		d.tampered, d.isUnpacked = true, true
	case chmod:
		d.isAmbiguous = d.isAmbiguous || d.hasOldAOF
	case touch:
		d.isTouched = !m.isRunning
	case backUp, pack:
		d.isAmbiguous = d.isAmbiguous || d.isTouched || (d.isPlaced && d.rdb == d.known)
		if a == pack {
			m.archive = *d
		} else {
			m.backup = d.rdb
		}
	}
}

func (m *model) stop(how action) {
	d := &m.dir
	switch {
	case how == terminate && m.hasSaveRules:
		m.save()
		if m.appendOnly {
			d.wanted = theSnapshot // both have the same data
		}
	case how == noSave && !m.appendOnly:
		if d.journal = d.rdb.data; !d.savedLast {
			d.wanted = bySetting
		}
	}
	m.isRunning = false
}

// leavesNoTrace reports whether an action would leave dump.rdb as the server has recorded it, although an operator has
// replaced it: with the same bytes, and without a time that shows it. No server can tell the result from that of chmod
// or touch alone, so such an action is left out.
func (m *model) leavesNoTrace(a action) bool {
	d := &m.dir
	isReplaced := d.isPlaced && d.rdb == d.known
	switch a {
	case copyWithTimes:
		return m.backup == d.known
	case moveBackup: // that changes the birth time, but unpacking has changed all of those
		return m.backup == d.known && d.isUnpacked
	case removeSnapshot:
		return d.isPlaced && d.known.serial == 0
	case backUp: // reading changes the access time
		return isReplaced && m.isRunning
	}
	return isReplaced && (a == touch || a == pack)
}
