package robustness

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/differential"
	"vermilion/test/oracle"
)

// alsoRun lists commands that the generator excludes because their replies cannot be compared. Under load they only
// need to be harmless.
const alsoRun = `
SPOP set
SRANDMEMBER set 2
DUMP str
DUMP bighash
INFO
INFO everything
CLIENT LIST
CLIENT INFO
CLIENT NO-EVICT on
CONFIG GET *
CONFIG SET hash-max-listpack-entries 5
CONFIG SET hash-max-listpack-entries 128
CONFIG RESETSTAT
SLOWLOG GET
SLOWLOG RESET
MEMORY STATS
DEBUG DIGEST
DEBUG OBJECT str
DEBUG SPREAD-CLIENTS 1
DEBUG SPREAD-CLIENTS 0
SWAPDB 0 1
SELECT 1
SELECT 0
HELLO 3
HELLO 2
RESET
MULTI
INCR num
HSET hash f v
EXEC
WATCH str hash
UNWATCH
SET gone v PX 1
HSET bighash x y
PEXPIRE bighash 5
PUBLISH ch m
XADD stream * f v
LOLWUT
EVAL "return redis.call('incr', KEYS[1])" 1 num
EVAL "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end" 1 str v
EVAL "redis.call('rename', KEYS[1], KEYS[2]) return redis.call('lpush', KEYS[1], 1)" 2 list list2
EVAL "for i = 1, #KEYS do redis.call('del', KEYS[i]) end" 3 str num hash
EVAL "return redis.call('set', 'str', redis.call('dbsize'))" 0
`

// rarely lists commands that are so expensive that they would crowd out the others if they ran often.
var rarely = [][]string{{"FLUSHALL"}, {"FLUSHDB", "ASYNC"}, {"FLUSHALL", "ASYNC"}, {"COMMAND"}, {"COMMAND", "DOCS"}, {"SAVE"}, {"BGSAVE"}}

// TestMixedLoad runs all commands concurrently from many clients, while connections migrate between event loops. It is
// meant for a server built with -race and -tags invariants (see VERMILION_BUILD), which logs violations and thereby
// fails the test.
func TestMixedLoad(t *testing.T) {
	// Limit the string size, because this test is about the number of commands.
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: []string{"--proto-max-bulk-len", "1mb"}})
	specs, err := differential.Generable(s)
	if err != nil {
		t.Fatal(err)
	}
	specs = slices.DeleteFunc(specs, func(spec differential.Spec) bool {
		return strings.HasPrefix(spec.Name, "flush") // these are in the list rarely
	})
	known := map[string]bool{}
	for _, e := range s.Client(t).Must(t, "COMMAND", "LIST").Elems {
		known[strings.ToUpper(string(e.Text))] = true
	}
	script, err := differential.ParseScript(alsoRun)
	if err != nil {
		t.Fatal(err)
	}
	var others [][]string
	for _, step := range append(script.Steps, differential.Prelude()...) {
		if known[step.Argv[0]] {
			others = append(others, step.Argv)
		}
	}
	t.Logf("%d generated and %d other commands", len(specs), len(others))
	const clients = 8
	seed := campaign.Seed(t)
	commands := campaign.Size(t, 500_000/clients)
	var running sync.WaitGroup
	for i := range uint64(clients) {
		running.Go(func() {
			if err := mixedClient(s, seed+i, specs, others, commands); err != nil {
				t.Errorf("client %d: %v", i, err)
			}
		})
	}
	running.Wait()
	s.Client(t).Must(t, "PING")
}

// mixedClient sends at least n random commands, in pipelines of random length.
func mixedClient(s *oracle.Server, seed uint64, specs []differential.Spec, others [][]string, n int) error {
	rng := rand.New(rand.NewPCG(seed, 3))
	gen := differential.NewGenerator(seed, time.Now())
	c, err := s.Dial()
	if err != nil {
		return err
	}
	defer func() { c.Close() }()
	for sent := 0; sent < n; {
		batch := 1 + rng.IntN(32)
		var out []byte
		var last []string
		for range batch {
			last = others[rng.IntN(len(others))]
			if rng.IntN(3) > 0 {
				last = gen.Command(specs[rng.IntN(len(specs))])
			}
			if rng.IntN(2000) == 0 {
				last = rarely[rng.IntN(len(rarely))]
			}
			out = oracle.AppendCommand(out, last...)
		}
		if err := c.Write(out); err != nil {
			return err
		}
		for range batch {
			r, err := c.Read()
			if err != nil {
				return fmt.Errorf("after %d commands, in a pipeline that ends with %q: %w", sent, last, err)
			}
			if r.Type == 0 {
				return errors.New("an empty reply")
			}
			sent++
		}
		if rng.IntN(50) == 0 { // reconnect occasionally
			c.Close()
			if c, err = s.Dial(); err != nil {
				return err
			}
		}
	}
	return nil
}
