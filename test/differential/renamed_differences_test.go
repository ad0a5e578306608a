package differential

import (
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// Other commands are propagated as RESTORE, so the AOF and the master may use it although clients cannot.
func TestDiffReplayOfDisabledRestore(t *testing.T) {
	options := oracle.Options{TCP: true, Args: []string{
		"--rename-command", "RESTORE", "", "--appendonly", "yes", "--repl-diskless-sync-delay", "0",
	}}
	server := oracle.Start(t, oracle.Ours(t), options)
	master, replica := server.Client(t), oracle.Start(t, oracle.Ours(t), options).Client(t)
	replica.Must(t, strings.Fields("REPLICAOF "+server.HostPort())...)
	oracle.Eventually(t, "the replica is connected", func() bool { return replica.Info(t, "master_link_status") == "up" })
	for _, line := range []string{
		"RPUSH source new", "RPUSH k old", "BLESS SET k NO-EVICT", "SORT source BY weight:* STORE k", "WAIT 1 0",
	} {
		master.Must(t, strings.Fields(line)...)
	}
	wantNew := func(c *oracle.Client, where string) {
		if got := string(c.Must(t, "LINDEX", "k", "0").Text); got != "new" {
			t.Errorf("%s has %q", where, got)
		}
	}
	wantNew(replica, "the replica")
	master.Must(t, "DEBUG", "LOADAOF")
	wantNew(master, "the AOF")
	if reply, _ := master.Do("RESTORE", "k", "0", ""); !strings.Contains(reply.String(), "unknown command") {
		t.Errorf("a client's RESTORE: %s", reply)
	}
}
