package ft

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// cursors is the set of open cursors of FT.AGGREGATE and FT.HYBRID.
type cursors struct {
	mu   sync.Mutex
	byID map[int64]*cursor
	// bytes is the total size of the cursors, which counts toward used_memory. It is written under mu.
	bytes atomic.Int64

	mayRetain func(held, extra int64) bool // Engine.MayRetain
}

// cursor is an aggregation whose rows are read over several commands. A cursor is busy while a command is reading from
// it, and only that command may use the aggregation. The fields that track the cursor's state and size are guarded by
// cursors.mu.
type cursor struct {
	*aggregation
	id    int64
	count int // rows per reply, from the most recent COUNT

	index        *registry.Index
	busy         bool // a command is reading from the cursor
	closePending bool // close the cursor when the reading command finishes
	maxIdle      int  // in milliseconds
	size         int  // bytes retained after the last reply
	lastUse      time.Time

	// Reports whether keys have migrated to another node since the cursor was opened; may be nil.
	keysDeparted func() bool
}

const defaultCursorCount = 1000 // rows per reply

const errCursorMemory = "ERR cursors need too much memory: together they exceed the limit set by maxmemory and " +
	"proto-max-bulk-len"

// openCursor creates a cursor, which is initially busy. The caller must hold the gate.
func (s *Search) openCursor(ix *registry.Index, a *aggregation) (*cursor, error) {
	cs := &s.cursors
	c := &cursor{aggregation: a, index: ix, count: a.steps.Cursor.Count, busy: true, lastUse: time.Now()}
	if c.count == 0 {
		c.count = defaultCursorCount
	}
	c.keysDeparted = s.peers.TrackDepartures()
	c.maxIdle = s.cfg.SearchCursorMaxIdle
	if wanted := a.steps.Cursor.MaxIdle; wanted != 0 {
		c.maxIdle = min(c.maxIdle, wanted)
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.count(ix) >= s.cfg.SearchIndexCursorLimit {
		return nil, query.Error(fmt.Sprintf("SEARCH_LIMIT_OVER INDEX_CURSOR_LIMIT of %d has been reached for an index",
			s.cfg.SearchIndexCursorLimit))
	}
	for c.id == 0 || cs.byID[c.id] != nil {
		c.id = int64(rand.Int32()) // clients parse the ID as a signed 32-bit integer
	}
	if cs.byID == nil {
		cs.byID = map[int64]*cursor{}
	}
	cs.byID[c.id] = c
	a.gen.Retain()
	return c, nil
}

// count returns the number of cursors on an index. cs.mu must be held.
func (cs *cursors) count(ix *registry.Index) (n int) {
	for _, c := range cs.byID {
		if c.index == ix {
			n++
		}
	}
	return n
}

// acquire marks a cursor as busy and returns it. It returns nil if the cursor does not exist, is already busy, or is
// not accessible to the user.
func (cs *cursors) acquire(id int64, reader *command.Ctx) *cursor {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.byID[id]
	if c == nil || c.busy || !mayUseCursor(reader, c) {
		return nil
	}
	c.busy = true
	return c
}

// reply writes the next rows of a busy cursor, followed by the cursor's ID, or by 0 after the last row. It then makes
// the cursor idle or closes it.
func (cs *cursors) reply(c *cursor, out *resp.Writer) {
	startOffset := out.Mark()
	out.Array(2)
	rows := out.Mark()
	if !c.write(out, c.count) {
		cs.close(c)
		if out.Buf[rows] == '-' { // reply with the bare error, because clients do not expect one inside the array
			out.Buf = append(out.Buf[:startOffset], out.Buf[rows:]...)
			return
		}
		out.Int(0)
		return
	}
	out.Int(c.id)
	if !cs.park(c) {
		out.Buf = out.Buf[:startOffset]
		out.Error(errCursorMemory)
	}
}

// park makes a busy cursor idle until the next FT.CURSOR READ. If there is not enough memory to keep the cursor, park
// closes it and returns false.
//
// The memory limit of one aggregation also applies to the total of all cursors, unless the other cursors use no memory.
// With maxmemory, Engine.MayRetain limits the total as well, because clients may abandon their cursors.
func (cs *cursors) park(c *cursor) bool {
	used, limit := c.budget.Memory()
	size := used + c.retained
	c.viewer = nil
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if c.closePending {
		cs.remove(c)
		return true
	}
	others := int(cs.bytes.Load()) - c.size
	fits := (others == 0 || others+size <= limit) && cs.mayRetain(cs.bytes.Load(), int64(size-c.size))
	if size > c.size && !fits {
		cs.remove(c)
		return false
	}
	cs.bytes.Store(int64(others + size))
	c.size = size
	c.busy = false
	c.lastUse = time.Now()
	return true
}

// closeOnPanic calls fn, which uses a busy cursor. If fn panics, the cursor is closed, because it would otherwise stay
// busy forever.
func (cs *cursors) closeOnPanic(c *cursor, fn func()) {
	returned := false
	defer func() {
		if !returned {
			cs.close(c)
		}
	}()
	fn()
	returned = true
}

// runCursorQuery is like runQuery for a function that uses a busy cursor.
func (s *Search) runCursorQuery(session *engine.Session, c *command.Ctx, cur *cursor, reply replyFunc) {
	reply = s.instrument(cur.gen, reply)
	s.dispatch(session, c, cur.gen, func(v *document.Viewer, out *resp.Writer) {
		s.cursors.closeOnPanic(cur, func() { reply(v, out) })
	})
}

// close closes a busy cursor.
func (cs *cursors) close(c *cursor) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.remove(c)
}

