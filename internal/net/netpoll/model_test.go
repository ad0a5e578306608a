package netpoll

import (
	"bytes"
	"net"
	"testing"

	"pgregory.net/rapid"
)

// fakeLink collects what a connection sends.
type fakeLink struct {
	conn *Conn
	keep bool
	sent []byte
}

func (f *fakeLink) start() error { return nil }
func (f *fakeLink) hungUp() bool { return false }

func (f *fakeLink) readAheadLen() int { return 0 }

func (f *fakeLink) hangup() (Hangup, bool) { return Hangup{}, false }

func (f *fakeLink) updateReading()    {}
func (f *fakeLink) inFlight() int     { return 0 }
func (f *fakeLink) release()          {}
func (f *fakeLink) netConn() net.Conn { return nil }
func (*fakeLink) descriptor() int     { return -1 }
func (*fakeLink) setNoDelay(bool)     {}

func (f *fakeLink) send() {
	c := f.conn
	if out, ok := c.contiguousOutput(); ok {
		f.sent = f.take(out)
		return
	}
	c.moveToBacklog()
	for c.backlog.size > 0 {
		n := min(len(c.backlog.front()), 1000)
		f.sent = f.take(c.backlog.front()[:n])
		c.backlog.advance(n)
	}
}

// take appends p to the recorded output if keep is set, and returns the output.
func (f *fakeLink) take(p []byte) []byte {
	if !f.keep {
		return nil
	}
	return append(f.sent, p...)
}

// newTestLoop returns a loop that does not run, with n connections on fake links.
func newTestLoop(n int) (*Loop, []*Conn) {
	l := &Loop{poll: &Poll{}, handler: &funcs{}, shared: make([]byte, sharedSize), waiter: newSleeper()}
	var conns []*Conn
	for range n {
		c := &Conn{loop: l}
		c.link = &fakeLink{conn: c}
		l.register(c)
		conns = append(conns, c)
	}
	return l, conns
}

// check verifies that the queue's sizes add up and that it retains no consumed chunks.
func (q *chunks) check(t *rapid.T) {
	size, pinned := -q.off, 0
	for i, c := range q.list {
		if i < q.head && c.b != nil {
			t.Fatalf("piece %d is consumed but retained", i)
		}
		if i >= q.head && len(c.b) == 0 {
			t.Fatalf("piece %d is empty", i)
		}
		size += len(c.b)
		if c.release != nil {
			pinned += len(c.b)
			if i == q.head {
				pinned -= q.off
			}
		}
	}
	if q.size != max(size, 0) || q.pinned != pinned || (q.size == 0 && q.list != nil) {
		t.Fatalf("size %d, pinned %d, pieces hold %d and %d in %d", q.size, q.pinned, size, pinned, len(q.list))
	}
}

// TestChunksModel compares a chunks queue with a byte slice.
func TestChunksModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q chunks
		var model []byte
		pins := 0
		next := byte(0)
		piece := func(t *rapid.T) []byte {
			n := rapid.OneOf(rapid.IntRange(1, 50), rapid.IntRange(1, 3*blockSize)).Draw(t, "n")
			p := make([]byte, n)
			for i := range p {
				p[i] = next
				next = next*5 + 1
			}
			return p
		}
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				p := piece(t)
				q.add(p)
				model = append(model, p...)
			},
			"adopt": func(t *rapid.T) {
				p := piece(t)
				model = append(model, p...)
				q.adopt(p)
			},
			"pin": func(t *rapid.T) {
				p := piece(t)
				model = append(model, p...)
				pins++
				q.addPinned(p, func() {
					clear(p) // add must have copied p
					pins--
				})
			},
			"advance": func(t *rapid.T) {
				if q.size == 0 {
					t.Skip("empty")
				}
				front := q.front()
				n := rapid.IntRange(0, q.size).Draw(t, "taken")
				if !bytes.Equal(front, model[:len(front)]) {
					t.Fatal("the front differs")
				}
				q.advance(n)
				model = model[n:]
			},
			"move": func(t *rapid.T) {
				if q.off != 0 {
					t.Skip("begun")
				}
				var dst chunks
				if rapid.Bool().Draw(t, "behind") {
					p := piece(t)
					dst.add(p)
					model = append(append([]byte(nil), p...), model...)
				}
				q.moveTo(&dst)
				q.check(t)
				q = dst
			},
			"drop": func(*rapid.T) {
				q.drop()
				model = nil
			},
			"": func(t *rapid.T) {
				q.check(t)
				if q.size != len(model) || (q.size == 0 && pins != 0) {
					t.Fatalf("size %d, want %d; %d pins", q.size, len(model), pins)
				}
			},
		})
	})
}

// outputModel writes arbitrarily nested replies to several connections and tracks the expected output of each.
type outputModel struct {
	conns []*Conn
	want  [][]byte
	pins  int // pinned buffers that have not been released
}

func (m *outputModel) reply(t *rapid.T, open []bool) {
	i := rapid.IntRange(0, len(m.conns)-1).Draw(t, "conn")
	if open[i] {
		return
	}
	open[i] = true
	out := m.conns[i].Begin()
	if len(out) != 0 {
		t.Fatalf("Begin returned %d bytes, want an empty slice", len(out))
	}
	var mine []byte
	for range rapid.IntRange(0, 3).Draw(t, "parts") {
		n := rapid.OneOf(rapid.IntRange(0, 40), rapid.IntRange(0, 2*minReplyCap),
			rapid.IntRange(adoptSize, 2*adoptSize)).Draw(t, "n")
		p := bytes.Repeat([]byte{byte('a' + n%26)}, n)
		mine = append(mine, p...)
		if n != 0 && rapid.IntRange(0, 3).Draw(t, "pin") == 0 {
			m.pins++
			m.conns[i].WritePinned(len(out), p, func() { m.pins-- })
		} else {
			out = append(out, p...)
		}
		if rapid.IntRange(0, 2).Draw(t, "nest") == 0 {
			m.reply(t, open)
		}
	}
	m.conns[i].End(out)
	m.want[i] = append(m.want[i], mine...)
	open[i] = false
}

