package writehold

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

const (
	fullRounds = 300
	writePause = 100 * time.Millisecond
	maxLoss    = 3 * time.Second
	holding    = "Holding writes" // in the log
)

func rounds(t *testing.T, story world.Story) {
	t.Helper()
	t.Parallel()
	for seed := range campaign.Seeds(t, fullRounds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { world.RunSeed(t, seed, story) })
	}
}

func between(w *world.World, low, high time.Duration) time.Duration {
	return low + time.Duration(w.Rand.Int64N(int64(high-low)))
}

// A writer appends numbers to a list on one server, whatever that server's role.
type writer struct {
	stop func()

	// These may be read after stop.
	acknowledged []int
	slowest      time.Duration
}

func startWriter(t *testing.T, server *world.Node) *writer {
	ctx, cancel := context.WithCancel(context.Background())
	var (
		wr      writer
		writing sync.WaitGroup
	)
	writing.Go(func() {
		for n := 0; ctx.Err() == nil; time.Sleep(writePause) {
			wr.writeUntilError(ctx, server, &n)
		}
	})
	wr.stop = func() {
		cancel()
		writing.Wait()
	}
	t.Cleanup(wr.stop)
	return &wr
}

func (wr *writer) writeUntilError(ctx context.Context, server *world.Node, n *int) {
	c, err := server.Dial()
	if err != nil {
		return
	}
	defer context.AfterFunc(ctx, func() { c.Close() })()
	defer c.Close()
	c.Timeout = time.Hour
	for ; ; time.Sleep(writePause) {
		*n++
		began := time.Now()
		reply, err := c.Do("RPUSH", replicated.Key, strconv.Itoa(*n))
		wr.slowest = max(wr.slowest, time.Since(began))
		if err != nil {
			return
		}
		if !reply.IsError() {
			wr.acknowledged = append(wr.acknowledged, *n)
		}
	}
}

// wantLossAtMost stops the writer, and checks for how long it has made acknowledged writes that master lacks.
func (wr *writer) wantLossAtMost(t *testing.T, limit time.Duration, master *world.Node) {
	t.Helper()
	wr.stop()
	stored := map[string]bool{}
	for _, element := range master.Must("LRANGE", replicated.Key, "0", "-1").Elems {
		stored[string(element.Text)] = true
	}
	var lost time.Duration
	for _, n := range wr.acknowledged {
		if !stored[strconv.Itoa(n)] {
			lost += writePause
		}
	}
	if lost > limit || len(wr.acknowledged) == 0 {
		t.Errorf("of %d acknowledged writes, those of %v are lost", len(wr.acknowledged), lost)
	}
}

// harm stalls the master, or cuts it off, perhaps together with one of its companions. It returns the remedy.
func harm(w *world.World, master *world.Node, companions ...*world.Node) (remedy func()) {
	switch w.Rand.IntN(5) {
	case 0:
		master.Pause()
		return master.Resume
	case 1: // it wakes up in a partition
		master.Pause()
		return func() {
			w.Isolate(master)
			master.Resume()
			time.Sleep(between(w, 0, 10*time.Second))
			w.Heal()
		}
	case 2:
		w.Isolate(master)
	case 3:
		w.Isolate(master, companions[w.Rand.IntN(len(companions))])
	default: // the others still hear it
		for _, other := range w.Others(master) {
			w.Block(other, master)
		}
	}
	return w.Heal
}

// faultLength is too short for a failover, about as long as one takes, or longer than repl-timeout.
func faultLength(w *world.World, timeout time.Duration) time.Duration {
	switch w.Rand.IntN(8) {
	case 0:
		return between(w, time.Second, timeout)
	case 1:
		return between(w, time.Minute, 90*time.Second)
	case 2, 3, 4:
		return between(w, timeout, timeout+3*time.Second)
	}
	return between(w, timeout+3*time.Second, timeout+20*time.Second)
}
