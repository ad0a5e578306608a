package upgrade

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// password protects every server and Sentinel.
const password = "a-long-password-for-the-upgrade-test"

// A client sends write commands to whichever of its servers accepts them.
type client struct {
	addresses []string
	next      int // the index of the address to try after a failure
	conn      *oracle.Client
}

// refusal matches the errors that tell a client to try again, possibly at another server.
var refusal = regexp.MustCompile(`^(READONLY|MOVED|TRYAGAIN|CLUSTERDOWN|MASTERDOWN|LOADING|UNBLOCKED) `)

// try sends a command once. If the connection fails or the server refuses, ok is false, and the next command goes to
// the next server.
func (c *client) try(argv ...string) (reply oracle.Reply, ok bool) {
	var err error
	if c.conn == nil {
		err = c.connect()
	}
	if err == nil {
		reply, err = c.conn.Do(argv...)
	}
	if err != nil || (reply.IsError() && refusal.Match(reply.Text)) {
		c.close()
		return reply, false
	}
	return reply, true
}

func (c *client) connect() error {
	conn, err := net.Dial("tcp", c.addresses[c.next])
	c.next = (c.next + 1) % len(c.addresses)
	if err != nil {
		return err
	}
	c.conn = oracle.NewClient(conn)
	_, err = c.conn.Do("AUTH", password) // after a refusal, the command fails too
	return err
}

func (c *client) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// batch is the number of consecutive keys that share a hash tag, so that a client need not reconnect for each of them.
const batch = 10

func key(n int64) string { return fmt.Sprintf("{%d}:%d", n/batch, n) }

// A writer sets key(0), key(1) and so on to their numbers, and repeats each write until it is acknowledged.
type writer struct {
	addresses    []string
	acknowledged atomic.Int64 // the number of keys
	stop         func()
}

func startWriter(t *testing.T, addresses ...string) *writer {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	w := &writer{addresses: addresses, stop: func() { cancel(); <-done }}
	t.Cleanup(w.stop)
	go func() {
		defer close(done)
		c := client{addresses: addresses}
		defer c.close()
		for ; ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
			n := w.acknowledged.Load()
			switch reply, ok := c.try("SET", key(n), fmt.Sprint(n)); {
			case ok && reply.IsError():
				t.Errorf("SET %s: %s", key(n), reply)
			case ok:
				w.acknowledged.Add(1)
			}
		}
	}()
	w.awaitProgress(t)
	return w
}

// awaitProgress waits for more writes, enough to reach every shard.
func (w *writer) awaitProgress(t *testing.T) {
	t.Helper()
	goal := w.acknowledged.Load() + 8*batch
	oracle.Eventually(t, "more writes are acknowledged", func() bool { return w.acknowledged.Load() >= goal })
}

// finish stops the writer, and checks that its servers have all acknowledged writes.
func (w *writer) finish(t *testing.T) {
	t.Helper()
	w.awaitProgress(t)
	w.stop()
	checkKeys(t, w.acknowledged.Load(), w.addresses...)
}

// checkKeys checks that the masters among some servers have the first count keys of a writer.
func checkKeys(t *testing.T, count int64, addresses ...string) {
	t.Helper()
	c := client{addresses: addresses}
	defer c.close()
	var lost []int64
	for n := range count {
		var reply oracle.Reply
		oracle.Eventually(t, "a master answers for "+key(n), func() (ok bool) {
			for i := 0; i < len(addresses) && !ok; i++ {
				reply, ok = c.try("GETEX", key(n)) // unlike GET, a replica refuses it
			}
			return ok
		})
		if string(reply.Text) != strconv.FormatInt(n, 10) {
			lost = append(lost, n)
		}
	}
	if len(lost) != 0 {
		t.Errorf("%d of %d acknowledged writes are lost, from %d to %d", len(lost), count, lost[0], lost[len(lost)-1])
	}
}
