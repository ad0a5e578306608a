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
	const timeout = time.Second
	g := grouptest.Start(t, grouptest.Options{Relayed: true, ElectionTimeout: timeout})
	g.Must(t, "SET", "small", "v")
	leader := g.AwaitLeader(t)
	isReplicating := func() bool {
		info, err := leader.Do("INFO", "raft")
		return err == nil && !strings.Contains(string(info.Text), "raft_uncommitted_bytes:0\r")
	}
	g.Throttle(10 * time.Millisecond)
	if err := leader.Client(t).Send("SET", "large", strings.Repeat("v", 30<<20)); err != nil {
		t.Fatal(err)
	}
	oracle.Eventually(t, "the write has been executed", isReplicating)
	time.Sleep(timeout) // the lease from before the write ends
	if reply, err := leader.Do("GET", "small"); err != nil || string(reply.Text) != "v" {
		t.Fatalf("GET: %s, %v", reply, err)
	}
	if !isReplicating() {
		t.Error("the read has waited for the write")
	}
}
