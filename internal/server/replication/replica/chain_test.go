package replica_test

import (
	"bufio"
	"fmt"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
)

// A master does not repeat SELECT after a partial resynchronization. The replica has to remember the database, even if
// it has sent a snapshot to a replica of its own in the meantime.
func TestSelectedDatabaseSurvivesServingASnapshot(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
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
	})
}

// A Valkey replica that uses two channels takes the selected database from the line before the snapshot. A replica
// passes on its master's stream unchanged, so no SELECT follows that would correct it.
func TestRDBChannelNamesSelectedDatabase(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		port := servertest.FreePort(t)
		master := servertest.StartConfigured(t, 1, func(cfg *config.Config) {
			cfg.Port, cfg.ReplDisklessSyncDelay = port, 0
		}).Dial()
		middle := servertest.StartConfigured(t, 1, func(cfg *config.Config) { cfg.ReplDisklessSyncDelay = 0 })
		c := middle.Dial()
		c.Want(fmt.Sprint("replicaof 127.0.0.1 ", port), "OK")
		c.AwaitField("master_link_status", "up")
		master.Want("select 5", "OK")
		master.Want("set k 1", "OK")
		c.Want("select 5", "OK")
		c.Await("the key", func() bool { return c.Line("exists k").Int == 1 })

		channel := middle.Dial()
		channel.Want("replconf capa eof rdb-only 1 rdb-channel 1", "OK")
		channel.Send("SYNC")
		var offset, db int
		var id string
		in := bufio.NewReader(channel.Conn)
		if _, err := in.ReadString('$'); err != nil { // skips keepalives
			t.Fatal(err)
		}
		if _, err := fmt.Fscanf(in, "ENDOFF:%d %s %d", &offset, &id, &db); err != nil || db != 5 {
			t.Errorf("the stream is said to continue in database %d (error %v), want 5", db, err)
		}
	})
}