// TestOutputModel checks that each connection sends its own bytes in order, regardless of nesting and size.
func TestOutputModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const n = 4
		l, conns := newTestLoop(n)
		m := &outputModel{conns: conns, want: make([][]byte, n)}
		for _, c := range conns {
			c.link.(*fakeLink).keep = true
		}
		for range rapid.IntRange(1, 5).Draw(t, "turns") {
			for range rapid.IntRange(1, 8).Draw(t, "replies") {
				m.reply(t, make([]bool, n))
			}
			for i, c := range conns {
				if got := len(c.link.(*fakeLink).sent) + c.Unsent(); got != len(m.want[i]) {
					t.Fatalf("connection %d: %d sent or unsent, want %d", i, got, len(m.want[i]))
				}
			}
			l.endTurn()
		}
		for i, c := range conns {
			if !bytes.Equal(c.link.(*fakeLink).sent, m.want[i]) {
				t.Fatalf("connection %d sent different bytes than were written", i)
			}
			if c.backlog.list != nil || c.firstRange != 0 || c.dirty {
				t.Fatalf("connection %d retains state after the turn", i)
			}
		}
		if m.pins != 0 {
			t.Fatalf("%d pinned buffers were not released", m.pins)
		}
		if len(l.ranges) != 0 || l.turnBytes != 0 || cap(l.turn[0].buf) > maxTurnBufSize {
			t.Fatalf("the loop keeps %d ranges, %d bytes of capacity", len(l.ranges), cap(l.turn[0].buf))
		}
	})
}

func TestMisuseOfBegin(t *testing.T) {
	for name, misuse := range map[string]func(a, b *Conn){
		"twice":           func(a, _ *Conn) { a.Begin(); a.Begin() },
		"end without":     func(a, _ *Conn) { a.End(nil) },
		"wrong order":     func(a, b *Conn) { a.Begin(); b.Begin(); a.End(nil) },
		"left open":       func(a, b *Conn) { a.Write([]byte("x")); b.Begin(); a.Loop().endTurn() },
		"write when open": func(a, _ *Conn) { a.Begin(); a.Write([]byte("x")) },
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("no panic")
				}
			}()
			_, conns := newTestLoop(2)
			misuse(conns[0], conns[1])
		})
	}
}

// TestNoAllocation checks that buffering a request and a reply does not allocate.
func TestNoAllocation(t *testing.T) {
	l, conns := newTestLoop(8)
	request := []byte("GET something\r\nGE") // ends with an incomplete request
	reply := []byte("$5\r\nhello\r\n")
	l.handler = &funcs{data: func(c *Conn, in []byte) int {
		c.End(append(c.Begin(), reply...))
		return len(in) - 2
	}}
	turn := func() {
		for _, c := range conns {
			buf, numBuffered, private := c.readBuffer()
			n := copy(buf[numBuffered:], request)
			l.deliver(c, buf[:numBuffered+n], private)
		}
		l.endTurn()
	}
	turn()
	if n := testing.AllocsPerRun(200, turn); n != 0 {
		t.Errorf("%v allocations per turn", n)
	}
}

// FuzzInput feeds arbitrary fragments to a handler that consumes arbitrary lengths, resumes, calls Want and changes
// priority. Every byte must be delivered once and in order.
func FuzzInput(f *testing.F) {
	f.Add([]byte{1, 0, 0, 200, 3, 1, 255, 255, 2, 9, 9, 9})
	f.Add(bytes.Repeat([]byte{255, 1, 2}, 40))
	f.Fuzz(func(t *testing.T, script []byte) {
		next := func() int {
			if len(script) == 0 {
				return 0
			}
			b := script[0]
			script = script[1:]
			return int(b)
		}
		var fed, consumed byte // each byte of the stream is the low 8 bits of its position
		total := 0
		l, conns := newTestLoop(1)
		c := conns[0]
		l.handler = &funcs{data: func(c *Conn, in []byte) int {
			for i, b := range in {
				if b != consumed+byte(i) {
					t.Fatalf("byte %d of an offer is %d, want %d", i, b, consumed+byte(i))
				}
			}
			n := len(in) * (next() % 5) / 4
			c.Want((len(in) - n) * (next() % 4))
			c.LowPriority = next()%4 == 1
			consumed += byte(n)
			total -= n
			return n
		}}
		for len(script) > 0 && total < 1<<20 {
			if next()%4 == 0 {
				c.ResumeRead()
				l.deliverResumed()
				l.deliverDeferred(0)
			} else {
				buf, numBuffered, private := c.readBuffer()
				if numBuffered >= len(buf) {
					t.Fatalf("no space to read: %d of %d", numBuffered, len(buf))
				}
				piece := buf[numBuffered:min(len(buf), numBuffered+1+next()*next())]
				for i := range piece {
					piece[i] = fed
					fed++
				}
				total += len(piece)
				l.deliver(c, buf[:numBuffered+len(piece)], private)
			}
			if c.InputLen() != total || (total == 0 && c.InputCap() != 0) {
				t.Fatalf("%d bytes kept in %d, want %d", c.InputLen(), c.InputCap(), total)
			}
		}
	})
}
