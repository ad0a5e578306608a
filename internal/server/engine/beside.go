package engine

import (
	"runtime"
	"slices"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// A search in a vector set takes a tenth of a millisecond or more, and the other clients of its loop would wait for
// that. So it may run beside the loop, while its own client is postponed:
//
//	loop     VSIM sets Ctx.Search      GET  SET  GET ...      VSIM once more: takes the hits and replies
//	              │                                           ▲
//	searcher      └──> Search.Run, without lock or gate ──────┘
//
// The command that runs once more is judged like any other, so it meets a slot that has moved, or an ACL that has
// changed. The way there and back wakes two threads: it is only taken for long searches, or where somebody would wait.

// MostReaders is how many searches of one kind run at the same time beside the event loops, which keep the other half
// of the cores. With fewer than four, a few long searches would hold up all others.
var MostReaders = max(runtime.NumCPU()/2, 4)

var vsimRow = cmdtable.Lookup([]byte("vsim"))

// quickClients are the last two clients of a loop whose commands were over at once.
type quickClients struct {
	id     int64        // of the last one
	at     atomic.Int64 // Unix ms: when it was there; other loops read it
	before int64        // when another one was
}

// quickFor is for how many milliseconds such a client is expected to send more.
const quickFor = 100

func (q *quickClients) note(id, now int64) {
	at := q.at.Load()
	if id != q.id {
		q.id, q.before = id, at
	}
	if at != now {
		q.at.Store(now)
	}
}

// OthersWait says whether another client would be likely to wait for a long command of the session: for its loop, or
// for a core, because loops do not give way as the threads of searches do.
func (s *Session) OthersWait() bool {
	since := s.Loop.Worker.Now - quickFor
	return slices.ContainsFunc(s.Loop.Engine.Loops, func(l *Loop) bool {
		if l == s.Loop && l.quick.id == s.ID {
			return l.quick.before > since
		}
		return l.quick.at.Load() > since
	})
}

// callSearch is callOnKeys for VSIM.
func (l *Loop) callSearch(s *Session, c *command.Ctx, row *cmdtable.Row) {
	switch {
	case s.search != nil:
		c.Search = s.search
		l.Clock.Began -= int64(s.search.Took) // for the statistics and the slow log
	case !c.MayBlock || l.Worker.GateClosed():
	case s.OthersWait():
		c.OffersThread = command.ForAnySearch
	default:
		c.OffersThread = command.ForLongSearch
	}
	l.callOnKeys(s, c, row)
	search, wanted := c.Search, c.WantsTime
	c.OffersThread, c.Search, c.WantsTime = command.ForNoSearch, nil, false
	if !wanted {
		return
	}
	s.search = search
	done := s.awaitWork()
	key := slices.Clone(c.Args[1]) // the loop reuses the buffer of the arguments
	l.Engine.searchers.Go(func() {
		defer crash.GuardKey(key)
		search.Run()
		done()
	})
}
