package archive

import (
	"context"
	"sync"

	"vermilion/internal/tools/backup/repository"
)

// A source that is put back to a snapshot of its machines or disks keeps its replication ID, and writes other commands
// at offsets that are already recorded. Its stream then becomes another timeline; see repository.NextIncarnation.

// incarnations has the current timeline of each replication ID that has had several.
type incarnations struct {
	mu       sync.Mutex
	byReplID map[string]string
}

// of returns the timeline to which the stream with a replication ID belongs.
func (in *incarnations) of(replID string) string {
	in.mu.Lock()
	defer in.mu.Unlock()
	return max(replID, in.byReplID[replID])
}

// note records that a timeline exists.
func (in *incarnations) note(id string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if replID := repository.ReplicationID(id); replID != id {
		in.byReplID[replID] = max(id, in.byReplID[replID])
	}
}

// checkRewind begins a new timeline if the master has not reached an offset that was recorded before it was asked. It
// returns the status of the master.
func (s *shard) checkRewind(ctx context.Context, catalog *repository.Catalog) (*status, error) {
	master := s.awaitMaster(ctx)
	if master == nil {
		return nil, ctx.Err()
	}
	recorded := catalog.Reached(master.id)
	if s.tip.ID == master.id {
		recorded = max(recorded, s.tip.Offset)
	}
	if master.isMaster() && master.offset < recorded {
		next := repository.NextIncarnation(master.id)
		s.log.Warn("the source has gone back to an earlier offset", "from", recorded, "to", master.offset,
			"timeline", next)
		s.incarnations.note(next)
	}
	return master, nil
}
