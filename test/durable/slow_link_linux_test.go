package durable

import (
	"strings"
	"testing"
	"time"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// While a large write crosses a slow link, the leader keeps its lease and answers reads of other keys.
func TestLargeWriteDoesNotHoldUpReads(t *testing.T) {
	t.Parallel()
	const size = 30 << 20
	g := grouptest.Start(t, grouptest.Options{Relayed: true, ElectionTimeout: grouptest.SteadyTimeout})
	g.Must(t, "SET", "small", "v")
	leader := g.AwaitHealthy(t)
	c := leader.Client(t)
	isReplicating := func() bool { return c.InfoInt(t, "raft_uncommitted_bytes") >= size }
	g.Throttle(50 * time.Millisecond) // the write would take 48 seconds
	defer g.Throttle(0)
	if err := leader.Client(t).Send("SET", "large", strings.Repeat("v", size)); err != nil {
		t.Fatal(err)
	}
	oracle.Eventually(t, "the leader has executed the write", isReplicating)
	time.Sleep(grouptest.SteadyTimeout) // the lease from before the write ends
	if reply := c.Must(t, "GET", "small"); string(reply.Text) != "v" {
		t.Errorf("GET: %s", reply)
	}
	if !isReplicating() {
		t.Error("the read has waited for the write")
	}
}
