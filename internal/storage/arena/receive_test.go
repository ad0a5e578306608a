package arena

import (
	"bytes"
	"testing"
)

func TestReceive(t *testing.T) {
	const front, size, behind = 30, 200_000, 10
	a, err := New(minSize)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Release()
	receive := func() (value []byte, l *Pin) {
		room, l := a.Receive(front, size+behind)
		if len(room) != front+size+behind || a.Used() != 0 {
			t.Fatalf("room for %d bytes, with %d used", len(room), a.Used())
		}
		copy(room, bytes.Repeat([]byte("0123456"), len(room)))
		return room[front:][:size], l
	}
	isEmpty := func(when string) {
		t.Helper()
		if err := a.Check(); err != nil || a.Used() != 0 || a.PinCount() != 0 {
			t.Fatalf("%s: %d bytes used, %d loans, %v", when, a.Used(), a.PinCount(), err)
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
		t.Error("the block was given out twice")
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
	isEmpty("after a value that was freed before the loan ended")

	for _, wish := range [][2]int{{hugePadding + 1, size}, {front, maxSmall}, {front, minSize}} {
		if _, l := a.Receive(wish[0], wish[1]); l != nil {
			t.Errorf("there is room for %d and %d bytes", wish[0], wish[1])
		}
	}
}
