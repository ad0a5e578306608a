package netpoll

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

// piece is a part of a connection's output, with the offset that it waits for.
type piece struct {
	end    int // position in the connection's output
	offset int64
}

// holdModel writes to the connections of a loop that holds output, and records what each must wait for.
type holdModel struct {
	loop         *Loop
	conns        []*Conn
	written      [][]byte
	pieces       [][]piece
	end, durable int64
	pinned       int // pinned parts that have not been released
}

func (m *holdModel) write(t *rapid.T) {
	i := rapid.IntRange(0, len(m.conns)-1).Draw(t, "conn")
	size := rapid.SampledFrom([]int{1, 10, minSharedWrite, 3 * blockSize}).Draw(t, "size")
	c, p := m.conns[i], bytes.Repeat([]byte{byte(len(m.pieces[i]))}, size)
	m.end += rapid.Int64Range(0, 2).Draw(t, "growth")
	offset := rapid.Int64Range(0, m.end).Draw(t, "offset")
	switch rapid.IntRange(0, 2).Draw(t, "method") {
	case 0:
		c.Write(p)
		offset = m.end
	case 1:
		c.EndAt(append(c.Begin(), p...), offset)
	default:
		buf := c.Begin()
		m.pinned++
		c.WritePinned(0, p, func() { m.pinned-- })
		c.EndAt(buf, offset)
	}
	m.written[i] = append(m.written[i], p...)
	m.pieces[i] = append(m.pieces[i], piece{len(m.written[i]), offset})
	if rapid.Bool().Draw(t, "now") {
		c.SendNow()
	}
}

func (m *holdModel) endTurn(durable int64) {
	m.durable = durable
	m.loop.HoldOutput(m.end, durable)
	m.loop.endTurn()
}

func (m *holdModel) check(t *rapid.T) {
	for i, c := range m.conns {
		sent, start := c.link.(*fakeLink).sent, 0
		if !bytes.HasPrefix(m.written[i], sent) || len(sent)+c.Unsent() != len(m.written[i]) {
			t.Fatalf("connection %d: output was lost or reordered", i)
		}
		for _, p := range m.pieces[i] {
			if start < len(sent) && p.offset > m.durable {
				t.Fatalf("connection %d: output for offset %d was sent at %d", i, p.offset, m.durable)
			}
			start = p.end
		}
	}
}

// TestHeldOutput checks that output is sent in order, never too early, and completely once the log is durable.
func TestHeldOutput(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &holdModel{written: make([][]byte, 3), pieces: make([][]piece, 3)}
		m.loop, m.conns = newTestLoop(3)
		for _, c := range m.conns {
			c.link.(*fakeLink).keep = true
		}
		m.endTurn(0)
		t.Repeat(map[string]func(*rapid.T){
			"write": m.write,
			"turn":  func(t *rapid.T) { m.endTurn(rapid.Int64Range(m.durable, m.end).Draw(t, "durable")) },
			"":      m.check,
		})
		m.endTurn(m.end)
		m.check(t)
		m.endTurn(m.end)
		for _, c := range m.conns {
			if c.Unsent() != 0 || m.pinned != 0 || !m.loop.StopHolding() {
				t.Fatalf("%d bytes and %d pinned parts are left", c.Unsent(), m.pinned)
			}
		}
	})
}

// TestHeldOutputDoesNotStarve checks that replies arrive while the log always lags behind a client that keeps writing.
func TestHeldOutputDoesNotStarve(t *testing.T) {
	const turns, lag = 100, 5
	l, conns := newTestLoop(1)
	for end := int64(lag); end < turns; end++ {
		conns[0].Write([]byte("x"))
		l.HoldOutput(end, end-lag)
		l.endTurn()
		if n := conns[0].Unsent(); n > 2*lag {
			t.Fatalf("%d replies are held, although the log lags by only %d", n, lag)
		}
	}
}

func TestClosingDropsHeldOutput(t *testing.T) {
	l, conns := newTestLoop(1)
	c, released := conns[0], false
	l.HoldOutput(1, 0)
	buf := c.Begin()
	c.WritePinned(0, []byte("x"), func() { released = true })
	c.End(buf)
	l.endTurn()
	c.Close(nil)
	l.endTurn()
	l.HoldOutput(1, 0)
	if !released || l.HasHeldOutput() {
		t.Errorf("released = %v, HasHeldOutput = %v", released, l.HasHeldOutput())
	}
}
