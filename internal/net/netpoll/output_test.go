package netpoll

import (
	"bytes"
	"testing"
)

// TestLongRepliesReuseTheBuffer checks that repeated long replies do not allocate, and that the loop frees their buffer
// once they have stopped.
func TestLongRepliesReuseTheBuffer(t *testing.T) {
	l, conns := newTestLoop(2)
	element := make([]byte, 1000)
	turn := func() {
		conns[0].Write([]byte("+OK\r\n"))
		out := conns[1].Begin()
		for range 2000 {
			out = append(out, element...)
		}
		conns[1].End(out)
		l.endTurn()
		if !l.trimBuffers() {
			t.Error("a buffer in use was freed")
		}
	}
	turn()
	if n := testing.AllocsPerRun(5, turn); n != 0 {
		t.Errorf("%v allocations per turn, want 0", n)
	}
	if l.trimBuffers() || cap(l.turn[0].buf) != turnBufSize {
		t.Errorf("an idle loop keeps a buffer of %d bytes", cap(l.turn[0].buf))
	}
}

// TestHugeReplyIsNotCopied checks that a reply that is too long for the turn buffer is queued as it is, in order.
func TestHugeReplyIsNotCopied(t *testing.T) {
	l, conns := newTestLoop(1)
	c, huge := conns[0], make([]byte, maxTurnBufSize+1)
	c.Write([]byte("first"))
	c.Begin()
	c.End(huge)
	pieces := c.backlog.peek(make([][]byte, 3))
	if len(pieces) != 2 || string(pieces[0]) != "first" || &pieces[1][0] != &huge[0] {
		t.Errorf("%d queued chunks, want the first reply and the original of the second", len(pieces))
	}
	if cap(l.turn[0].buf) != turnBufSize {
		t.Errorf("the turn buffer has grown to %d bytes", cap(l.turn[0].buf))
	}
}

func TestWriteSharesRepeatedMessages(t *testing.T) {
	l, conns := newTestLoop(4)
	for _, c := range conns {
		c.link.(*fakeLink).keep = true
	}
	closing := conns[3]
	closing.CloseAfterReply()
	first := bytes.Repeat([]byte("a"), minSharedWrite)
	second := append([]byte("b"), first[1:]...)
	messages := [][]byte{first, first, second}
	for _, message := range messages {
		for _, c := range conns {
			c.Write(message)
		}
	}
	if n := len(l.turn[0].buf); n != len(first)+len(second) {
		t.Errorf("%d bytes are buffered, want one copy of each message", n)
	}
	l.endTurn()
	for i, c := range conns {
		want := bytes.Join(messages, nil)
		if c == closing {
			want = nil
		}
		if !bytes.Equal(c.link.(*fakeLink).sent, want) {
			t.Errorf("connection %d sent different bytes than were written", i)
		}
	}
}
