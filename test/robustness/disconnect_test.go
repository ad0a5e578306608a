package robustness

import (
	"fmt"
	"net"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

// A client blocks on a list and then closes or resets its connection, and another client immediately pushes an element.
// The element must stay in the list, even if a different event loop handles the push.
func TestDisconnectedWaiters(t *testing.T) {
	const together = 100 // concurrent waiters
	for _, threads := range []string{"1", "4"} {
		t.Run("io-threads "+threads, func(t *testing.T) {
			s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--io-threads", threads}})
			// Consecutive connections are assigned to different event loops.
			pushers := []*oracle.Client{s.Client(t), s.Client(t), s.Client(t), s.Client(t)}
			lost := 0
			for range campaign.Size(t, 10_000/together) {
				lost += pushAfterDisconnect(t, s, pushers, together)
			}
			if lost > 0 {
				t.Errorf("%d elements were given to connections that were closed before", lost)
			}
		})
	}
}

// pushAfterDisconnect blocks and disconnects n clients, pushes an element for each, and returns the number of missing
// elements.
func pushAfterDisconnect(t *testing.T, s *oracle.Server, pushers []*oracle.Client, n int) (lost int) {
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
