package rollback

import (
	"testing"
	"time"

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
			wantReply(t, replica, replicated.ReplicaOf(master), "OK")
			return replica
		},
		"of another master": func(t *testing.T, w *world.World, master *world.Node) *world.Node {
			startServer(w, "sibling", replicated.ReplicaOf(master)).AwaitInfo("master_link_status", "up")
			replica := start(t, w, 1).Servers[1]
			wantReply(t, replica, replicated.ReplicaOf(master), "OK")
			return replica
		},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				master := startServer(w, "master")
				master.Must("SET", "k", "value")
				replica := attach(t, w, master)
				time.Sleep(time.Second) // less than repl-diskless-sync-delay
				for _, read := range []string{"GET k", "SCAN 0", "EVAL return(redis.call('get','k')) 0"} {
					wantReply(t, replica, read, "LOADING")
				}
				wantReply(t, replica, "PING", "PONG")
				replica.Must("DBSIZE")

				replica.AwaitInfo("master_link_status", "up")
				master.Kill()
				replica.Stop()
				replica.Start()
				wantReply(t, replica, "GET k", "value")
			})
		})
	}
}

func TestPromotedNewReplicaServesReads(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		n := startServer(w, "server")
		n.Must("SET", "k", "own")
		n.Must("REPLICAOF", n.IP(), "0")
		n.Must("REPLICAOF", "NO", "ONE")
		wantReply(t, n, "GET k", "own")
	})
}
