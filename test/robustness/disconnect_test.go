package robustness

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

// queueKind describes a type of queue by its commands. KEY stands for the name of the queue.
type queueKind struct {
	create, wait, push string
	take               string // replies with null if the queue has no job
}

var queueKinds = map[string]queueKind{
	"list": {create: "DEL KEY", wait: "BLPOP KEY 0", push: "RPUSH KEY job", take: "LPOP KEY"},
	"stream": {
		create: "XGROUP CREATE KEY g 0 MKSTREAM", wait: "XREADGROUP GROUP g c BLOCK 0 NOACK STREAMS KEY >",
		push: "XADD KEY * job 1", take: "XREADGROUP GROUP g c STREAMS KEY >",
	},
}

// onQueue returns the arguments of a command of a queueKind, for queue number i.
func onQueue(command string, i int) []string {
	return strings.Fields(strings.ReplaceAll(command, "KEY", fmt.Sprint("queue:", i)))
}

// A client blocks on a queue and then closes or resets its connection, and another client immediately pushes an
// element. The element must stay in the queue, even if a different event loop handles the push.
func TestDisconnectedWaiters(t *testing.T) {
	const together = 100 // concurrent waiters
	for _, threads := range []string{"1", "4"} {
		t.Run("io-threads "+threads, func(t *testing.T) {
			s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--io-threads", threads}})
			// Consecutive connections are assigned to different event loops.
			pushers := []*oracle.Client{s.Client(t), s.Client(t), s.Client(t), s.Client(t)}
			for name, kind := range queueKinds {
				lost := 0
				for range campaign.Size(t, 10_000/together) {
					lost += pushAfterDisconnect(t, s, pushers, kind, together)
				}
				if lost > 0 {
					t.Errorf("%d elements of a %s were given to connections that were closed before", lost, name)
				}
			}
		})
	}
}

// pushAfterDisconnect blocks and disconnects n clients, pushes an element for each, and returns the number of missing
// elements.
func pushAfterDisconnect(t *testing.T, s *oracle.Server, pushers []*oracle.Client, kind queueKind, n int) (lost int) {
	waiters := make([]*oracle.Client, n)
	for i := range waiters {
		pushers[0].Must(t, onQueue(kind.create, i)...)
		waiters[i] = s.Client(t)
		if err := waiters[i].Send(onQueue(kind.wait, i)...); err != nil {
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
		pushers[i%len(pushers)].Must(t, onQueue(kind.push, i)...)
	}
	for i := range waiters {
		if pushers[0].Must(t, onQueue(kind.take, i)...).Null {
			lost++
		}
	}
	pushers[0].Must(t, "FLUSHALL")
	return lost
}
