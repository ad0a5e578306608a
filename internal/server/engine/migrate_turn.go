package engine

import (
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// migrateTurnTimeout is how long readers wait for a postponed MIGRATE command after its turn has come. The limit is
// needed because the command may never run: its client can be killed or paused in the meantime.
const migrateTurnTimeout = time.Second

// callMigrate is like Call, but postpones the MIGRATE command while any reader is between Departures.Hold and its
// release.
func (l *Loop) callMigrate(s *Session, c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) {
	d := &l.Engine.Departures
	suspend := func() func() {
		done, end := s.await(forWork), sync.OnceFunc(d.EndMigration)
		s.endMigrateTurn = end
		return func() {
			time.AfterFunc(migrateTurnTimeout, crash.Guarded(end))
			done()
		}
	}
	switch {
	case s.endMigrateTurn != nil:
		defer s.endMigrateTurn()
		s.endMigrateTurn = nil
	case d.BeginMigration(suspend):
		defer d.EndMigration()
	default:
		return
	}
	l.Call(s, c, row, p)
}
