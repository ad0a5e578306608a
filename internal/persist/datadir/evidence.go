package datadir

import "time"

// A fate is what has happened to the RDB file or the AOF since the server left it.
type fate uint8

const (
	unchanged fate = iota
	placed         // an operator has put it in place
	removed
	stray   // it was there before the server ended, or before a copy of the directory arrived
	unknown // the record does not describe it
)

// evidence compares a record with a listing. Its methods return each fate that fits both, the most cautious one first.
type evidence struct {
	*record
	listing
	appendOnly bool
}

// isCopy reports whether the record has been copied, and with it presumably the whole directory.
func (e evidence) isCopy() bool {
	own := e.listing.record
	return own.Born != e.Born || (own.ModTime > e.ModTime && !own.isTouched())
}

// compare judges a file that should be the recorded one. A time counts only if the record still has its own: a copy of
// the directory changes all birth times, and may change all modification times. Owners and modes never count.
func (e evidence) compare(f file, recorded identity) []fate {
	own := e.listing.record
	switch {
	case !f.exists() && recorded.exists():
		return []fate{removed}
	case !f.matches(recorded.content), f.Born != recorded.Born && own.Born == e.Born:
		return []fate{placed}
	// A power failure can take the modification time back, but only writing advances it.
	case f.ModTime <= recorded.ModTime, own.ModTime > e.ModTime, f.isTouched():
		return []fate{unchanged}
	// It has been overwritten with the same bytes, or by touch -m. That is too little to give up the AOF in use.
	case f.isOverwritten() && (!e.appendOnly || e.NextRDB.Order != AOFIsLater || e.hasBase):
		return []fate{placed}
	}
	return []fate{unchanged, placed}
}

// watchDelay is more than the time that a running server needs to record a foreign RDB file; see Dir.Watch.
const watchDelay = int64(2 * time.Second)

// rdbFates judges the RDB file, and returns the entry that describes it if it is unchanged.
func (e evidence) rdbFates(aofIsUnchanged bool) (entry, []fate) {
	if e.Version == 0 {
		return entry{}, []fate{unknown}
	}
	for _, recorded := range []entry{e.NextRDB, e.RDB} {
		if fates := e.compare(e.rdb, recorded.File); fates[0] == unchanged {
			return recorded, fates
		}
	}
	lastWrite := max(e.aof.lastWrite, min(e.ModTime, e.listing.record.ModTime))
	switch {
	case !e.rdb.exists():
		return e.NextRDB, []fate{removed}
	case e.isCopy() && !e.NextRDB.File.exists() && e.isLeftOver(e.rdb) && e.rdb.changed < e.listing.record.arrival():
		return e.NextRDB, []fate{stray}
	case e.isCopy() && e.rdb.arrival() <= e.listing.record.arrival(): // a save may have overtaken the copying
		return e.NextRDB, []fate{stray, placed}
	case e.isCopy(), !aofIsUnchanged, e.rdb.arrival() > lastWrite:
	case !e.lacksWatch() && (e.Stopped || e.AOF.Size != growing):
	// The server may have crashed before it could record a file that had just appeared beside its AOF.
	case e.rdb.changed != 0 && e.rdb.changed < lastWrite:
		return e.NextRDB, []fate{stray}
	case e.rdb.ModTime > lastWrite-watchDelay, e.lacksWatch():
		return e.NextRDB, []fate{stray, placed}
	}
	return e.NextRDB, []fate{placed}
}

// aofFates judges the AOF.
func (e evidence) aofFates() []fate {
	switch isGrowing := e.AOF.Size == growing; {
	case e.AOF == aofFiles{} && e.Version != 0 && e.aof.exists && e.isCopy() && e.isLeftOver(e.aof.first):
		if e.aof.changed != 0 && e.aof.changed < e.listing.record.arrival() { // it has not been moved in since
			return []fate{stray}
		}
		return []fate{unknown, stray}
	case e.AOF == aofFiles{}:
		return []fate{unknown}
	case !e.aof.exists:
		return []fate{removed}
	case isGrowing && !e.AOF.First.exists():
		return []fate{unchanged}
	case isGrowing && e.aof.size < e.SyncedAOF, !isGrowing && e.aof.size != e.AOF.Size:
		return []fate{placed}
	}
	return e.compare(e.aof.first, e.AOF.First)
}

// hasNewBase reports whether the base file of the AOF has been written since it was recorded.
func (e evidence) hasNewBase() bool {
	return !e.aof.first.matches(e.AOF.First.content) || e.aof.first.ModTime > e.AOF.First.ModTime
}

// isLeftOver reports whether a file may have been in this directory before a copy was unpacked over it. A file of the
// copy is born after its modification time.
func (e evidence) isLeftOver(f file) bool {
	return f.Born <= f.ModTime && f.ModTime < e.listing.record.arrival()
}
