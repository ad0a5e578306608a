package engine

import (
	"errors"
	"slices"

	"vermilion/internal/config"
	"vermilion/internal/memory"
)

// No key is evicted for the buffers of clients. Instead, a client waits until it has read its replies, or until there
// is room for its large command. It is disconnected only if the process is in danger.

// pauseForOutput makes a client wait until it has read its replies, if clients have too much memory. The server goes on
// reading meanwhile, because many clients send a whole pipeline before they read. So the pause is of use only as long
// as the input is smaller than the output.
func (s *Session) pauseForOutput() {
	e := s.Loop.Engine
	if s.Buffers.Backlog <= flushBytes || !e.Conditions.Any(HasMemoryLimit) || s.halted() || s.IsReplica() ||
		s.isReplicationSource() || s.inputExceedsOutput() {
		return
	}
	s.CountMemory()
	if !e.Memory().PausesOutput() {
		return
	}
	s.Wait(forReader)
	s.Conn.WhenSent(func() { s.Loop.runInGate(s.endMemoryWait) })
}

func (s *Session) inputExceedsOutput() bool {
	return s.Conn.InputLen()+s.Conn.ReadAheadLen() > s.Conn.Unsent()
}

func (s *Session) endMemoryWait() {
	if waits[s.waiting].end == byMemory {
		s.Conn.WhenSent(nil)
		s.Resume()
	}
}

// receivers are the clients of a loop whose large commands do not fit into the memory for clients. They take turns, so
// that a command of any size is accepted.
type receivers struct {
	current *Session
	until   int64 // Unix ms; a slow sender holds up the others no longer
	waiting []*Session
}

// admitInput is called after a session has run its commands, and unparsed is the rest of its input. If that begins a
// large command, admitInput either prepares a buffer or pauses the session.
func (l *Loop) admitInput(s *Session, unparsed []byte, ranCommands bool) {
	r := &l.receivers
	if ranCommands {
		s.inputWanted = 0
		if r.current == s {
			r.current = nil
		}
	}
	want := s.Parser.Want()
	if want <= max(largeRequestBytes, s.Conn.InputCap()) {
		return
	}
	if s.inputWanted == 0 && l.Engine.Conditions.Any(HasMemoryLimit) && !s.isReplicationSource() && !s.halted() {
		s.inputWanted = want
		if len(r.waiting) != 0 || !l.mayReceive(s) {
			s.Conn.Want(0)
			s.Wait(forRoom)
			r.waiting = append(r.waiting, s)
			return
		}
	}
	s.receiveInPlace(unparsed)
}

// mayReceive reports whether there is room for the session's large command, or else gives it the turn if that is free.
func (l *Loop) mayReceive(s *Session) bool {
	r := &l.receivers
	if l.Engine.Memory().MayReceive(int64(s.inputWanted)) {
		return true
	}
	if r.current != nil && !r.current.IsClosed() && l.Worker.Now < r.until {
		return false
	}
	r.current, r.until = s, l.Worker.Now+receiveTimeoutMs
	return true
}

// admitWaiting resumes the receivers in order. A session reads more input whenever it is resumed, so none is resumed
// only to try again.
func (l *Loop) admitWaiting() {
	for r := &l.receivers; len(r.waiting) != 0; r.waiting = r.waiting[1:] {
		s := r.waiting[0]
		if !s.IsClosed() && !l.mayReceive(s) {
			return
		}
		s.Buffers.InputCap = s.inputWanted
		s.CountMemory()
		s.endMemoryWait()
		r.waiting[0] = nil
	}
}

// checkBuffers cuts the buffers back, if need be, whenever they have grown considerably or the ceiling has changed.
// Waiting for the next tick is not enough, because a single pipeline can publish, or read and replace a value, any
// number of times.
func (l *Loop) checkBuffers() {
	process := &l.Engine.Process
	ceiling := process.Ceiling.Load()
	if process.Release != nil {
		process.Release(l.Worker)
	}
	u := l.Engine.Memory()
	const checksPerAllowance = 4
	buffers := u.Bytes[memory.Clients] + u.Bytes[memory.Snapshot] + u.Bytes[memory.Replicas]
	l.buffersChecked = min(l.buffersChecked, buffers)
	if buffers-l.buffersChecked <= u.Limit.Allowance(memory.Clients)/checksPerAllowance &&
		process.Ceiling.Load() == ceiling {
		return
	}
	l.buffersChecked = buffers
	if l.pinCount+len(l.Ctx.Pinned) != 0 {
		for _, s := range l.Sessions {
			s.CountMemory()
		}
	}
	if u.Endangers(memory.Replicas) {
		for _, other := range l.Engine.Loops {
			other.Post(func() { other.runInGate(other.dropSlowReplicas) })
		}
	}
	l.limitClients()
}

func (l *Loop) dropSlowReplicas() {
	for _, s := range slices.Clone(l.Sessions) {
		if s.IsReplica() {
			s.Roles.Replica.DropIfTooSlow()
		}
	}
}

// readGraceMs is how long a client may read nothing, and still count as reading; see memory.Usage.Disconnects.
const readGraceMs = 5000

// noteProgress records whether the client has read since the last tick. It restarts the grace period unless output has
// been waiting in vain.
func (s *Session) noteProgress(now int64) {
	sent := s.traffic.output - int64(s.Buffers.Unsent)
	if sent > s.sentBytes || s.stalledSince == 0 || s.Conn.IsHeld() {
		s.stalledSince = now
	}
	if sent > s.sentBytes {
		s.sentAt = now
	}
	s.sentBytes = sent
	if s.Buffers.Unsent == 0 {
		s.stalledSince = 0
	}
}

func (s *Session) stoppedReading(now int64) bool {
	return s.stalledSince != 0 && now-max(s.stalledSince, s.Loop.Engine.lastStallEnd) > readGraceMs
}

var errTooMuchMemory = errors.New("clients have too much memory")

// limitClients disconnects the largest clients that have too much memory. The loop must be inside the gate.
func (l *Loop) limitClients() {
	e := l.Engine
	if !e.Conditions.Any(HasMemoryLimit) {
		return
	}
	u := e.Memory()
	if !u.Endangers(memory.Clients) ||
		!slices.ContainsFunc(l.Sessions, func(s *Session) bool { return s.hasTooMuch(u, l.Worker.Now) }) {
		return
	}
	if !l.Worker.GateClosed() {
		l.Worker.CloseGate()
		defer l.Worker.OpenGate()
	}
	for _, s := range e.evictableClients() {
		if s.hasTooMuch(u, l.Worker.Now) {
			s.evict(l.Worker, errTooMuchMemory)
			u = e.Memory()
		}
	}
}

func (s *Session) hasTooMuch(u memory.Usage, now int64) bool {
	if s.memory <= MaxRetainedBuffer || s.noEvict {
		return false
	}
	getsMessages := s.Class != config.ClientNormal || s.monitoring || s.Roles.Tracking != nil
	if getsMessages || s.stoppedReading(now) {
		return u.Disconnects(0)
	}
	return u.Disconnects(int64(s.Buffers.Backlog))
}
