package netpoll

import (
	"testing"
	"time"
)

func TestGaveUp(t *testing.T) {
	for _, c := range []struct {
		client string
		hangup Hangup
		want   bool
	}{
		{"has timed out", Hangup{Idle: time.Second, Unanswered: time.Second}, true},
		{"has timed out, and sent until then", Hangup{Unanswered: time.Second, Waited: time.Second}, true},
		{"is a script during a stall", Hangup{Waited: time.Minute}, false},
		{"is a script that was idle before its last command", Hangup{Unanswered: time.Minute}, false},
	} {
		if got := c.hangup.GaveUp(); got != c.want {
			t.Errorf("GaveUp is %v for a client that %s", got, c.client)
		}
	}
}

// Backpressure keeps the input of a client that has hung up, but not of one that has given up.
func TestGivingUpOverridesIgnoreHangup(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		paused, closed := make(chan bool, 1), make(chan bool, 1)
		_, address := serve(t, 1, &funcs{
			open: func(c *Conn) { c.DropAbandoned = true },
			data: func(c *Conn, _ []byte) int {
				c.IgnoreHangup()
				c.PauseRead()
				c.Loop().Post(func() { paused <- true })
				return 0
			},
			closed: func(*Conn, error) { closed <- true },
		}, opts)
		client := dial(t, "tcp", address)
		send(t, client, "x")
		<-paused
		time.Sleep(2 * ShortestTimeout)
		client.Close()
		receive(t, closed)
	})
}
