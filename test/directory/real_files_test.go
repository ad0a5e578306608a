//go:build linux

package directory

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/deploytest"
	"vermilion/test/oracle"
	"vermilion/test/previous"
)

// TestRealFiles plays random sequences with processes and the system's programs. None may end worse than on Redis or on
// the previous release. Every fifth one has a replica and a Sentinel.
func TestRealFiles(t *testing.T) {
	testclock.Real(t)
	servers := []oracle.Binary{oracle.Ours(t), oracle.Newer(t, oracletest.Redis8), previous.Server(t)}
	names := slices.Sorted(maps.Keys(profiles))
	var running sync.WaitGroup
	slots := make(chan struct{}, 8) // the sequences mostly sleep
	for seed := range campaign.Seeds(t, 200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		p, sequence := profiles[names[rng.IntN(len(names))]], randomSequence(rng, 2+rng.IntN(5))
		isMonitored := seed%5 == 1
		p.hasSaveRules = p.hasSaveRules || isMonitored // otherwise the replica may rightly win with writes that no file has
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(fmt.Sprint(seed), func(t *testing.T) { compare(t, servers, p, sequence, isMonitored) })
		})
	}
	running.Wait()
}

// compare plays a sequence on each server. The first one is ours.
func compare(t *testing.T, servers []oracle.Binary, p profile, sequence []action, isMonitored bool) {
	results := make([]outcome, len(servers))
	var running sync.WaitGroup
	for i, bin := range servers {
		running.Go(func() {
			t.Run(bin.Name, func(t *testing.T) { results[i] = play(newProcess(t, bin, isMonitored), p, sequence) })
		})
	}
	running.Wait()
	t.Logf("%+v, %q: %+v", p, sequence, results)
	if ours := results[0]; ours.fault != "" {
		t.Error(ours.fault)
	}
	for i, other := range results {
		// Where two sequences leave the same files, a server that guesses is right for one of them.
		if other.starts > results[0].starts && !results[0].isAmbiguous {
			t.Errorf("%s ends better", servers[i].Name)
		}
	}
}

// A process is a machine with a real server and real files.
type process struct {
	t            *testing.T
	bin          oracle.Binary
	dir, outside string
	port         string
	server       *oracle.Server
	isMonitored  bool
	replica      *deploytest.Node
}

func newProcess(t *testing.T, bin oracle.Binary, isMonitored bool) *process {
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	p := &process{t: t, bin: bin, dir: t.TempDir(), outside: t.TempDir(), port: strconv.Itoa(port), isMonitored: isMonitored}
	t.Cleanup(func() { p.stop(kill) })
	return p
}

func (p *process) launch(options ...string) (err error) {
	options = append(options, "--port", p.port, "--bind", "127.0.0.1", "--repl-diskless-sync-delay", "0")
	if p.server, err = oracle.Launch(p.bin, p.dir, oracle.Options{Args: options}); err != nil {
		p.server = nil
	}
	return err
}

func (p *process) start(options ...string) bool {
	if err := p.launch(options...); err != nil {
		if !strings.Contains(err.Error(), "Run one of these commands") {
			p.t.Fatal(err)
		}
		return false
	}
	if p.isMonitored && p.replica == nil {
		p.replica = deploytest.StartNode(p.t, p.bin, "replicaof 127.0.0.1 "+p.port)
		sentinel := oracle.Ours(p.t)
		sentinel.Args = []string{"--sentinel"}
		// It never fails over, so that a slow start changes no result. A master that yields counts as replaced.
		deploytest.StartNode(p.t, sentinel, "sentinel monitor m 127.0.0.1 "+p.port+" 1",
			"sentinel down-after-milliseconds m 3600000").ShortenSentinelPeriods(p.t)
		oracle.AwaitPart(p.t, p.replica, "1", "PUBSUB", "NUMSUB", "__sentinel__:hello")
	}
	if p.isMonitored {
		oracle.Eventually(p.t, "the master has synchronized its replica, or yields", func() bool {
			return p.isYielding() || strings.Contains(p.info(), "state=online")
		})
		p.awaitSnapshots()
	}
	return true
}

