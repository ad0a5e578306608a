package netpoll

import (
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

// TestMoving repeatedly migrates busy connections, and checks that no byte is lost, duplicated or reordered.
func TestMoving(t *testing.T) {
	var moved, kept atomic.Int64
	seed := campaign.Seed(t)
	var mu sync.Mutex // guards moveRng, which all loops use
	moveRng := rand.New(rand.NewPCG(seed, 0))
	move := func(_ *Loop, moves []Move) {
		for i := range moves {
			mu.Lock()
			keep := moveRng.IntN(8) == 0
			mu.Unlock()
			if keep {
				kept.Add(1)
				continue
			}
			moved.Add(1)
			moves[i].Go()
		}
	}
	p, addr := serve(t, 3, &funcs{data: echoFrames}, Options{Move: move})
	var clients sync.WaitGroup
	for client := range uint64(8) {
		c := dial(t, "tcp", addr)
		rng := rand.New(rand.NewPCG(seed, 1+client))
		clients.Go(func() {
			for n := range 400 {
				frame := make([]byte, 4+rng.IntN(1<<(n%20)))
				for i := range frame[4:] {
					frame[4+i] = byte(n + i)
				}
				size := len(frame) - 4
				frame[0], frame[1], frame[2] = byte(size), byte(size>>8), byte(size>>16)
				cut := rng.IntN(len(frame) + 1)
				go func() {
					_, _ = c.Write(frame[:cut]) // the reader detects any failure
					_, _ = c.Write(frame[cut:])
				}()
				got := make([]byte, len(frame))
				if _, err := io.ReadFull(c, got); err != nil || string(got) != string(frame) {
					t.Errorf("frame %d of %d bytes came back wrong: %v", n, len(frame), err)
					return
				}
			}
		})
	}
	done := make(chan struct{})
	go func() { clients.Wait(); close(done) }()
	for shared := true; ; shared = !shared {
		select {
		case <-done:
			if moved.Load() == 0 || kept.Load() == 0 {
				t.Errorf("%d moved, %d kept", moved.Load(), kept.Load())
			}
			return
		case <-time.After(time.Millisecond):
			p.Share(shared)
		}
	}
}

// TestMoveToEndedLoop checks that a connection that migrates to an ended loop is closed without being read, because a
// read would wait for the caller of Go.
func TestMoveToEndedLoop(t *testing.T) {
	var moving [3]atomic.Bool // per loop, because the other loops keep reading their own connections
	var one sync.Mutex        // two loops may move connections to the same third one
	refused := make(chan struct{}, 100)
	ended := func(l *Loop, on bool) {
		l.inbox.mu.Lock()
		defer l.inbox.mu.Unlock()
		l.inbox.closed = on
	}
	move := func(l *Loop, moves []Move) {
		one.Lock()
		defer one.Unlock()
		moving[l.Index].Store(true)
		defer moving[l.Index].Store(false)
		for i := range moves {
			ended(moves[i].To, true)
			if moves[i].Go() {
				t.Error("Move.Go succeeded although the target loop has ended")
			}
			ended(moves[i].To, false)
			refused <- struct{}{}
		}
	}
	data := func(c *Conn, in []byte) int {
		if moving[c.Loop().Index].Load() {
			t.Error("the connection was read during its migration")
		}
		return len(in)
	}
	p, addr := serve(t, len(moving), &funcs{data: data}, Options{Move: move})
	clients := make([]net.Conn, 8)
	for i := range clients {
		clients[i] = dial(t, "tcp", addr)
	}
	for shared := true; ; shared = !shared {
		p.Share(shared)
		for _, c := range clients {
			_, _ = c.Write([]byte("a")) // the connection may already be closed
		}
		select {
		case <-refused:
			return
		case <-time.After(time.Millisecond):
		}
	}
}

// TestActiveLoops checks that new connections go to the first loop, or to all loops while they share.
func TestActiveLoops(t *testing.T) {
	opened := make(chan *Conn, 1)
	p, addr := serve(t, 3, &funcs{open: func(c *Conn) { opened <- c }}, Options{Move: func(*Loop, []Move) {}})
	for _, shared := range []bool{false, true, false} {
		on(t, p.loops[0], func() { p.Share(shared) })
		seen := map[int]bool{}
		for range 6 {
			dial(t, "tcp", addr)
			seen[receive(t, opened).Loop().Index] = true
		}
		if want := len(p.activeLoops()); len(seen) != want || p.Sharing() != shared {
			t.Errorf("shared %v: connections on %d loops, want %d", shared, len(seen), want)
		}
	}
}

// TestCheckStalled checks that a stalled first loop does not block new clients.
func TestCheckStalled(t *testing.T) {
	p, addr := serve(t, 2, &funcs{}, Options{Move: func(*Loop, []Move) {}})
	release := make(chan struct{})
	p.loops[0].Post(func() { <-release })
	defer close(release)
	for !p.Sharing() {
		time.Sleep(time.Millisecond)
		p.CheckStalled()
	}
	for range 3 {
		c := dial(t, "tcp", addr)
		send(t, c, "hello")
		expect(t, c, "hello")
	}
}
