package durable

import (
	"testing"

	"vermilion/test/grouptest"
)

// Two disks move to new addresses, where a third node starts with an empty one.
func TestGroupMovesToNewAddresses(t *testing.T) {
	t.Parallel()
	options := grouptest.Options{Password: "secret"}
	old, moved := grouptest.Start(t, options), grouptest.New(t, options)
	for _, argv := range sampleData {
		old.Must(t, argv...)
	}
	for _, n := range old.Nodes {
		n.Kill(t)
	}
	moved.Nodes[0].Dir, moved.Nodes[1].Dir = old.Nodes[2].Dir, old.Nodes[0].Dir
	moved.Nodes[0].Moved, moved.Nodes[1].Moved = true, true
	startAll(t, moved)
	wantSampleData(t, moved)
}
