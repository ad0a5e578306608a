package engine

import (
	"cmp"
	"slices"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
)

// minLimit is the least that maxmemory-clients and maxmemory-scripts can mean: with less no client could send a
// command, and no script would be kept for a second call.
const minLimit = 128 << 10

// MemoryLimit is what maxmemory-clients or maxmemory-scripts means, in bytes; 0 is no limit.
func MemoryLimit(cfg *config.Config, limit int64) int64 {
	if limit < 0 { // percent of maxmemory
		limit = int64(float64(cfg.Maxmemory) * float64(-limit) / 100)
	}
	if limit == 0 {
		return 0
	}
	return max(limit, minLimit)
}

// CountMemory brings the session's share of the memory of all clients up to date. On its loop inside the gate, or with
// the gate closed.
func (s *Session) CountMemory() {
	_, retained := s.pinnedBytes()
	if m := s.totalMemory() + retained; !s.closed && (m != s.memory || retained != s.retained) {
		s.setMemory(m, retained)
	}
}

// setMemory makes memory the session's share of that of all clients on its loop. kept bytes of it are in the keyspace.
func (s *Session) setMemory(memory, retained int64) {
	l, more := s.Loop, memory-s.memory
	l.clientMemory.Add(more)
	if s.noEvict {
		l.noEvictMemory.Add(more)
	}
	l.retainedMemory.Add(retained - s.retained)
	s.memory, s.retained = memory, retained
}

// totalMemory is what the session takes: itself, its buffers, and what it has asked the server to remember. Replies
// that wait for the end of the loop's turn are not part of it: they lie in a buffer that all clients share. Nor is what
// it is sent from the keyspace; see lent.
func (s *Session) totalMemory() int64 {
	return sessionMemory + int64(s.Buffers.InputCap) + int64(s.Buffers.Backlog) + s.multiMemory() + s.roleMemory() +
		int64(s.Fieldsets.Memory) + int64(len(s.pinned))*pinOverhead
}

// SetNoEvict is CLIENT NO-EVICT.
func (s *Session) SetNoEvict(on bool) {
	if s.noEvict == on || s.closed {
		return
	}
	s.noEvict = on
	if on {
		s.Loop.noEvictMemory.Add(s.memory)
	} else {
		s.Loop.noEvictMemory.Add(-s.memory)
	}
}

// clientsOverLimit says whether the clients that may be evicted take as much as maxmemory-clients or more.
func (e *Engine) clientsOverLimit() bool {
	if e.clientLimit == 0 {
		return false
	}
	all, exempt := e.ClientMemory()
	return all-exempt >= e.clientLimit
}

// ClientMemory is what all sessions and their buffers take, and the part of it that CLIENT NO-EVICT spares. Any
// goroutine may ask.
func (e *Engine) ClientMemory() (all, exempt int64) {
	for _, l := range e.Loops {
		all += l.clientMemory.Load()
		exempt += l.noEvictMemory.Load()
	}
	return all, exempt
}

// evictClients drops the clients that take the most memory until the rest is under maxmemory-clients; w must have
// closed the gate.
func (e *Engine) evictClients(w *keyspace.Worker) {
	if !e.clientsOverLimit() {
		return
	}
	list := e.Clients()
	slices.SortStableFunc(list, func(a, b *Session) int { return cmp.Compare(b.memory, a.memory) })
	for _, s := range list {
		if s.noEvict || s.Class == config.ClientReplica || s.Roles.Master != nil {
			continue
		}
		e.Log.Noticef("Evicting client: %s", s.InfoForLog())
		e.Counters.EvictedClients.Add(1)
		s.KillAsync(w, errEvicted)
		if !e.clientsOverLimit() {
			return
		}
	}
	e.Log.Warningf("Over client maxmemory after evicting all evictable clients")
}

// evictClients is Engine.evictClients for a loop inside the gate.
func (l *Loop) evictClients() {
	if !l.Engine.clientsOverLimit() {
		return
	}
	if l.Worker.GateClosed() { // between two scripts
		l.Engine.evictClients(l.Worker)
		return
	}
	l.Worker.CloseGate()
	l.Engine.evictClients(l.Worker)
	l.Worker.OpenGate()
}
