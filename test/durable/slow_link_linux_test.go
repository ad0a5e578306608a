package durable

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"vermilion/test/grouptest"
)

// While a large write crosses a slow link, the leader keeps its lease and answers reads of other keys.
func TestLargeWriteDoesNotHoldUpReads(t *testing.T) {
	t.Parallel()
	const timeout = time.Second
	g := grouptest.Start(t, grouptest.Options{Relayed: true, ElectionTimeout: timeout})
	g.Must(t, "SET", "small", "v")
	var err error
	for range 3 { // on a busy machine, there may be an election at any time
		if err = readDuringLargeWrite(t, g, timeout); err == nil {
			return
		}
	}
	t.Error(err)
}

func readDuringLargeWrite(t *testing.T, g *grouptest.Group, timeout time.Duration) error {
	leader := g.AwaitHealthy(t)
	isReplicating := func() bool {
		info, err := leader.Do("INFO", "raft")
		return err == nil && !strings.Contains(string(info.Text), "raft_uncommitted_bytes:0\r")
	}
	g.Throttle(10 * time.Millisecond)
	defer g.Throttle(0)
	if err := leader.Client(t).Send("SET", "large", strings.Repeat("v", 30<<20)); err != nil {
		return err
	}
	for start := time.Now(); !isReplicating(); time.Sleep(timeout / 100) {
		if time.Since(start) > 30*timeout {
			return errors.New("the write has not been executed")
		}
	}
	time.Sleep(timeout) // the lease from before the write ends
	if reply, err := leader.Do("GET", "small"); err != nil || string(reply.Text) != "v" {
		return fmt.Errorf("GET: %s, %v", reply, err)
	}
	if !isReplicating() {
		return errors.New("the read has waited for the write")
	}
	return nil
}
