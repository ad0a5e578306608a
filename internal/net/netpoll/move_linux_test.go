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
	for round := 0; ; round++ {
		select {
		case <-done:
			if moved.Load() == 0 || kept.Load() == 0 {
				t.Errorf("%d moved, %d kept", moved.Load(), kept.Load())
			}
			return
		case <-time.After(time.Millisecond):
			p.SetActive(1 + round%3)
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
	for round := 0; ; round++ {
		p.SetActive(1 + round%3)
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

// TestActiveLoops checks that new connections go to the active loops, and that the others follow when they are used.
func TestActiveLoops(t *testing.T) {
	served := make(chan int, 1)
	data := func(c *Conn, in []byte) int {
		served <- c.Loop().Index
		return len(in)
	}
	move := func(_ *Loop, moves []Move) {
		for i := range moves {
			moves[i].Go()
		}
	}
	p, addr := serve(t, 4, &funcs{data: data}, Options{Move: move})
	on(t, p.loops[0], func() { p.activity.start.now = patience }) // the load must not interfere
	dialMany := func() (conns []net.Conn) {
		for range 8 {
			conns = append(conns, dial(t, "tcp", addr))
		}
		return conns
	}
	check := func(conns []net.Conn, want int) {
		t.Helper()
		seen := map[int]bool{}
		for _, c := range conns {
			send(t, c, "a")
			seen[receive(t, served)] = true
		}
		if len(seen) != want || !seen[want-1] || p.Active() != want {
			t.Errorf("%d active loops, and connections on %v; want %d", p.Active(), seen, want)
		}
	}
	old := dialMany()
	check(old, 1)
	for _, n := range []int{2, 4, 3, 1} {
		p.SetActive(n)
		check(old, n)
		check(dialMany(), n)
	}
	p.KeepAllActive(true)
	p.SetActive(2)
	check(old, 4)
	p.KeepAllActive(false)
	check(old, 1)
}

// fixedClock is a waiter whose CPU time a test sets.
type fixedClock struct {
	waiter
	used time.Duration
}

func (c *fixedClock) cpuTime() time.Duration { return c.used }

// TestRebalance checks how samples are taken.
func TestRebalance(t *testing.T) {
	const short = minSampleTime
	type period struct {
		lasts, cpuTime time.Duration // the CPU time of the first loop
		reads          uint64
		pauses         int64
	}
	for _, c := range []struct {
		name    string
		periods []period
		want    int
	}{
		{"many clients", []period{{short, short, 1000, 0}}, 2},
		{"a short burst", []period{{short / 2, short / 2, 1000, 0}, {short, 0, 0, 0}}, 1},
		{"a slow command", []period{{4 * short, 4 * short, 1, 0}, {maxSampleTime, 0, 1, 0}}, 1},
		{"only slow commands", []period{{maxSampleTime, maxSampleTime, 5, 0}}, 2},
		{"a starved loop", []period{{short, short / 2, 1000, 0}}, 1},
		{"frequent pauses", []period{{short, short, 1000, 500}}, 1},
		{"earlier pauses", []period{{short, short, 1000, 500}, {short, short, 1000, 0}}, 2},
		{"an idle second loop", []period{{short, short, 1000, 0}, {short, short, 1000, 0}}, 2},
	} {
		var now time.Duration
		var pauses int64
		first := &fixedClock{}
		p := &Poll{opts: Options{Move: func(*Loop, []Move) {}, Pauses: func() int64 { return pauses }}}
		p.loops = []*Loop{{waiter: first}, {waiter: &fixedClock{used: time.Hour}}, {waiter: &fixedClock{}}}
		p.initActivity()
		p.activity.balance.cores = func() int { return len(p.loops) }
		for _, period := range c.periods {
			now += period.lasts
			first.used += period.cpuTime
			p.loops[0].count.Reads += period.reads
			pauses += period.pauses
			p.rebalance(now)
		}
		if got := p.Active(); got != c.want {
			t.Errorf("%s: %d active loops, want %d", c.name, got, c.want)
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
