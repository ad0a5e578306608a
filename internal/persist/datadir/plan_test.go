package datadir

import (
	"slices"
	"testing"
	"time"

	"vermilion/internal/persist/journal"
)

// at returns the time of a test's events. The server has saved at 10, and was killed after a write at 100.
func at(second int64) int64 { return second * int64(time.Second) }

func writtenAt(second int64, sum uint64) file {
	return file{identity{content{1000, sum}, at(second) + 1, at(second)}, at(second), at(second) + 1}
}

// crashed returns what a server has left, with an AOF or with a journal.
func crashed(hasAOF bool) (record, listing) {
	l := listing{record: writtenAt(11, 0), rdb: writtenAt(10, 1), hasJournal: !hasAOF}
	r := record{Version: 3, Born: l.record.Born, ModTime: l.record.ModTime}
	r.setRDB(entry{l.rdb.identity, Snapshot{Journal: journal.Position{ID: 1, Part: 1}}})
	if hasAOF {
		l.aof = aofListing{exists: true, first: writtenAt(5, 2), size: 500, lastWrite: at(100)}
		r.AOF = aofFiles{l.aof.first.identity, growing}
		r.setRDB(entry{l.rdb.identity, Snapshot{Order: AOFIsLater}})
	}
	return r, l
}

func TestDecideAfterACrash(t *testing.T) {
	const (
		asLeft  = iota // the journal or the AOF
		restore        // the RDB file alone
	)
	download := func(l *listing, second int64) { l.rdb = writtenAt(second, 3) }
	for name, c := range map[string]struct {
		change               func(r *record, l *listing)
		withJournal, withAOF []int
		start                Start // with the AOF
	}{
		"nothing": {func(*record, *listing) {}, []int{asLeft}, []int{asLeft}, Crashed},
		"chmod":   {func(_ *record, l *listing) { l.rdb.changed = at(200) }, []int{asLeft}, []int{asLeft}, Crashed},
		"touch": {
			func(_ *record, l *listing) { l.rdb.ModTime, l.rdb.accessed = at(200), at(200) },
			[]int{asLeft}, []int{asLeft}, Crashed,
		},
		"cp of the same bytes, or touch -m": {
			func(_ *record, l *listing) { l.rdb.ModTime = at(200) }, []int{restore}, []int{asLeft, restore}, Crashed,
		},
		"touch or cp, and a read": {
			func(_ *record, l *listing) { l.rdb.ModTime, l.rdb.accessed = at(200), at(300) },
			[]int{asLeft, restore}, []int{asLeft, restore}, Crashed,
		},
		"touch or cp, and tar": {
			func(_ *record, l *listing) {
				l.record.Born, l.rdb.Born, l.rdb.accessed, l.rdb.ModTime = at(300), at(300), at(300), at(200)
			},
			[]int{asLeft, restore}, []int{asLeft, restore}, Restored,
		},
		"cp of other bytes": {func(_ *record, l *listing) { download(l, 200) }, []int{restore}, []int{restore}, Restored},
		"mv of an old file": {
			func(_ *record, l *listing) { download(l, 50); l.rdb.changed = at(200) },
			[]int{restore}, []int{restore}, Restored,
		},
		"download in the last second": {
			func(_ *record, l *listing) { download(l, 99) }, []int{restore}, []int{asLeft}, Crashed,
		},
		"download in the last second, and chmod": {
			func(_ *record, l *listing) { download(l, 99); l.rdb.changed = at(200) },
			[]int{restore}, []int{asLeft, restore}, Crashed,
		},
		"download that version 0.1.0 has not recorded, and chmod": {
			func(r *record, l *listing) { download(l, 50); r.Version, l.rdb.changed = 2, at(200) },
			[]int{restore}, []int{asLeft, restore}, Crashed,
		},
		"copy of the directory": {
			func(_ *record, l *listing) { l.record, l.rdb = writtenAt(200, 0), writtenAt(300, 1) },
			[]int{asLeft}, []int{asLeft}, Restored,
		},
		"copy of the directory during a save": {
			func(_ *record, l *listing) { l.record = writtenAt(300, 0); download(l, 200) },
			[]int{restore}, []int{asLeft, restore}, Restored,
		},
	} {
		for source, choices := range map[Source][]int{FromJournal: c.withJournal, FromAOF: c.withAOF} {
			r, l := crashed(source == FromAOF)
			c.change(&r, &l)
			plans := decide(r, l, Settings{AppendOnly: source == FromAOF})
			isRight := func(p Plan, choice int) bool { return p.Source == []Source{source, FromRDB}[choice] }
			if !slices.EqualFunc(plans, choices, isRight) || (source == FromAOF && plans[0].Start != c.start) {
				t.Errorf("%s, for source %d: got %+v", name, source, plans)
			}
		}
	}
}

func TestNoReplicaTakesOverFromAFileThatMayBeARestore(t *testing.T) {
	r, l := crashed(false)
	l.hasJournal, l.rdb.ModTime, l.rdb.accessed = false, at(200), at(300)
	if plans := decide(r, l, Settings{}); len(plans) != 1 || plans[0].Start != Restored {
		t.Errorf("got %+v", plans)
	}
}

func TestFileInACopyWithoutSnapshot(t *testing.T) {
	for changed, want := range map[int64]int{50: 1, 300: 2} { // it is left over, or may have been moved in
		r, l := crashed(false)
		r.setRDB(entry{Snapshot: r.RDB.Snapshot})
		l.record, l.rdb.changed = writtenAt(200, 0), at(changed)
		if plans := decide(r, l, Settings{}); len(plans) != want || !plans[0].SkipsRDB {
			t.Errorf("changed at %d: got %+v", changed, plans)
		}
	}
}

func TestAOFInACopyWithoutOne(t *testing.T) {
	for changed, want := range map[int64][]Source{50: {FromJournal}, 300: {FromAOF, FromJournal}} {
		r, l := crashed(false)
		l.record, l.rdb = writtenAt(200, 0), writtenAt(200, 1)
		l.aof = aofListing{exists: true, first: writtenAt(50, 2), changed: at(changed)}
		plans := decide(r, l, Settings{AppendOnly: true})
		if !slices.EqualFunc(plans, want, func(p Plan, s Source) bool { return p.Source == s }) {
			t.Errorf("changed at %d: got %+v", changed, plans)
		}
	}
}
