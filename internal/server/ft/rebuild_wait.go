package ft

import (
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/server/ft/registry"
)

// unreadyGeneration returns the edition from which a command would answer, if Refill began it and it lacks keys; else
// nil. Inside the gate.
func (s *Search) unreadyGeneration(row *cmdtable.Row, argv [][]byte) *registry.Generation {
	switch row.Name {
	case "ft.search", "ft.aggregate", "ft.hybrid", "ft.profile", "ft.spellcheck", "ft.tagvals":
		return s.rebuildingGeneration(argv)
	}
	return nil
}

// rebuildingGeneration is incomplete for any command whose first argument is an index.
func (s *Search) rebuildingGeneration(argv [][]byte) *registry.Generation {
	if len(argv) < 2 {
		return nil
	}
	ix := s.Indexes.Lookup(argv[1])
	if ix == nil {
		return nil
	}
	if g := ix.Current(); g.Rebuilding() {
		return g
	}
	return nil
}

// infoWaitMillis is for how many milliseconds FT.INFO waits, too. So it shows a small index complete, as Redis does,
// and how far a large one is.
const infoWaitMillis = 100

// awaitsIndex is engine.Hooks.MustPostpone. The cron has commands that wait try again, which notices the time-out.
func (s *Search) awaitsIndex(row *cmdtable.Row, argv [][]byte) bool {
	g, limit := s.unreadyGeneration(row, argv), int64(s.Cfg.SearchTimeout)
	if row.Name == "ft.info" {
		g, limit = s.rebuildingGeneration(argv), infoWaitMillis
	}
	return g != nil && (limit == 0 || time.Since(g.RebuildStart()).Milliseconds() < limit)
}
