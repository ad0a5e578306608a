//go:build unix

package interop

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// TestFrameworkGuide runs the code of docs/guides/frameworks.md through redis-relay, while nodes fail. The programs in
// testdata/guide do an operation for each name that they read, and print the name once that has succeeded. They repeat
// nothing, and exit on any error. Workers print the jobs that they run, and the subscriber prints its messages.
func TestFrameworkGuide(t *testing.T) {
	s := &site{dir: installModules(t, "testdata/guide")}
	extractGuide(t, s.dir)
	s.Group = grouptest.Start(t, grouptest.Options{Password: groupPassword})
	s.url = startRelay(t, s.Group)
	s.startApplications(t)

	faults := []func(*testing.T, *grouptest.Node){s.kill, s.freeze, s.restart, s.transferFrom}
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	for i := range max(campaign.Size(t, 32), len(faults)) {
		victim := s.AwaitHealthy(t)
		if i/len(faults)%3 == 2 {
			victim = s.Others(victim)[rng.IntN(2)]
		}
		s.underLoad(t, func() { faults[i%len(faults)](t, victim) })
	}
	s.underLoad(t, func() {}) // any job that runs twice has had its chance

	for _, a := range s.applications {
		got := slices.Sorted(slices.Values(a.ledger.lines()))
		got = slices.DeleteFunc(got, func(line string) bool { return !strings.HasPrefix(line, "name-") })
		if !slices.Equal(got, s.names) {
			t.Errorf("%s has printed %d lines for %d names: %s", a.ledger.name, len(got), len(s.names), got)
		}
	}
}

// fileBlock matches a code block whose first line is a comment with the name of a file.
var fileBlock = regexp.MustCompile("(?s)```\\w+\n((?:#|//) (\\w+\\.\\w+)\n.*?)```")

// extractGuide writes the guide's code blocks to their files in dir.
func extractGuide(t *testing.T, dir string) {
	page, err := os.ReadFile("../../docs/guides/frameworks.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range fileBlock.FindAllSubmatch(page, -1) {
		if err := os.WriteFile(filepath.Join(dir, string(block[2])), block[1], 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// A site is a group with a relay and the applications that use it.
type site struct {
	*grouptest.Group
	dir, url     string
	programs     []*report
	applications []workload
	names        []string // all that have been sent to each application, in ascending order
}

// A workload takes names as input, and prints them to its ledger when their work is done.
type workload struct {
	input  io.Writer
	ledger *report
}

// startRelay starts redis-relay for a group with the password groupPassword, and returns its URL.
func startRelay(t *testing.T, g *grouptest.Group) (url string) {
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprint("127.0.0.1:", port)
	startProgram(t, "the relay",
		oracle.ToolCommand(t, "redis-relay", "--listen", address, "--password", groupPassword, g.Nodes[0].Addr))
	oracle.Eventually(t, "the relay to accept clients", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return "redis://:" + groupPassword + "@" + address
}

// framework returns the path of a program that test/install-frameworks installs.
func framework(t *testing.T, name string) string {
	return oracletest.Need(t, "frameworks", "bin/"+name)
}

func (s *site) startApplications(t *testing.T) {
	program := func(name string) string { return framework(t, name) }
	node, py, asynq := oracletest.Program(t, "node"), program("python3"), filepath.Join(s.dir, "run_asynq")
	run(t, exec.Command("go", "build", "-o", asynq, asynq+".go"))
	for _, a := range []struct {
		name             string
		producer, worker []string
	}{
		{"BullMQ", []string{node, "run_bullmq.js", "produce"}, []string{node, "run_bullmq.js", "work"}},
		{"asynq", []string{asynq, "produce"}, []string{asynq, "work"}},
		{"RQ", []string{py, "run_rq.py"}, []string{program("rq"), "worker", "--quiet", "--url", s.url}},
		{"Celery", []string{py, "run_celery.py"}, []string{program("celery"), "--quiet", "--app", "run_celery", "worker"}},
		{"Sidekiq", []string{program("ruby"), "run_sidekiq.rb"}, []string{program("sidekiq"), "-r", "./run_sidekiq.rb"}},
		{"the channel", []string{py, "run_channel.py", "publish"}, []string{py, "run_channel.py", "subscribe"}},
		{"Django", []string{py, "run_django.py"}, nil},
		{"Express", []string{node, "run_express.js"}, nil},
	} {
		started := s.start(t, a.name, a.producer...)
		if a.worker != nil {
			started.ledger = s.start(t, "the worker of "+a.name, a.worker...).ledger
		}
		s.applications = append(s.applications, started)
	}
	s.await(t, "the subscription", func() bool { return s.Must(t, "PUBSUB", "CHANNELS", "news").Flat() == "news" })
}

// start runs a program until the end of the test. It must not exit.
func (s *site) start(t *testing.T, name string, argv ...string) workload {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = s.dir
	cmd.Env = append(cmd.Environ(), "REDIS_URL="+s.url, "SESSION_SECRET=secret")
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output := startProgram(t, name, cmd)
	s.programs = append(s.programs, output)
	return workload{input, output}
}

// await is like oracle.Eventually, but fails as soon as a program has exited.
func (s *site) await(t *testing.T, description string, cond func() bool) {
	t.Helper()
	oracle.Eventually(t, description, func() bool {
		for _, p := range s.programs {
			if p.exited.Load() {
				t.Fatalf("%s has exited", p.name)
			}
		}
		return cond()
	})
}

// underLoad causes a fault while all applications are at work, and waits until they are done.
func (s *site) underLoad(t *testing.T, fault func()) {
	t.Helper()
	s.submit(t, 1)
	s.awaitLedgers(t)
	s.submit(t, 10)
	fault()
	s.awaitLedgers(t)
}

func (s *site) submit(t *testing.T, count int) {
	t.Helper()
	for range count {
		s.names = append(s.names, fmt.Sprintf("name-%05d", len(s.names)))
	}
	for _, a := range s.applications {
		if _, err := fmt.Fprintln(a.input, strings.Join(s.names[len(s.names)-count:], "\n")); err != nil {
			t.Fatal(err)
		}
	}
}

func (s *site) awaitLedgers(t *testing.T) {
	t.Helper()
	for _, a := range s.applications {
		s.await(t, a.ledger.name+" to print all names", func() bool {
			return len(missing(s.names, a.ledger.lines())) == 0
		})
	}
}

// kill and freeze keep the node away until the applications have done their work without it.
func (s *site) kill(t *testing.T, n *grouptest.Node) {
	n.Kill(t)
	s.awaitLedgers(t)
	n.Start(t)
}

func (s *site) freeze(t *testing.T, n *grouptest.Node) {
	n.Pause(t)
	s.awaitLedgers(t)
	n.Resume(t)
}

func (s *site) restart(t *testing.T, n *grouptest.Node) {
	n.Stop(t)
	n.Start(t)
}

func (s *site) transferFrom(t *testing.T, n *grouptest.Node) {
	s.Transfer(t, s.Others(n, s.AwaitLeader(t))[0])
}
