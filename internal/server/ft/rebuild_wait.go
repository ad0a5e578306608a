package ft

import (
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/server/ft/registry"
)

// unreadyGeneration returns the index generation (the version of the index) that a query command would use, if that
// generation is still being rebuilt from the keys. Otherwise it returns nil. The caller must hold the gate.
//
// Clients would mistake results from such a generation for complete ones, so a query waits for the rebuild. If the
// query cannot wait, or the rebuild has taken longer than search-timeout, the query fails with LOADING, as in Redis.
func (s *Search) unreadyGeneration(row *cmdtable.Row, argv [][]byte) *registry.Generation {
	switch row.Name {
	case "ft.search", "ft.aggregate", "ft.hybrid", "ft.profile", "ft.spellcheck", "ft.tagvals":
		return s.rebuildingGeneration(argv)
	}
	return nil
}

// rebuildingGeneration is like unreadyGeneration for any command whose first argument names an index.
func (s *Search) rebuildingGeneration(argv [][]byte) *registry.Generation {
	if len(argv) < 2 {
		return nil
	}
	ix := s.Indexes.Lookup(argv[1])
	if ix == nil {
		return nil
	}
	return ix.Rebuilding()
}

// infoWaitMillis limits how long FT.INFO waits for a rebuild, counted from the start of the rebuild. A small index is
// rebuilt within this time, so FT.INFO shows it as complete, as Redis does. For a large index, FT.INFO shows the
// progress.
const infoWaitMillis = 100

// awaitsIndex reports whether a command must be postponed until its index is rebuilt. It returns false once the rebuild
// has lasted longer than the command may wait. The cron retries postponed commands periodically, so the command runs
// soon after that time.
func (s *Search) awaitsIndex(row *cmdtable.Row, argv [][]byte) bool {
	g, limit := s.unreadyGeneration(row, argv), int64(s.cfg.SearchTimeout)
	if row.Name == "ft.info" {
		g, limit = s.rebuildingGeneration(argv), infoWaitMillis
	}
	return g != nil && (limit == 0 || time.Since(g.RebuildStart()).Milliseconds() < limit)
}
