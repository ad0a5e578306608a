package durable

import (
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// A follower stores a value that exceeds its own stripe-max-size, also from a snapshot.
func TestFollowerWithSmallerStripes(t *testing.T) {
	t.Parallel()
	oracle.SkipUnderRaceDetector(t, "large values are not stored in the stripes")
	g := grouptest.New(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout})
	small := g.Nodes[0]
	small.Args = []string{"--stripe-max-size", "16mb"}
	startAll(t, g)
	g.Transfer(t, g.Nodes[1])
	g.Must(t, "SETRANGE", "k", "17000000", "x")
	awaitOnAll(t, g, "17000001", "READONLY", "STRLEN k")
	snapshotAll(t, g)
	restart(t, small, small.Args...)
	awaitOnAll(t, g, "17000001", "READONLY", "STRLEN k")
	g.Transfer(t, small)
	if reply := replyOf(small, "SETRANGE other 17000000 x"); !strings.Contains(reply, "OOM") {
		t.Errorf("as the leader, the node does not apply its limit: %s", reply)
	}
}

// A node cannot hold more than the larger of its stripe-max-size and 32 GiB, so the others accept no more than that.
func TestGroupUsesTheSmallestStripeCapacity(t *testing.T) {
	t.Parallel()
	oracle.SkipUnderRaceDetector(t, "the stripes are smaller")
	g := grouptest.New(t, grouptest.Options{Args: []string{"--stripe-max-size", "64gb"}})
	g.Nodes[0].Args = []string{"--stripe-max-size", "32gb"}
	startAll(t, g)
	awaitOnAll(t, g, "raft_stripe_max_size:34359738368", "INFO raft")
	restart(t, g.Nodes[0], "--stripe-max-size", "64gb")
	awaitOnAll(t, g, "raft_stripe_max_size:68719476736", "INFO raft")
}
