package netpoll

import (
	"encoding/binary"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// lowWaterOf returns the SO_RCVLOWAT of a connection.
func lowWaterOf(t *testing.T, c *Conn) int {
	t.Helper()
	mark, err := unix.GetsockoptInt(c.link.descriptor(), unix.SOL_SOCKET, unix.SO_RCVLOWAT)
	if err != nil {
		t.Error(err)
	}
	return mark
}

// TestLowWater checks that the mark is raised while much of an argument is missing. Slow input must still be read, a
// small request after the argument answered, and a hangup within the argument detected.
func TestLowWater(t *testing.T) {
	const size = 300_000
	var (
		conn    *Conn
		highest int
		closed  = make(chan error, 1)
	)
	p, addr := serve(t, 1, &funcs{
		open:   func(c *Conn) { conn = c },
		data:   echoFrames,
		closed: func(_ *Conn, err error) { closed <- err },
		flush: func(*Loop) {
			if conn != nil && !conn.closed {
				highest = max(highest, lowWaterOf(t, conn))
			}
		},
	}, Options{})
	l, c := p.Loops()[0], dial(t, "tcp", addr)
	frame := string(binary.LittleEndian.AppendUint32(nil, size)) + strings.Repeat("x", size)
	sent := 0
	for _, to := range []int{100, 101, 5000, len(frame) - 1} {
		send(t, c, frame[sent:to])
		sent = to
		until(t, l, "what was sent is read", func() bool { return conn != nil && conn.InputLen() == sent })
	}
	send(t, c, frame[sent:])
	expect(t, c, frame)
	on(t, l, func() {
		if now := lowWaterOf(t, conn); highest < minLowWater || now != 1 {
			t.Errorf("low-water mark peaked at %d and is now %d", highest, now)
		}
	})
	send(t, c, "\x01\x00\x00\x00y")
	expect(t, c, "\x01\x00\x00\x00y")

	send(t, c, frame[:100])
	until(t, l, "the next argument has begun", func() bool { return conn.InputLen() == 100 })
	c.Close()
	receive(t, closed)
}