func (p *process) info() string { return string(p.must("INFO").Text) }
func (p *process) isYielding() bool {
	return strings.Contains(p.info(), "repl_rollback_state:yielding")
}

func (p *process) must(argv ...string) oracle.Reply {
	c := p.server.Client(p.t)
	defer c.Close()
	return c.Must(p.t, argv...)
}

func (p *process) read() data {
	if p.isYielding() {
		return "of the replica"
	}
	return toData(p.must("LRANGE", "writes", "0", "-1"))
}

// pause is long enough for a running server to look at its files, and to renew its journal.
func (p *process) pause() {
	time.Sleep(2100 * time.Millisecond)
	p.awaitSnapshots()
}

func (p *process) awaitSnapshots() {
	oracle.Eventually(p.t, "no snapshot is running", func() bool {
		return p.server == nil || !strings.Contains(p.info(), "_in_progress:1")
	})
}

func (p *process) stop(how action) {
	switch {
	case p.server == nil:
	case how == terminate:
		if err := p.server.Stop(); err != nil {
			p.t.Fatal(err)
		}
	case how == noSave:
		_, _ = p.server.Client(p.t).Do("SHUTDOWN", "NOSAVE") // there is no reply
		p.server.Wait()
	default: // a test cannot cut the power
		p.server.Kill()
	}
	p.server = nil
}

var commands = map[action]string{
	copyBackup:     `cp "$1/backup" dump.rdb`,
	copyWithTimes:  `cp -p "$1/backup" dump.rdb`,
	moveBackup:     `cp -p "$1/backup" "$1/next" && mv "$1/backup" dump.rdb && mv "$1/next" "$1/backup"`,
	removeSnapshot: `rm -f dump.rdb`,
	touch:          `touch -c dump.rdb`,
	chmod:          `chmod -R o-rwx .`,
	backUp:         `cp -p dump.rdb "$1/backup"`,
	// The status 1 means that a file has changed meanwhile.
	pack:   `tar --exclude='*.new' --exclude='*.sock' --exclude='*.log' -cf "$1/archive" . || [ $? = 1 ]`,
	unpack: `tar -xf "$1/archive"`,
}

func (p *process) changeFiles(a action) { p.run(commands[a]) }

// run runs a shell command in the server's directory.
func (p *process) run(command string) {
	p.t.Helper()
	cmd := exec.Command("sh", "-c", command, "sh", p.outside)
	cmd.Dir = p.dir
	if output, err := cmd.CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v\n%s", command, err, output)
	}
}

// Each command in a refusal must give the data that it promises.
func TestRefusalPrintsACommandForEachChoice(t *testing.T) {
	testclock.Real(t)
	for name, c := range map[string]struct {
		appendOnly string
		want       data
	}{
		"dump.rdb alone":           {"no", "saved "},
		"dump.rdb and its journal": {"no", "saved later "},
		"dump.rdb alone, not AOF":  {"yes", "saved "},
		"appendonlydir":            {"yes", "saved later "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newProcess(t, oracle.Ours(t), false)
			p.run(`mkdir "it's here"`)
			p.dir += "/it's here"
			options := []string{"--appendonly", c.appendOnly}
			p.start(options...)
			p.must("RPUSH", "writes", "saved")
			p.must("SAVE")
			p.must("RPUSH", "writes", "later")
			p.stop(kill)
			p.run(`touch -m -d '+1 minute' dump.rdb && touch -a -d '+2 minutes' dump.rdb`) // as if written and then read
			err := p.launch(options...)
			choice, _, _ := strings.Cut(name, ",")
			_, line, _ := strings.Cut(fmt.Sprint(err), "To load "+choice)
			_, line, _ = strings.Cut(line, ": ")
			command, _, ok := strings.Cut(line, "\n")
			if !ok {
				t.Fatalf("the server has not offered that choice: %v", err)
			}
			p.run(command)
			if !p.start(options...) || p.read() != c.want {
				t.Errorf("after %s, the server lacks the writes %q", command, c.want)
			}
		})
	}
}
