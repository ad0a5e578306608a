package rollback

import (
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

// A replica must not say that a key is missing, or return a value of its own, before it has had the master's data.
func TestNewReplicaRefusesReads(t *testing.T) {
	for name, attach := range map[string]func(t *testing.T, w *world.World, master *world.Node) *world.Node{
		"empty": func(_ *testing.T, w *world.World, master *world.Node) *world.Node {
			return startServer(w, "replica", replicated.ReplicaOf(master))
		},
		"with its own data": func(t *testing.T, w *world.World, master *world.Node) *world.Node {
			replica := startServer(w, "replica")
			replica.Must("SET", "k", "own")
			oracle.Want(t, replica, "OK", strings.Fields(replicated.ReplicaOf(master))...)
			return replica
		},
		"of another master": func(t *testing.T, w *world.World, master *world.Node) *world.Node {
			startServer(w, "sibling", replicated.ReplicaOf(master)).AwaitInfo("master_link_status", "up")
			replica := start(t, w, 1).Servers[1]
			oracle.Want(t, replica, "OK", strings.Fields(replicated.ReplicaOf(master))...)
			return replica
		},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				master := startServer(w, "master", "repl-diskless-sync-delay 5")
				master.Must("SET", "k", "value")
				replica := attach(t, w, master)
				time.Sleep(time.Second) // less than repl-diskless-sync-delay
				for _, read := range []string{"GET k", "SCAN 0", "EVAL return(redis.call('get','k')) 0"} {
					oracle.WantError(t, replica, "LOADING", strings.Fields(read)...)
				}
				c := replica.Client()
				c.Must(t, "CLIENT", "CAPA", "redirect")
				c.Must(t, "READONLY")
				if reply, err := c.Do("GET", "k"); err != nil || !strings.HasPrefix(string(reply.Text), "LOADING") {
					t.Errorf("a client that declines redirections gets %s, %v", reply, err)
				}
				oracle.WantError(t, replica, "LOADING", "PING")
				replica.Must("DBSIZE")

				replica.AwaitInfo("master_link_status", "up")
				master.Kill()
				replica.Stop()
				replica.Start()
				oracle.Want(t, replica, "value", "GET", "k")
			})
		})
	}
}

// Files that the server has written without ever being replicated do not hold the master's data.
func TestOwnFilesAreNotTheMasters(t *testing.T) {
	for _, config := range []string{rareSaves, "journal yes", "appendonly yes", noSaving} {
		t.Run(config, func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				master, replica := startServer(w, "master"), startServer(w, "replica", config)
				master.Kill()
				replica.Must("SET", "k", "own")
				replica.Must("SAVE")
				replica.Must("SET", "later", "own")
				replica.Stop()
				startWith(replica, "--replicaof", master.IP(), "6379")
				oracle.WantError(t, replica, "LOADING", "GET", "k")
				wantInfo(t, replica, "replica_promotion_obstacle", "no-data")
				wantInfo(t, replica, "slave_priority", "0")
			})
		})
	}
}

// The append-only file of Redis does not tell whether it has been replicated.
func TestAOFOfRedisMayBeTheMasters(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		master, replica := startServer(w, "master"), startServer(w, "replica")
		master.Kill()
		replica.Kill()
		emptyDisk(replica)
		replica.WriteFile("appendonly.aof", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nvalue\r\n")
		startWith(replica, "--appendonly", "yes", "--replicaof", master.IP(), "6379")
		oracle.Want(t, replica, "value", "GET", "k")
		wantInfo(t, replica, "replica_promotion_obstacle", "none")
	})
}

func TestPromotedNewReplicaServesReads(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		n := startServer(w, "server")
		n.Must("SET", "k", "own")
		n.Must("REPLICAOF", n.IP(), "0")
		n.Must("REPLICAOF", "NO", "ONE")
		oracle.Want(t, n, "own", "GET", "k")
	})
}

func TestFirstReplicaDoesNotWait(t *testing.T) {
	play(t, func(_ *testing.T, w *world.World) {
		master := startServer(w, "master")
		master.Must("SET", "k", "value")
		replica := startServer(w, "replica", replicated.ReplicaOf(master))
		time.Sleep(time.Second)
		replica.Want("value", "GET", "k")
	})
}
