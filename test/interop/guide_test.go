//go:build unix

package interop

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// TestFrameworkGuide runs the code of docs/guides/frameworks.md. The programs in testdata/guide use it to do an
// operation for each name that they read, and print the name once that has succeeded. Workers print the jobs they run.
func TestFrameworkGuide(t *testing.T) {
	dir := installModules(t, "testdata/guide")
	extractGuide(t, dir)
	for name, test := range map[string]func(*testing.T, *site){"queues": testQueues, "sessions": testSessions} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// An election that the test has not caused could lose jobs.
			options := grouptest.Options{
				Password: groupPassword, ClientPorts: true, ElectionTimeout: grouptest.SteadyTimeout,
			}
			test(t, &site{Group: grouptest.Start(t, options), dir: dir})
		})
	}
}

// fileBlock matches a code block whose first line is a comment with the name of a file.
var fileBlock = regexp.MustCompile("(?s)```\\w+\n((?:#|//) ([\\w/]+\\.\\w+)\n.*?)```")

// extractGuide writes the guide's code blocks to their files in dir.
func extractGuide(t *testing.T, dir string) {
	page, err := os.ReadFile("../../docs/guides/frameworks.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range fileBlock.FindAllSubmatch(page, -1) {
		path := filepath.Join(dir, string(block[2]))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, block[1], 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// A site is a group with the programs that use it. They connect to its first node while that is running.
type site struct {
	*grouptest.Group
	dir     string
	clients []*client
	named   int // number of names so far
}

// A client is a running program, with a balancer of its own.
type client struct {
	*report
	*balancer
	input io.Writer
}

// start runs a program until the end of the test. It must not exit.
func (s *site) start(t *testing.T, name string, argv ...string) *client {
	c := &client{balancer: startBalancer(t, s.Nodes)}
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = s.dir
	cmd.Env = append(cmd.Environ(), "REDIS_URL=redis://:"+groupPassword+"@"+c.address, "SESSION_SECRET=secret")
	var err error
	if c.input, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // until then, the last BRPOP of a killed worker could take a job
		oracle.Eventually(t, "the nodes to disconnect "+name, func() bool { return c.open.Load() == 0 })
	})
	c.report = startProgram(t, name, cmd)
	s.clients = append(s.clients, c)
	t.Cleanup(func() { s.clients = slices.DeleteFunc(s.clients, func(other *client) bool { return other == c }) })
	return c
}

// names returns new names, none of which contains another.
func (s *site) names(count int) []string {
	names := make([]string, count)
	for i := range names {
		s.named++
		names[i] = fmt.Sprintf("name-%05d", s.named)
	}
	return names
}

func (c *client) send(t *testing.T, names ...string) {
	t.Helper()
	if _, err := fmt.Fprintln(c.input, strings.Join(names, "\n")); err != nil {
		t.Fatalf("writing to %s: %v", c.name, err)
	}
}

// await is like oracle.Eventually, but fails as soon as a program has exited.
func (s *site) await(t *testing.T, description string, cond func() bool) {
	t.Helper()
	oracle.Eventually(t, description, func() bool {
		for _, c := range s.clients {
			if c.exited.Load() {
				t.Fatalf("%s has exited", c.name)
			}
		}
		return cond()
	})
}

// awaitNames waits until a client has printed the names.
func (s *site) awaitNames(t *testing.T, c *client, names ...string) {
	t.Helper()
	description := fmt.Sprintf("%s to print %s", c.name, names)
	s.await(t, description, func() bool { return len(missing(names, c.lines())) == 0 })
}

// transfer moves the leadership to the first node, or away from it.
func (s *site) transfer(t *testing.T) {
	s.Transfer(t, s.Others(s.AwaitHealthy(t))[0])
}

// killLeader kills the leader, and restarts it once it has a successor.
func (s *site) killLeader(t *testing.T) {
	leader := s.AwaitLeader(t)
	leader.Kill(t)
	s.AwaitLeader(t)
	leader.Start(t)
	s.AwaitHealthy(t)
}

// testSessions interrupts each command of a web request with a failover. The programs check their sessions themselves.
func testSessions(t *testing.T, s *site) {
	apps := []*client{
		s.start(t, "Django", python(t, "django_redis"), "run_django.py"),
		s.start(t, "Express", oracletest.Program(t, "node"), "run_express.js"),
	}
	previous := s.names(1)
	for _, app := range apps {
		app.send(t, previous...)
		s.awaitNames(t, app, previous...)
	}
	const commands = 5 // of a request to Django; Express sends fewer
	cuts := []cut{{request: 1, refused: true}}
	for n := range int32(commands + 1) {
		cuts = append(cuts, cut{request: n})
	}
	for _, at := range cuts {
		names := s.names(commands)
		var traps []*trap
		for _, app := range apps {
			traps = append(traps, app.setTrap(t, previous[len(previous)-1], at))
			app.send(t, names...)
		}
		failover := s.transfer
		if at.request == 0 {
			failover = s.killLeader
		}
		s.failOverAt(t, traps, failover)
		for _, app := range apps {
			s.awaitNames(t, app, names...)
		}
		previous = names
	}
}

// failOverAt causes a failover while the traps, which have the same cut, hold their data.
func (s *site) failOverAt(t *testing.T, traps []*trap, failover func(*testing.T)) {
	t.Helper()
	for _, tr := range traps {
		s.await(t, "a client to reach its trap", func() bool { return tr.caught.Load() != nil })
	}
	if traps[0].refused {
		return
	}
	for _, c := range s.clients {
		c.refuseTwice()
	}
	failover(t)
	for _, tr := range traps {
		tr.discard()
	}
}