// remove removes a cursor, unless it was already removed. cs.mu must be held.
func (cs *cursors) remove(c *cursor) {
	if cs.byID[c.id] != c {
		return
	}
	delete(cs.byID, c.id)
	cs.bytes.Add(-int64(c.size))
	c.gen.Release()
}

// closeIf closes the cursors for which shouldClose returns true, and returns how many there were. A busy cursor is
// closed when its command finishes.
func (cs *cursors) closeIf(shouldClose func(c *cursor) bool) (n int) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.byID {
		if !shouldClose(c) {
			continue
		}
		n++
		if c.busy {
			c.closePending = true
		} else {
			cs.remove(c)
		}
	}
	return n
}

// closeIdle closes the cursors that have exceeded their idle time, and returns their number.
func (cs *cursors) closeIdle(now time.Time) int {
	return cs.closeIf(func(c *cursor) bool { return !c.busy && now.Sub(c.lastUse).Milliseconds() > int64(c.maxIdle) })
}

// closeLargest closes cursors, largest first, while the cursors use too much memory. That happens when the data
// has grown into the memory that was free when they were opened.
func (cs *cursors) closeLargest() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.mayRetain(cs.bytes.Load(), 0) {
		return
	}
	largestFirst := func(a, b *cursor) int { return cmp.Compare(b.size, a.size) }
	for _, c := range slices.SortedFunc(maps.Values(cs.byID), largestFirst) {
		if cs.mayRetain(cs.bytes.Load(), 0) {
			return
		}
		if c.busy {
			c.closePending = true
			return // continue on the next tick, when its memory has been released
		}
		cs.remove(c)
	}
}

// counts returns the number of idle cursors and the number of all cursors.
func (cs *cursors) counts() (idle, all int) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, cursor := range cs.byID {
		if !cursor.busy {
			idle++
		}
	}
	return idle, len(cs.byID)
}

// replyStats writes the cursor_stats of FT.INFO.
func (cs *cursors) replyStats(c *command.Ctx, ix *registry.Index, capacity int) {
	idle, all := cs.counts()
	cs.mu.Lock()
	defer cs.mu.Unlock()
	m := newMapWriter(c)
	m.int("global_idle", idle)
	m.int("global_total", all)
	m.int("index_capacity", capacity)
	m.int("index_total", cs.count(ix))
	m.end()
}

// cursor handles FT.CURSOR READ index id [COUNT n], DEL index id, and GC index id. GC ignores the id.
func (s *Search) cursor(session *engine.Session, c *command.Ctx) {
	if len(c.Args) < 4 {
		c.Error("ERR wrong number of arguments for '" + c.Row.FullName() + "' command")
		return
	}
	if s.open(c, 2) == nil {
		return
	}
	id, ok := num.ParseInt(c.Args[3])
	switch {
	case !ok:
		c.Error("Bad cursor ID")
	case c.Is(1, "read"):
		s.readCursor(session, c, id)
	case c.Is(1, "gc"):
		c.Int(int64(s.cursors.closeIdle(time.Now())))
	case s.cursors.closeIf(func(cur *cursor) bool { return cur.id == id && mayUseCursor(c, cur) }) == 0:
		c.Error("Cursor does not exist")
	default:
		c.OK()
	}
}

// readCursor runs FT.CURSOR READ.
func (s *Search) readCursor(session *engine.Session, c *command.Ctx, id int64) {
	count := 0
	if len(c.Args) > 5 {
		if !c.Is(4, "count") {
			c.Error("Unknown argument `" + string(c.Args[4]) + "`")
			return
		}
		n, ok := num.ParseInt(c.Args[5])
		if !ok || n < 0 {
			c.Error("Bad value for COUNT: `" + string(c.Args[5]) + "`")
			return
		}
		count = int(min(n, config.MaxSearchRows))
	}
	cur := s.cursors.acquire(id, c)
	if cur == nil {
		c.Error("Cursor not found, id: " + string(c.Args[3]))
		return
	}
	if cur.keysDeparted != nil && cur.keysDeparted() {
		s.cursors.close(cur)
		c.Error(errKeysDeparted)
		return
	}
	if cur.gen.Failed() {
		s.cursors.close(cur)
		c.Error(index.ErrFailed.Error())
		return
	}
	if count != 0 {
		cur.count = count
	}
	s.counters.cursorReads.Add(1)
	s.runCursorQuery(session, c, cur, func(v *document.Viewer, out *resp.Writer) {
		cur.viewer, cur.resumed = v, true
		cur.setDeadline(cur.options().Deadline)
		s.cursors.reply(cur, out)
	})
}

// mayUseCursor reports whether the user may run the command on a cursor. It checks the key prefixes that the index had
// when the cursor was opened, because the index may have been redefined since.
func mayUseCursor(c *command.Ctx, cur *cursor) bool {
	return c.MayUsePrefixes(cur.gen.Schema.Prefixes, acl.Read)
}
