package journal

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/faulty"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

const seeds, crashesPerSeed = 40, 25

func TestKillLosesNothing(t *testing.T) { crashRepeatedly(t, "", (*world.Node).Kill, 0) }

func TestPowerFailureLosesOnlyTwoSeconds(t *testing.T) {
	crashRepeatedly(t, "", (*world.Node).PowerOff, 2*time.Second)
}

func TestCrashesAmongSnapshotsForTheJournal(t *testing.T) {
	const options = "--auto-aof-rewrite-min-size 1"
	t.Parallel()
	t.Run("kill", func(t *testing.T) { crashRepeatedly(t, options, (*world.Node).Kill, 0) })
	t.Run("power", func(t *testing.T) { crashRepeatedly(t, options, (*world.Node).PowerOff, 2*time.Second) })
}

// crashRepeatedly crashes a server with the given options at random disk operations of writing, saving and loading.
// Afterwards it must have a prefix of the writes, with all that were acknowledged more than mayLose before the crash.
func crashRepeatedly(t *testing.T, options string, crash func(*world.Node), mayLose time.Duration) {
	t.Parallel()
	for seed := range campaign.Seeds(t, seeds) {
		world.RunSeed(t, seed, func(t *testing.T, w *world.World) {
			n, h := w.Start("server", words(options)...), &history{acked: map[int]write{}}
			for range crashesPerSeed {
				var clients sync.WaitGroup
				for range 3 {
					c, rng := n.Client(), rand.New(rand.NewPCG(w.Rand.Uint64(), 0))
					clients.Go(func() { h.write(t, c, rng) })
				}
				c, rng := n.Client(), rand.New(rand.NewPCG(w.Rand.Uint64(), 0))
				clients.Go(func() { save(c, rng) })
				if w.Rand.IntN(4) == 0 {
					time.Sleep(2500 * time.Millisecond)
				}
				crashAt(n, 1+w.Rand.Int64N(150), crash, func() {})
				deadline := time.Now().Add(-mayLose)
				clients.Wait()
				if mayLose == 0 {
					deadline = time.Now() // replies may still have been on their way
				}
				for w.Rand.IntN(3) == 0 {
					crashAt(n, 1+w.Rand.Int64N(50), crash, n.Spawn)
				}
				n.Start()
				h.check(t, n.Client(), deadline)
			}
		})
	}
}

// crashAt calls begin, and crashes a node just before its nth disk operation from then, or else after a second.
func crashAt(n *world.Node, nth int64, crash func(*world.Node), begin func()) {
	var count atomic.Int64
	reached, crashed := make(chan struct{}), make(chan struct{})
	n.OnDisk(func(faulty.Op, string) error {
		if count.Add(1) == nth {
			close(reached)
			<-crashed
		}
		return nil
	})
	defer close(crashed)
	defer n.OnDisk(nil)
	begin()
	select {
	case <-reached:
	case <-time.After(time.Second):
	}
	crash(n)
}

// save asks for snapshots at random, until the connection breaks.
func save(c *oracle.Client, rng *rand.Rand) {
	defer c.Close()
	longest := []time.Duration{30 * time.Millisecond, 300 * time.Millisecond, 5 * time.Second}[rng.IntN(3)]
	for {
		time.Sleep(time.Duration(rng.Int64N(int64(longest))))
		if _, err := c.Do([]string{"BGSAVE", "BGSAVE", "SAVE"}[rng.IntN(3)]); err != nil {
			return
		}
	}
}

// A history holds the acknowledged writes by their place in the list "log". Each write is a transaction that appends to
// that list, and increments a counter in another database. Applying one twice, in part or out of order thus shows.
type history struct {
	mu    sync.Mutex
	acked map[int]write
}

type write struct {
	value string
	at    time.Time
}

// write writes until the connection breaks.
func (h *history) write(t *testing.T, c *oracle.Client, rng *rand.Rand) {
	defer c.Close()
	for {
		value := fmt.Sprint(rng.Uint64())
		commands := [][]string{
			{"MULTI"}, {"SELECT", "0"}, {"RPUSH", "log", value}, {"SELECT", "1"}, {"INCR", "count"}, {"EXEC"},
		}
		var request []byte
		for _, command := range commands {
			request = oracle.AppendCommand(request, command...)
		}
		err := c.Write(request)
		var reply oracle.Reply
		for i := 0; i < len(commands) && err == nil; i++ {
			reply, err = c.Read()
		}
		if err != nil {
			return
		}
		if len(reply.Elems) != 4 {
			t.Errorf("a transaction got %s", reply)
			return
		}
		length, _ := strconv.Atoi(string(reply.Elems[1].Text))
		h.mu.Lock()
		h.acked[length-1] = write{value, time.Now()}
		h.mu.Unlock()
		time.Sleep(time.Duration(rng.Int64N(int64(40*time.Millisecond))) >> rng.IntN(6))
	}
}

// check compares the server with the history, and forgets the writes after the deadline that it has lost.
func (h *history) check(t *testing.T, c *oracle.Client, deadline time.Time) {
	t.Helper()
	defer c.Close()
	log := c.Must(t, "LRANGE", "log", "0", "-1").Elems
	c.Must(t, "SELECT", "1")
	if count := c.Must(t, "INCRBY", "count", "0"); string(count.Text) != strconv.Itoa(len(log)) {
		t.Fatalf("the list has %d elements, but the counter is %s", len(log), count)
	}
	for i, w := range h.acked {
		switch {
		case i < len(log) && string(log[i].Text) != w.value:
			t.Fatalf("element %d is %s, want %s", i, log[i], w.value)
		case i >= len(log) && !w.at.After(deadline):
			t.Fatalf("write %d of %v is lost; the list has %d elements", i, w.at, len(log))
		case i >= len(log):
			delete(h.acked, i)
		}
	}
}
