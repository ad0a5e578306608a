package linearizability

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// histories is the number of histories in a full campaign against Vermilion.
const histories = 1000

// checkLimit is porcupine's time limit. A check normally takes milliseconds.
const checkLimit = time.Minute

// Histories from a server with one, two or four event loops are linearizable.
func TestHistories(t *testing.T) {
	for _, loops := range []int{1, 2, 4} {
		t.Run(fmt.Sprintf("%d-loops", loops), func(t *testing.T) {
			s := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: []string{"--io-threads", fmt.Sprint(loops)}})
			if got := loopsInUse(t, s); got != loops {
				t.Fatalf("new clients are on %d event loops, want %d", got, loops)
			}
			playMany(t, s, histories)
		})
	}
}

// loopsInUse returns the number of event loops that serve a few new clients.
func loopsInUse(t *testing.T, s *oracle.Server) int {
	field := regexp.MustCompile(`io-thread=\d+`)
	seen := map[string]bool{}
	for range 8 {
		info := s.Client(t).Must(t, "CLIENT", "INFO")
		seen[string(field.Find(info.Text))] = true
	}
	return len(seen)
}

// Histories remain linearizable while connections migrate between event loops.
func TestHistoriesWithConnectionMigration(t *testing.T) {
	args := []string{"--io-threads", "4", "--io-threads-always-active", "no"}
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: args})
	c, done := s.Client(t), make(chan struct{})
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	var mover sync.WaitGroup
	mover.Go(func() {
		for spread := 1; ; spread = 1 - spread {
			select {
			case <-done:
				return
			case <-time.After(time.Duration(rng.Int64N(int64(2 * time.Millisecond)))):
			}
			if r, err := c.Do("DEBUG", "SPREAD-CLIENTS", fmt.Sprint(spread)); err != nil || r.IsError() {
				t.Errorf("DEBUG SPREAD-CLIENTS: %v, %v", r, err)
				return
			}
		}
	})
	defer mover.Wait()
	defer close(done)
	playMany(t, s, histories)
}

// The model accepts the histories of Redis.
func TestModel(t *testing.T) {
	playMany(t, oracle.Start(t, oracle.Real(t), oracle.Options{}), histories/3)
}

// playMany runs a campaign of plans.
func playMany(t *testing.T, s *oracle.Server, fullSize int) {
	tr, err := newDriver(s)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.close()
	operations := 0
	for seed := range campaign.Seeds(t, fullSize) {
		history, err := tr.play(newPlan(seed))
		result := porcupine.CheckOperationsTimeout(model, history, checkLimit)
		operations += len(history)
		if err != nil || result != porcupine.Ok {
			t.Fatalf("seed %d: %s, %v\n%s", seed, result, err, show(history))
		}
	}
	t.Logf("%d operations are linearizable", operations)
}

// show formats a history, ordered by call time.
func show(history []porcupine.Operation) string {
	slices.SortFunc(history, func(a, b porcupine.Operation) int { return int(a.Call - b.Call) })
	var b strings.Builder
	for _, op := range history {
		in := op.Input.(step)
		if in.call.blocks() && !in.end {
			continue
		}
		fmt.Fprintf(&b, "%4d-%-4d client %d  %-40s %q\n", op.Call, op.Return, in.client, in.call, op.Output)
	}
	return b.String()
}
