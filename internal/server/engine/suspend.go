package engine

import (
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// This file is the engine's side of suspending and resuming commands; suspend.go in package command documents the
// protocol. Commands that wait for keys are in blocked.go, and those that wait for a copy in background_copy.go.
//
// A task is the slow part of a command and needs no locks. It takes 0.1 ms or more, during which the event loop could
// not serve its other clients. The task may therefore be offloaded to a background thread while its session is
// postponed:
//
//	event loop   command suspends      GET  SET  GET ...      command runs again and replies
//	                  │                                       ▲
//	thread pool       └──> Task.Run, without any locks ───────┘
//
// When the command runs again, it goes through the same checks as a new command, in case its slot has moved or the ACL
// has changed.

// MaxBackgroundReaders is the size of each thread pool for slow reads. It leaves half of the cores to the event loops,
// but is at least 4, so that a few slow reads cannot hold up all the others.
var MaxBackgroundReaders = max(runtime.NumCPU()/2, 4)

// recentClients records when the two most recent clients of an event loop were active. It ignores clients whose last
// command was a slow read. See WouldDelayOthers.
type recentClients struct {
	id     int64        // the ID of the most recent client
	at     atomic.Int64 // when that client was last active, in Unix ms; read by other loops
	prevAt int64        // when the client before that one was last active, in Unix ms
}

// recentClientMs is how long a client counts as active after its last command.
const recentClientMs = 100

func (q *recentClients) record(id, now int64) {
	at := q.at.Load()
	if id != q.id {
		q.id, q.prevAt = id, at
	}
	if at != now {
		q.at.Store(now)
	}
}

// WouldDelayOthers reports whether running a slow command of this session on the event loop would probably delay
// another client. It assumes so if another client was recently active on any loop. A client of this loop would wait for
// the command. A client of another loop could wait for a CPU core, because on an event loop the command runs at a
// higher priority than on a background thread.
func (s *Session) WouldDelayOthers() bool {
	since := s.Loop.Worker.Now - recentClientMs
	return slices.ContainsFunc(s.Loop.Engine.Loops, func(l *Loop) bool {
		if l == s.Loop && l.recent.id == s.ID {
			return l.recent.prevAt > since
		}
		return l.recent.at.Load() > since
	})
}

// callSuspendable is like callOnKeys, for a command that may suspend itself in order to run again. It reports whether
// the command is done; if not, the session has been postponed or closed, or a script needs the gate.
func (l *Loop) callSuspendable(s *Session, c *command.Ctx, row *cmdtable.Row) (done bool) {
	switch t := s.offloaded; {
	case t != nil:
		c.Resumed, c.Tracked = t.task, s.Roles.Tracking != nil
		l.Clock.Began -= int64(t.took) // include the task's duration in the statistics and the slow log
	case l.Worker.GateClosed():
	case s.ownCopy() != nil:
		c.MaySuspend |= command.ForRerun &^ command.ForCopy
	default:
		c.MaySuspend |= command.ForRerun
	}
	c.SoleLoop = l.Engine.Poll != nil && !l.Engine.Poll.Sharing()
	called := l.callOnKeys(s, c, row, false)
	c.MaySuspend &^= command.ForRerun
	c.Resumed = nil
	if c.Suspension.For&command.ForRerun == 0 {
		return called
	}
	request := c.Suspension
	c.Suspension = command.Suspension{}
	switch {
	case request.For == command.ForCopy:
		l.startBackgroundCopy(s, c)
		return false
	case request.For == command.ForGate && runsScript(row):
		l.scriptNeedsGate = true
		return false
	case request.For == command.ForGate:
		l.callExclusive(s, c, row)
	case c.MayBlock() && s.shouldOffload(request.Offload):
		l.offloadTask(s, c, request.Task)
		return false
	default:
		l.runTaskInline(s, c, row, request.Task)
	}
	return true
}

// shouldOffload reports whether a task of the session should run on a background thread under the given policy.
func (s *Session) shouldOffload(policy command.Offload) bool {
	return policy == command.OffloadAlways || (policy == command.OffloadIfBusy && s.WouldDelayOthers())
}

// offloadedTask is a task that runs, or has run, on a background thread.
type offloadedTask struct {
	task command.Task
	took time.Duration // set before the session is resumed
}

// offloadTask runs a task on a background thread and postpones the session until the task has finished.
func (l *Loop) offloadTask(s *Session, c *command.Ctx, task command.Task) {
	t := &offloadedTask{task: task}
	s.offloaded = t
	done := s.await(forWork)
	key := slices.Clone(c.Keys[0].Name) // copied, because the loop reuses the buffer of the arguments
	l.Engine.taskPool.Go(func() {
		defer crash.GuardKey(key)
		began := time.Now()
		task.Run()
		t.took = time.Since(began)
		done()
	})
}

// runTaskInline runs a task on the event loop and then resumes its command. The task runs outside the gate, so that it
// does not delay other event loops.
func (l *Loop) runTaskInline(s *Session, c *command.Ctx, row *cmdtable.Row, task command.Task) {
	w := l.Worker
	w.Leave()
	task.Run()
	w.Enter()
	for i := range c.Keys {
		c.Keys[i] = w.Space().Key(c.Keys[i].Name) // a RENAME may have assigned the key name to another stripe meanwhile
	}
	w.Lock(c.DB, c.Keys)
	text := s.recheck(c, row)
	switch {
	case s.IsClosed():
	case text != "":
		s.reject(c, row, text)
	default:
		c.Resumed, c.Tracked = task, s.Roles.Tracking != nil
		l.runAndPropagate(s, c, row)
		c.Resumed = nil
	}
	w.Unlock()
}
