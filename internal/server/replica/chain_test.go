package replica_test

import (
	"fmt"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
)

// A master does not repeat SELECT after a partial resynchronization. The replica has to remember the database, even if
// it has sent a snapshot to a replica of its own in the meantime.
func TestSelectedDatabaseSurvivesServingASnapshot(t *testing.T) {
	var clients [3]*servertest.Client
	var ports [3]int
	for i := range clients {
		ports[i] = servertest.FreePort(t)
		clients[i] = servertest.StartConfigured(t, 1, func(cfg *config.Config) {
			cfg.Port, cfg.ReplDisklessSyncDelay = ports[i], 0
			cfg.ReplPingReplicaPeriod = 3600
		}).Dial()
		clients[i].Want("select 5", "OK")
	}
	follow := func(i int) {
		clients[i].Want(fmt.Sprint("replicaof 127.0.0.1 ", ports[i-1]), "OK")
		clients[i].AwaitField("master_link_status", "up")
	}
	write := func(key string, reader int) {
		clients[0].Want("set "+key+" 1", "OK")
		clients[reader].Await(key, func() bool { return clients[reader].Line("exists "+key).Int == 1 })
	}
	follow(1)
	write("before", 1)
	follow(2)
	clients[1].Want("client kill type master", "1")
	clients[0].AwaitField("sync_partial_ok", "1")
	write("after", 2)
}
