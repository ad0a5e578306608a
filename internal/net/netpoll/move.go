package netpoll

// A Move is a pending migration of a connection to another loop.
type Move struct {
	Conn *Conn
	To   *Loop

	events  uint32 // epoll events that triggered the migration
	moved   bool
	arrived func() // see Conn.MoveTo; may be nil
}

// Go performs the migration: it hands the connection to the loop m.To, which may use it immediately. If m.To has ended,
// the method closes the connection on its old loop and returns false.
func (m *Move) Go() bool {
	c := m.Conn
	from := m.Conn.loop
	to := m.To
	from.waiter.unregister(c)
	from.vacate(c.slot)
	c.loop, m.moved = to, true
	arrived := m.arrived
	if to.Post(func() { to.attach(c, arrived) }) {
		return true
	}
	c.loop = from
	from.insert(c)
	if arrived != nil {
		arrived()
	}
	c.Close(nil)
	return false
}

// MoveTo migrates the connection to a loop, unless it has unfinished work on its own, or its transport cannot migrate.
// f then runs on the connection's loop before any other event of the connection.
func (c *Conn) MoveTo(to *Loop, f func()) {
	if to == c.loop || !c.canMove() || c.hasWork() {
		f()
		return
	}
	m := Move{Conn: c, To: to, arrived: f}
	m.Go()
}

// hasWork reports whether the connection's loop has work for it.
func (c *Conn) hasWork() bool {
	return c.paused || c.finishing || c.dirty || c.resumed || c.whenSent != nil || c.held != nil || c.Unsent() != 0
}

// attach adds a connection that has migrated from another loop.
func (l *Loop) attach(c *Conn, arrived func()) {
	l.insert(c)
	if arrived != nil {
		arrived()
	}
	if err := c.link.start(); err != nil {
		c.Close(err)
	} else if !l.deadline.IsZero() {
		c.Close(nil)
	}
}

// tryMigrate chooses a loop for a readable connection, and reports whether it queued a migration. It returns false if
// the connection stays on this loop or has unfinished work here.
func (l *Loop) tryMigrate(c *Conn, events uint32) bool {
	if c.hasWork() {
		return false
	}
	if l.poll.activity.stalled.Load() { // the choice could be the stalled loop
		return false
	}
	before := int(c.activeLoops)
	l.notePlacement(c)
	to := l.destination(before, int(c.activeLoops))
	to.assigned.Add(1)
	if to == l {
		return false
	}
	l.migrating = append(l.migrating, Move{Conn: c, To: to, events: events})
	return true
}

// notePlacement records that the loop of c has been chosen among the loops that are active now.
func (l *Loop) notePlacement(c *Conn) {
	c.generation = l.poll.activity.generation.Load()
	c.activeLoops = int32(l.poll.Active())
}

// destination returns the loop for a connection of l, after the number of active loops has changed from before to now.
// Only the surplus moves: all connections of a loop that is no longer active, or enough to fill the added loops.
func (l *Loop) destination(before, now int) *Loop {
	loops := l.poll.loops
	if l.Index >= now {
		// The active loops may not have counted their connections yet, so they take turns.
		return loops[l.poll.nextLoop.Add(1)%uint32(now)]
	}
	// After an increase, the loop keeps its share. The rest go to the emptiest added loop, if that has fewer.
	reviewed := int(l.reviewed.Add(1))
	if now <= before || int(l.assigned.Load()) < reviewed*before/now {
		return l
	}
	best := l
	for _, added := range loops[before:now] {
		if added.assigned.Load() < best.assigned.Load() {
			best = added
		}
	}
	return best
}

// runMigrations passes l.migrating to the Options.Move callback, and returns the migrations that the callback did not
// perform.
func (l *Loop) runMigrations() (stay []Move) {
	moves := l.migrating
	l.migrating = nil
	l.poll.opts.Move(l, moves)
	stay = moves[:0]
	for i := range moves {
		if m := moves[i]; !m.moved {
			m.To.assigned.Add(-1)
			l.assigned.Add(1)
			stay = append(stay, m)
		}
	}
	return stay
}
