package datadir

import "slices"

// Settings are the parameters that bear on what a start loads.
type Settings struct {
	AppendOnly bool
	Preload    string // preload-file
}

// A Source is what a start loads.
type Source uint8

// The sources.
const (
	FromRDB     Source = iota // the RDB file alone, if there is one
	FromJournal               // the RDB file or the journal's own base, and then the journal
	FromAOF
	FromPreload
)

// A Start says how the files have come about.
type Start uint8

// The kinds of start.
const (
	New      Start = iota // the directory has no data
	Clean                 // the server has been shut down, or has left no record
	Crashed               // the files are those that the server had when it ended without a shutdown
	Restored              // an operator has chosen the data
)

// A Plan says what a start does with the files. It keeps the parts of the journal that it does not replay, and an AOF
// that it does not load as soon as it writes another.
type Plan struct {
	Start  Start
	Source Source
	// Reason says why the files overrule appendonly. It is empty if they do not.
	Reason string
	// IgnoresPreload is set if the AOF has been created from preload-file. A supervisor restarts a crashed server with
	// the same parameters, and loading the backup again would lose the writes since.
	IgnoresPreload bool
	// HasForeignAOF is set if the server loads an AOF that it has not left behind itself.
	HasForeignAOF bool

	Snapshot        // how the snapshot continues, and how it relates to the AOF
	UsesBase bool   // the journal's own base is loaded in place of the RDB file
	SkipsRDB bool   // the journal continues no file, so the RDB file is kept at once
	KeepsRDB bool   // the dataset may lack the data of the RDB file, so the first save keeps that
	LastPart int64  // of those that may be replayed
	Replicas int    // the largest number that the server had at once as a master
	ServedID string // the replication ID that they followed
}

// decide returns the plan for a start. If the evidence does not tell what the operator wants, it returns a plan for
// each choice.
func decide(r record, l listing, s Settings) (choices []Plan) {
	e := evidence{&r, l, s.AppendOnly}
	isOwnAOF := s.AppendOnly && l.aof.exists && (l.preloadIsAOF || l.aof.origin == s.Preload)
	if s.Preload != "" && !isOwnAOF {
		return []Plan{e.withReplicas(Plan{Start: Restored, Source: FromPreload, KeepsRDB: !l.preloadIsRDB})}
	}
	for _, aof := range e.aofFates() {
		recorded, fates := e.rdbFates(aof == unchanged)
		for _, rdb := range fates {
			p := e.choose(recorded, rdb, aof, s.AppendOnly)
			p.Start = e.kindOfStart(p, rdb, aof)
			p.IgnoresPreload = s.Preload != "" && !l.preloadIsAOF
			if i := slices.IndexFunc(choices, func(other Plan) bool { return other.Source == p.Source }); i < 0 {
				choices = append(choices, e.withReplicas(p))
			} else if p.Start == Restored { // no replica may take over on a guess
				choices[i].Start = Restored
			}
		}
	}
	return choices
}

// choose applies the rule of docs/operations/persistence.md: a file that an operator has put in place wins, and
// otherwise the later data. Where the files do not tell, appendonly decides.
func (e evidence) choose(recorded entry, rdb, aof fate, appendOnly bool) Plan {
	p := e.continueSnapshot(recorded, rdb)
	const later, put = "it has the later data", "it has been put in place since this server last ran"
	usesAOF := appendOnly && e.aof.exists
	hasAll := rdb == unchanged && aof == unchanged && (p.Order == AOFIsLater || p.Order == SameData) // the AOF has
	switch {
	case aof == stray:
		usesAOF = false
	// An outdated AOF that has only been cut, or packed and unpacked, has been tidied up.
	case aof == placed && rdb != placed && (appendOnly || p.Order != RDBIsLater || e.hasNewBase()):
		usesAOF, p.Reason, p.Order = true, put, AOFIsLater
	case aof != unchanged:
		p.Order = Unordered
	case rdb == placed:
		usesAOF, p.Reason, p.Order = false, put, RDBIsLater
	case p.Order == AOFIsLater || p.Order == RDBIsLater:
		usesAOF, p.Reason = p.Order == AOFIsLater, later
	}
	if usesAOF == appendOnly {
		p.Reason = ""
	}
	if !usesAOF {
		if p.Order == SameData {
			p.Order = RDBIsLater
		}
		return p
	}
	if hasAll || !e.rdb.exists() {
		p.Order = AOFIsLater
	}
	return Plan{
		Source: FromAOF, Reason: p.Reason, Snapshot: Snapshot{Order: p.Order}, HasForeignAOF: aof != unchanged,
		KeepsRDB: !hasAll || !appendOnly || (e.IsForeign && recorded == e.RDB),
	}
}

// continueSnapshot returns the plan that loads the RDB file, and the journal if that continues it.
func (e evidence) continueSnapshot(recorded entry, rdb fate) Plan {
	p := Plan{Snapshot: recorded.Snapshot, LastPart: endOfJournal}
	if e.isCopy() {
		p.LastPart = e.LastPart
	}
	switch {
	case rdb == stray && recorded.File.exists(): // the file that the journal continues is gone
		return Plan{Snapshot: Snapshot{Order: recorded.Order}}
	case rdb != unchanged && rdb != stray:
		return Plan{}
	case e.hasBase && recorded == e.RDB && recorded.File.matches(e.Base.File.content):
		p.Snapshot, p.UsesBase = e.Base.Snapshot, true
	}
	if p.Journal.Part != 0 && e.hasJournal {
		p.Source, p.SkipsRDB = FromJournal, rdb == stray
	}
	return p
}

func (e evidence) kindOfStart(p Plan, rdb, aof fate) Start {
	isAsLeft := aof == unchanged
	if p.Source != FromAOF {
		lostAOF := aof == removed && e.NextRDB.Order == AOFIsLater
		isAsLeft = rdb == unchanged && !lostAOF && (e.SeenPart == 0 || e.hasSeenPart)
	}
	switch {
	case !e.rdb.exists() && !e.aof.exists && !e.hasJournal:
		return New
	case e.Version != 0 && (e.isCopy() || !isAsLeft):
		return Restored
	case e.Version == 0 || e.Stopped:
		return Clean
	}
	return Crashed
}

func (e evidence) withReplicas(p Plan) Plan {
	if e.Replicas > 0 {
		p.Replicas, p.ServedID = int(e.Replicas), string(e.ServedID[:])
	}
	return p
}
