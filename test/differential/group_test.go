package differential

import (
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// skipInGroup skips a test that does not apply if our server is the leader of a group.
func skipInGroup(t *testing.T, reason string) {
	t.Helper()
	if grouptest.Requested() {
		t.Skip("skipped for a Raft group: " + reason)
	}
}

// The following tests are a sample of what the whole suite does with VERMILION_GROUP=1.

func TestGeneratedInGroup(t *testing.T) {
	t.Parallel()
	playGeneratedOn(t, newGroupHarness(t, 2, oracle.Ours(t), defaultReference(t)), oracletest.Redis8, *onlyFlag, 200)
}

// TestScriptsInGroup runs scripts in which a command causes output on other connections, which a leader has to hold.
func TestScriptsInGroup(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"lists/blocking", "pubsub/resp3", "tracking/resp3"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			script, err := ReadScript("testdata/" + name + ".txt")
			if err != nil {
				t.Fatal(err)
			}
			playScript(t, newGroupHarness(t, 3, oracle.Ours(t), oracle.Newer(t, script.Real)), script.Steps)
		})
	}
}
