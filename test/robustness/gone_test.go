package robustness

import (
	"fmt"
	"net"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

// TestGoneWaiters: a client waits for an element and closes or resets its
// connection; right after that another client pushes one. The element stays
// where it is, also if another event loop than the waiter's serves the push.
func TestGoneWaiters(t *testing.T) {
	const together = 100 // waiters at a time
	for _, threads := range []string{"1", "4"} {
		t.Run("io-threads "+threads, func(t *testing.T) {
			s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--io-threads", threads}})
			// Each on the next loop.
			pushers := []*oracle.Client{s.Client(t), s.Client(t), s.Client(t), s.Client(t)}
			lost := 0
			for range campaign.Size(t, 10_000/together) {
				lost += pushAfterGoing(t, s, pushers, together)
			}
			if lost > 0 {
				t.Errorf("%d elements were given to connections that were closed before", lost)
			}
		})
	}
}

// pushAfterGoing has n clients wait and go, pushes an element for each that has gone, and returns how many elements are
// missing.
func pushAfterGoing(t *testing.T, s *oracle.Server, pushers []*oracle.Client, n int) (lost int) {
	waiters := make([]*oracle.Client, n)
	for i := range waiters {
		waiters[i] = s.Client(t)
		if err := waiters[i].Send("BLPOP", fmt.Sprint("queue:", i), "0"); err != nil {
			t.Fatal(err)
		}
	}
	oracle.Eventually(t, "all clients wait", func() bool {
		return pushers[0].Info(t, "blocked_clients") == fmt.Sprint(n)
	})
	for i, waiter := range waiters {
		if i%2 == 1 {
			if err := waiter.Conn.(*net.TCPConn).SetLinger(0); err != nil { // the peer sees a reset
				t.Fatal(err)
			}
		}
		waiter.Close()
		pushers[i%len(pushers)].Must(t, "RPUSH", fmt.Sprint("queue:", i), "job")
	}
	for i := range waiters {
		if length, _ := pushers[0].Must(t, "LLEN", fmt.Sprint("queue:", i)).Int(); length != 1 {
			lost++
		}
	}
	pushers[0].Must(t, "FLUSHALL")
	return lost
}
