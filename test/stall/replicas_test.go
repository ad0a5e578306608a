package stall

import (
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// A master with min-replicas-to-write stalls. If the replica has left in the meantime, no new client's write may be
// acknowledged. If the replica is still there, no client may get NOREPLICAS.
func TestReplicasNeeded(t *testing.T) {
	t.Parallel()
	bin := oracle.Named(t, *ofFlag)
	needy := []string{"--min-replicas-to-write", "1", "--repl-diskless-sync-delay", "0"}
	master := oracle.Start(t, bin, oracle.Options{TCP: true, Args: needy})
	c := master.Client(t)
	for i := range 6 {
		follows := []string{"--replicaof", master.HostPort()}
		replica, err := oracle.Launch(bin, t.TempDir(), oracle.Options{TCP: true, Args: follows})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(replica.Kill)
		oracle.Eventually(t, "a good replica", func() bool { return c.Info(t, "min_slaves_good_slaves") == "1" })
		goes := i%2 == 0
		var clients []*oracle.Client
		pause(t, master, func() {
			time.Sleep(1200 * time.Millisecond) // the server does not treat shorter pauses as stalls
			if goes {
				replica.Kill()
			}
			for range 20 {
				client := master.Client(t)
				if err := client.Send("SET", "key", "value"); err != nil {
					t.Fatal(err)
				}
				clients = append(clients, client)
			}
		})
		for _, client := range clients {
			r, err := client.Read()
			if refused := strings.HasPrefix(string(r.Text), "NOREPLICAS"); err != nil || refused != goes {
				t.Errorf("the replica has gone: %v; SET: %s, %v", goes, r, err)
			}
		}
		replica.Kill()
		oracle.Eventually(t, "no replica", func() bool { return c.Info(t, "connected_slaves") == "0" })
	}
}
