package ft

import (
	"time"

	"vermilion/internal/cmdtable"
)

// After a restart or a full synchronization the indexes are filled again, while the server answers all other commands.
// Clients knew these indexes complete, and would take a part of the documents for all. So a search waits until its
// index has all keys. Where it can't wait, and when the filling has taken longer than search-timeout, it gets the error
// that Redis gives until its indexes are complete: LOADING.

// Refill has all indexes begin anew, because other data is there; the gate must be closed.
func (s *Search) Refill() {
	s.stampUnversioned()
	s.expiry.restart(s.Space.Now())
	s.refill(s.indexes)
}

// refill rebuilds indexes from the keys. Searches wait until they are complete.
func (s *Search) refill(indexes []*index) {
	editions := map[*edition]*index{}
	for _, ix := range indexes {
		e, err := ix.newEdition(ix.newest().schema)
		if err != nil { // the same schema was good before
			s.Log.Warningf("Search: index '%s' can't be filled: %v", ix.name, err)
			continue
		}
		e.failures, e.refilled = ix.newest().failures, time.Now()
		s.endWatches(ix, "The data was replaced")
		ix.drop()
		ix.editions, ix.before = []*edition{e}, nil
		ix.measureCommands()
		s.prefixes.route(ix)
		editions[e] = ix
	}
	s.fill(editions)
}

// incomplete returns the edition from which a command would answer, if Refill began it and it lacks keys; else nil.
// Inside the gate.
func (s *Search) incomplete(row *cmdtable.Row, argv [][]byte) *edition {
	switch row.Name {
	case "ft.search", "ft.aggregate", "ft.hybrid", "ft.profile", "ft.spellcheck", "ft.tagvals":
		return s.refilling(argv)
	}
	return nil
}

// refilling is incomplete for any command whose first argument is an index.
func (s *Search) refilling(argv [][]byte) *edition {
	if len(argv) < 2 {
		return nil
	}
	ix := s.lookup(argv[1])
	if ix == nil {
		return nil
	}
	if e := ix.answering(); e.scan != nil && !e.scan.walked && !e.refilled.IsZero() {
		return e
	}
	return nil
}

// infoPatience is for how many milliseconds FT.INFO waits, too. So it shows a small index complete, as Redis does, and
// how far a large one is.
const infoPatience = 100

// awaitsIndex is engine.Parts.AwaitsIndex. The cron has commands that wait try again, which notices the time-out.
func (s *Search) awaitsIndex(row *cmdtable.Row, argv [][]byte) bool {
	e, limit := s.incomplete(row, argv), int64(s.Cfg.SearchTimeout)
	if row.Name == "ft.info" {
		e, limit = s.refilling(argv), infoPatience
	}
	return e != nil && (limit == 0 || time.Since(e.refilled).Milliseconds() < limit)
}
