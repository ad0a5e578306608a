package ft

import (
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/server/ft/registry"
)

// unreadyGeneration returns the generation that a query command would use, if that generation is still being rebuilt.
// Otherwise it returns nil. The caller must hold the gate.
//
// Clients would mistake results from such a generation for complete ones. So a query waits for the rebuild. If it
// cannot wait, or the rebuild has taken longer than search-timeout, it fails with LOADING, as in Redis.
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
	if g := ix.Current(); g.Rebuilding() {
		return g
	}
	return nil
}

// infoWaitMillis is how long after the start of a rebuild FT.INFO waits for it. FT.INFO thus shows a small index as
// complete, as Redis does, and shows the progress of a large index.
const infoWaitMillis = 100

// awaitsIndex reports whether a command must be postponed until its index is rebuilt. The cron retries postponed
// commands, which is how the timeout takes effect.
func (s *Search) awaitsIndex(row *cmdtable.Row, argv [][]byte) bool {
	g, limit := s.unreadyGeneration(row, argv), int64(s.Cfg.SearchTimeout)
	if row.Name == "ft.info" {
		g, limit = s.rebuildingGeneration(argv), infoWaitMillis
	}
	return g != nil && (limit == 0 || time.Since(g.RebuildStart()).Milliseconds() < limit)
}
