package crossfeature

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/commandgen"
	"vermilion/test/differential"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// createLarge is a script that creates values that are too large to be read in one step, or to be moved by RENAME.
const createLarge = `for i = 1, 300 do
	local text = string.rep('x', 300) .. i
	redis.call('HSET', 'large:0', i, text)
	redis.call('ZADD', 'large:1', i, text)
	redis.call('SADD', 'large:2', text)
	redis.call('RPUSH', 'large:3', text)
	redis.call('XADD', 'large:4', '*', 'f', text)
end
redis.call('SETRANGE', 'large:5', 100000, 'x')
redis.call('BF.RESERVE', 'large:6', 0.01, 100000)`

// largeWrites has a command for each value of createLarge, with verbs for the key and a number.
var largeWrites = []string{
	"HSET %s 1 %d", "ZINCRBY %s %d m", "SADD %s %d", "LSET %s 7 %d", "XADD %s * f %d", "SETRANGE %s 9 %d", "BF.ADD %s %d",
}

// withLargeValues returns the commands of some steps. In between, it changes large values, and replaces them by way of
// new names, which moves the old names to other stripes.
func withLargeValues(g *commandgen.Generator, steps []commandgen.ReplayStep) (commands [][]string) {
	for i, s := range steps {
		commands = append(commands, s.InMode()...)
		if i%10 != 0 {
			continue
		}
		kind, number := g.Rand.IntN(len(largeWrites)), g.Rand.Int32()
		key, temporary := fmt.Sprint("large:", kind), fmt.Sprint("temporary:", number)
		commands = append(commands, strings.Fields(fmt.Sprintf(largeWrites[kind], key, number)))
		if i%50 == 0 {
			commands = append(commands, []string{"COPY", key, temporary}, []string{"RENAME", temporary, key})
		}
	}
	return commands
}

// verifyContinuously repeats RAFT VERIFY until stop is called, which returns the number of complete passes.
func verifyContinuously(g *grouptest.Group) (stop func() int) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	passes := 0
	running.Go(func() {
		for i := 0; ctx.Err() == nil; {
			verdicts, err := g.Nodes[i%len(g.Nodes)].Verdicts()
			if err != nil { // it is not the leader
				i++
				time.Sleep(time.Millisecond)
			} else if verdicts.AreSame() {
				passes++
			}
		}
	})
	return func() int {
		cancel()
		running.Wait()
		return passes
	}
}

// playInPieces sends a sequence in short pipelines, so that the steps of verification fall between them.
func playInPieces(n *grouptest.Node, g *commandgen.Generator) error {
	c, err := n.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = exchangeOK(c, []string{"FLUSHALL"}, []string{"FUNCTION", "FLUSH"}, []string{"EVAL", createLarge, "0"})
	for steps := g.ReplaySequence(nil); len(steps) != 0 && err == nil; {
		size := min(len(steps), 50)
		_, err = exchange(c, withLargeValues(g, steps[:size])...)
		steps = steps[size:]
	}
	return err
}

// Verification beside generated commands sees no difference, not even one that a second pass would dismiss. It still
// finds a real one.
func TestContinuousVerification(t *testing.T) {
	server := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: clockArgs(-100 * day)})
	all, err := differential.ReadAllSpecs(server)
	if err != nil {
		t.Fatal(err)
	}
	specs, payloads := commandgen.ReplaySpecs(all), readPayloads(t, server.Client(t))
	g := grouptest.Start(t, grouptest.Options{
		ElectionTimeout: grouptest.SteadyTimeout, Args: slices.Concat(serverArgs, masterArgs),
	})
	stop := verifyContinuously(g)
	defer stop()
	sequences := 1_000_000 / commandgen.ReplayLength
	if campaign.Size(t, sequences) < sequences { // even a fifth would be too much for the standard run
		sequences = 15
	}
	commands := 0
	for seed := range campaign.Seeds(t, sequences) {
		leader := g.AwaitLeader(t)
		elected, _ := leader.Status() // a failure counts as an election
		err := playInPieces(leader, commandgen.NewReplay(specs, seed, time.Now().UnixMilli(), payloads))
		if err == nil {
			commands += commandgen.ReplayLength
		} else if leader.HasLedSince(elected) {
			t.Fatal(err)
		}
	}
	t.Logf("%d random commands beside %d complete passes", commands, stop())
	large := strings.Repeat("x", 100000)
	g.Must(t, "FLUSHALL")
	g.Must(t, "SET", "planted", large+"a")
	if err := g.Verify(); err != nil {
		t.Fatal(err)
	}
	faulty := g.Others(g.AwaitHealthy(t))[0]
	faulty.Client(t).Must(t, "DEBUG", "DIVERGE", "planted", large+"b")
	if g.Verify() == nil {
		t.Fatal("the planted difference has not been found")
	}
	oracle.Eventually(t, "a node logs the key", func() bool {
		return slices.ContainsFunc(g.Nodes, func(n *grouptest.Node) bool {
			return strings.Contains(n.Process.Log.String(), `the key "planted"`)
		})
	})
}
