package engine

import (
	"cmp"
	"slices"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
)

// CountMemory recomputes the session's memory use and updates the loop's totals. It is called on the session's loop
// inside the gate, or with the gate held exclusively.
func (s *Session) CountMemory() {
	if s.preauth != nil {
		s.chargeBudget()
		return
	}
	_, retained := s.pinnedBytes()
	extra := extraMemory{retained: retained, queries: s.queryMemory()}
	if s.Roles.Importer != nil {
		extra.imported = int64(s.Buffers.InputCap)
	}
	if m := s.totalMemory() - extra.imported + extra.total(); !s.IsClosed() && (m != s.memory || extra != s.extra) {
		s.setMemory(m, extra)
	}
}

// queryMemory returns the memory of the session's live queries and of its background query. It counts toward
// maxmemory-clients, but not toward used_memory: the search subsystem reports the live queries itself, and the size of
// a background query is only an upper bound.
func (s *Session) queryMemory() (n int64) {
	if s.Roles.Subscriber != nil {
		n += s.Roles.Subscriber.WatchBytes()
	}
	if s.Blocked != nil {
		n += s.Blocked.QueryBytes
	}
	return n
}

// extraMemory is the part of a session's memory that counts toward maxmemory-clients, but that used_memory must not
// count as client memory.
type extraMemory struct {
	retained int64 // deleted values that are kept for zero-copy replies; the keyspace counts them already
	queries  int64 // see Session.queryMemory
	// imported is the input buffer of an import session. It is in neither total nor the session's memory, because a
	// thread that added one counter and subtracted another could see an excess in between, and evict keys.
	imported int64
}

func (m extraMemory) total() int64 { return m.retained + m.queries }

// setMemory records the session's memory use, which includes extra, and updates the loop's totals.
func (s *Session) setMemory(memory int64, extra extraMemory) {
	l, delta := s.Loop, memory-s.memory
	l.clientMemory.Add(delta)
	if s.noEvict {
		l.noEvictMemory.Add(delta)
	}
	if extra != s.extra {
		l.extraMemory.Add(extra.total() - s.extra.total())
		l.retainedMemory.Add(extra.retained - s.extra.retained)
		if extra.imported != s.extra.imported {
			l.Engine.Counters.importBuffers.Add(extra.imported - s.extra.imported)
		}
	}
	s.memory, s.extra = memory, extra
}

// totalMemory returns the size of the session, its buffers, and its state such as subscriptions. It excludes the
// replies of the current event loop iteration, which are in the loop's shared buffer, and values pinned for zero-copy
// replies (see pinnedBytes).
func (s *Session) totalMemory() int64 {
	n := sessionMemory + int64(s.Buffers.InputCap+s.Buffers.readAhead+s.Buffers.Backlog+s.Parser.Bytes())
	n += s.multiMemory() + s.roleMemory() + s.Settings.memory() + s.relayed.memory()
	n += int64(s.Fieldsets.Memory) + int64(len(s.pinned))*pinOverhead
	if s.Blocked != nil {
		n += s.Blocked.bytes + int64(cap(s.Blocked.pushes))
	}
	return n
}

// SetNoEvict implements CLIENT NO-EVICT.
func (s *Session) SetNoEvict(on bool) {
	if s.noEvict == on || s.IsClosed() {
		return
	}
	s.noEvict = on
	if on {
		s.Loop.noEvictMemory.Add(s.memory)
	} else {
		s.Loop.noEvictMemory.Add(-s.memory)
	}
}

// clientsOverLimit reports whether the memory of evictable clients has reached maxmemory-clients.
func (e *Engine) clientsOverLimit() bool {
	if e.clientLimit == 0 {
		return false
	}
	all, exempt := e.ClientMemory()
	return all-exempt >= e.clientLimit
}

// ClientMemory returns the memory of all clients in bytes, and the part that CLIENT NO-EVICT exempts. Any goroutine may
// call it.
func (e *Engine) ClientMemory() (all, exempt int64) {
	for _, l := range e.Loops {
		all += l.clientMemory.Load()
		exempt += l.noEvictMemory.Load()
	}
	return all, exempt
}

// evictClients disconnects the largest clients until the rest fit in maxmemory-clients. w must hold the gate
// exclusively.
func (e *Engine) evictClients(w *keyspace.Worker) {
	if !e.clientsOverLimit() {
		return
	}
	for _, s := range e.evictableClients() {
		s.evict(w, errEvicted)
		if !e.clientsOverLimit() {
			return
		}
	}
	e.Log.Warningf("Over client maxmemory after evicting all evictable clients")
}

// evictableClients returns the clients that may be disconnected for their memory, largest first. The gate must be held
// exclusively.
func (e *Engine) evictableClients() []*Session {
	list := slices.DeleteFunc(e.Clients(), func(s *Session) bool {
		return s.noEvict || s.Class == config.ClientReplica || s.Roles.Master != nil
	})
	slices.SortStableFunc(list, func(a, b *Session) int { return cmp.Compare(b.memory, a.memory) })
	return list
}

// evict disconnects a client for its memory. w must hold the gate exclusively.
func (s *Session) evict(w *keyspace.Worker, reason error) {
	s.Loop.Engine.Log.Noticef("Evicting client: %s (%v)", s.InfoForLog(), reason)
	s.Loop.Engine.Counters.EvictedClients.Add(1)
	s.KillAsync(w, reason)
}

// evictClients is like Engine.evictClients, but acquires the gate exclusively if necessary. The loop must be inside the
// gate.
func (l *Loop) evictClients() {
	if !l.Engine.clientsOverLimit() {
		return
	}
	if l.Worker.GateClosed() { // the loop keeps the gate held exclusively between two pipelined scripts
		l.Engine.evictClients(l.Worker)
		return
	}
	l.Worker.CloseGate()
	l.Engine.evictClients(l.Worker)
	l.Worker.OpenGate()
}
