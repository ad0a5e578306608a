package engine

import (
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// Departures tracks keys that leave this node for another one. A reader that runs off the event loops uses it to find
// out whether its result may lack such keys, and to keep MIGRATE waiting while it retries. It is safe for concurrent
// use.
//
// Readers that call Hold and MIGRATE commands take turns, as in a phase-fair lock (Brandenburg and Anderson 2009), so
// neither starves. The turns only ensure progress: MIGRATE in a transaction cannot wait, so readers must still check
// Since.
type Departures struct {
	begun, ended atomic.Uint64 // a sequence lock with several writers

	mu             sync.Mutex // no other lock is taken under it
	readers        int        // readers in the current phase
	migrations     int        // MIGRATE commands in the current phase
	nextReaders    []chan struct{}
	nextMigrations []func()
}

// Record calls remove, which deletes keys that another node has taken over.
func (d *Departures) Record(remove func()) {
	d.begun.Add(1)
	defer d.ended.Add(1)
	remove()
}

// Mark returns the present state, for Since.
func (d *Departures) Mark() uint64 { return d.ended.Load() }

// Since reports whether keys may have left since Mark returned mark.
func (d *Departures) Since(mark uint64) bool { return d.begun.Load() != mark }

// Hold waits until no MIGRATE runs, and makes further ones wait until release is called. The caller must be outside
// the gate.
func (d *Departures) Hold() (release func()) {
	d.mu.Lock()
	if d.migrations == 0 && len(d.nextMigrations) == 0 {
		d.readers++
		d.mu.Unlock()
		return d.endRead
	}
	turn := make(chan struct{})
	d.nextReaders = append(d.nextReaders, turn)
	d.mu.Unlock()
	<-turn
	return d.endRead
}

func (d *Departures) endRead() {
	var next []func()
	d.mu.Lock()
	d.readers--
	if d.readers == 0 {
		next, d.nextMigrations = d.nextMigrations, nil
		d.migrations += len(next)
	}
	d.mu.Unlock()
	for _, resume := range next {
		resume()
	}
}

// beginMigration reports whether a MIGRATE may run now. If not, it calls suspend, and calls the returned function when
// the command's turn has come. In both cases endMigration must follow.
func (d *Departures) beginMigration(suspend func() (resume func())) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.readers == 0 && len(d.nextReaders) == 0 {
		d.migrations++
		return true
	}
	d.nextMigrations = append(d.nextMigrations, suspend())
	return false
}

func (d *Departures) endMigration() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.migrations--
	if d.migrations != 0 {
		return
	}
	d.readers += len(d.nextReaders)
	for _, turn := range d.nextReaders {
		close(turn)
	}
	d.nextReaders = nil
}

// migrateTurnTimeout is how long readers wait for a MIGRATE that was resumed. It may never run: its client can be
// killed or paused meanwhile.
const migrateTurnTimeout = time.Second

// callMigrate is Call for MIGRATE, which is postponed while readers hold the keys. See Departures.
func (l *Loop) callMigrate(s *Session, c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) {
	d := &l.Engine.Departures
	suspend := func() func() {
		done, end := s.awaitWork(), sync.OnceFunc(d.endMigration)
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
	case d.beginMigration(suspend):
		defer d.endMigration()
	default:
		return
	}
	l.Call(s, c, row, p)
}
