package arena

import (
	"bytes"
	"testing"
)

func TestReceive(t *testing.T) {
	const front, size, trailing = 30, 200_000, 10
	a, err := New(minSize)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Release()
	receive := func() (value []byte, l *Pin) {
		buf, l := a.Receive(front, size+trailing)
		if len(buf) != front+size+trailing || a.Used() != 0 {
			t.Fatalf("buffer of %d bytes, with %d used", len(buf), a.Used())
		}
		copy(buf, bytes.Repeat([]byte("0123456"), len(buf)))
		return buf[front:][:size], l
	}
	isEmpty := func(when string) {
		t.Helper()
		if err := a.Check(); err != nil || a.Used() != 0 || a.PinCount() != 0 {
			t.Fatalf("%s: %d bytes used, %d pins, %v", when, a.Used(), a.PinCount(), err)
		}
	}

	_, l := receive()
	l.Unpin()
	isEmpty("after a value that was never stored")

	value, l := receive()
	part, taken, again := a.Store(value[1:]), a.Store(value), a.Store(value)
	if &a.View(taken, 1)[0] != &value[0] || !a.IsReceiving(taken) {
		t.Error("the value was copied")
	}
	if part == taken || again == taken || !bytes.Equal(a.View(again, size), value) {
		t.Error("the block was allocated twice")
	}
	a.Free(part)
	a.Free(again)
	l.Unpin()
	if a.IsReceiving(taken) || a.Used() != int64(a.Size(taken)) {
		t.Errorf("%d bytes are used by a block of %d", a.Used(), a.Size(taken))
	}
	a.Free(taken)
	isEmpty("after a value that was stored")

	value, l = receive()
	a.Free(a.Store(value))
	l.Unpin()
	isEmpty("after a value that was freed before Unpin")

	for _, request := range [][2]int{{hugePadding + 1, size}, {front, maxSmall}, {front, minSize}} {
		if _, l := a.Receive(request[0], request[1]); l != nil {
			t.Errorf("Receive(%d, %d) succeeded", request[0], request[1])
		}
	}
}
