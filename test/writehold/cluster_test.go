package writehold

import (
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/test/clustertest"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

const nodeTimeout = 15 * time.Second

var slot = crc.Slot([]byte(replicated.Key))

func startCluster(t *testing.T, w *world.World) (*clustertest.Cluster, *writer) {
	c := clustertest.New(t, w)
	c.Form(3, 2)
	wr := startWriter(t, c.Owner(slot).Node)
	time.Sleep(between(w, 2*time.Second, 4*time.Second))
	return c, wr
}

func TestReplacedMasterInCluster(t *testing.T) {
	rounds(t, func(t *testing.T, w *world.World) {
		c, wr := startCluster(t, w)
		remedy := harm(w, c.Owner(slot).Node, c.Replicas[1].Node)
		time.Sleep(faultLength(w, nodeTimeout+2*time.Second))
		remedy()
		time.Sleep(5 * time.Second) // a failover may just have begun
		c.Settle()
		wr.wantLossAtMost(t, maxLoss, c.Owner(slot).Node)
		for _, n := range c.Running() {
			n.AwaitInfo("repl_write_hold", "none")
		}
	})
}

func TestSilentReplicaInClusterHoldsNothing(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		c, _ := startCluster(t, w)
		c.ReplicaOf(c.Owner(slot)).PowerOff()
		c.Masters[2].Pause()
		time.Sleep(nodeTimeout / 2)
		if n := w.CountLogged(holding); n != 0 {
			t.Errorf("writes were held %d times", n)
		}
	})
}
