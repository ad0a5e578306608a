package migrate

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

const journeyPassword = "a-long-password"

// A host is a machine of the manual's page, with free ports in place of 6379 and 6380.
type host struct {
	bin     oracle.Binary
	ports   map[string]string
	dir     string
	process *oracle.Server // nil while it is down
}

func (h *host) addr(port string) string { return "127.0.0.1:" + h.ports[port] }

func (h *host) configure(t *testing.T, lines string) {
	old, _ := os.ReadFile(h.dir + ".conf") // there is none at first
	lines = strings.NewReplacer(" 6379", " "+h.ports["6379"], " 6380", " "+h.ports["6380"], "* -::*", "127.0.0.1").
		Replace(lines)
	if err := os.WriteFile(h.dir+".conf", append(old, lines...), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (h *host) start(t *testing.T) {
	var err error
	if h.process, err = oracle.LaunchExactly(h.bin, h.dir, h.addr("6379"), h.dir+".conf"); err != nil {
		t.Fatal(err)
	}
}

func (h *host) stop(t *testing.T) {
	if h.process == nil {
		return
	}
	if err := h.process.Stop(); err != nil || t.Failed() {
		t.Errorf("%s: %v\n%s", h.dir, err, h.process.Log.Tail())
	}
	h.process = nil
}

// A journey follows the page, while an application uses the name db.
type journey struct {
	t     *testing.T
	hosts map[string]*host
	env   []string
	db    atomic.Pointer[host]

	acknowledged sync.Map // the numbers in the ledger
	written      atomic.Int64
	heard        atomic.Value // the last message that the subscriber has received
}

// The page is executed block by block. Only what it leaves to the reader, the changes of the name, is spelled out here.
func TestJourney(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	j := newJourney(t)
	page, err := os.ReadFile("../../docs/getting-started/migration.md")
	if err != nil {
		t.Fatal(err)
	}
	sections := strings.Split(string(page), "\n## ")
	j.follow(sections[0], "# Move in")
	j.admin("old", "ACL SETUSER app on >secret ~* &* +@all -@admin")
	j.admin("old", "ACL SETUSER intern on >secret +@read")
	stopApplication := j.startApplication()
	j.checkServedBy("old")

	j.follow(sections[1], "Migrate from Redis")
	j.checkServedBy("a")
	j.follow(sections[2], "Grow into a group")
	tooltest.Eventually(t, "three voters", func() bool {
		return j.admin("a", "INFO raft").HasPart("raft_voters_reachable:3")
	})
	j.db.Store(j.hosts["b"])
	j.admin("b", "ACL DELUSER intern")
	j.admin("b", "CONFIG SET notify-keyspace-events Ex")
	j.hosts["a"].stop(t)
	j.checkServedBy("b")
	j.hosts["a"].start(t)
	tooltest.Eventually(t, "three voters", func() bool {
		return j.admin("b", "INFO raft").HasPart("raft_voters_reachable:3")
	})

	j.db.Store(j.hosts["a"])
	j.follow(sections[3], "Return to a single server")
	j.checkServedBy("a")
	if j.admin("a", "ACL USERS").HasPart("intern") || !j.admin("a", "CONFIG GET notify-*").HasPart("xE") ||
		!j.admin("a", "CONFIG GET raft-group").Is("raft-group ") {
		t.Error("a is no single server with the users and settings of the group")
	}
	j.follow(sections[4], "Go back to Redis")
	j.checkServedBy("old")
	stopApplication()
	j.checkLedger()
}

func newJourney(t *testing.T) *journey {
	j := &journey{t: t, hosts: map[string]*host{}}
	for _, name := range []string{"old", "a", "b", "c"} {
		h := &host{bin: oracle.Ours(t), dir: filepath.Join(t.TempDir(), name),
			ports: map[string]string{"6379": tooltest.FreePort(t), "6380": tooltest.FreePort(t)}}
		if err := os.Mkdir(h.dir, 0o700); err != nil {
			t.Fatal(err)
		}
		h.configure(t, "port 6379\n")
		t.Cleanup(func() { h.stop(t) })
		j.hosts[name] = h
	}
	old := j.hosts["old"]
	old.bin = oracle.Newer(t, oracletest.Redis88)
	old.configure(t, "bind 127.0.0.1\nrequirepass "+journeyPassword+"\nrepl-diskless-sync-delay 0\n")
	old.start(t)
	j.db.Store(old)
	return j
}

var (
	codeBlock   = regexp.MustCompile("(?s)```(sh|conf)\n(.*?)```")
	onHosts     = regexp.MustCompile(`(?m) on ([abc])(?: and ([abc]))?$`)
	pageAddress = regexp.MustCompile(`\b(old|a|b|c):(63\d\d)\b`)
	cliAddress  = regexp.MustCompile(`-h (\w+)(?: -p (\d+))?`)
)

func (j *journey) follow(section, heading string) {
	if !strings.HasPrefix(section, heading) {
		j.t.Fatalf("the section %.40q is not %q", section, heading)
	}
	for _, block := range codeBlock.FindAllStringSubmatch(section, -1) {
		if block[1] == "sh" {
			for line := range strings.Lines(block[2]) {
				j.execute(strings.TrimSpace(line))
			}
			continue
		}
		for _, h := range j.named(block[2]) {
			h.configure(j.t, strings.ReplaceAll(j.withAddresses(block[2]), "TOKEN", strings.Repeat("ab", 32)))
			if h.process == nil {
				h.start(j.t)
			}
		}
	}
}

// named returns the hosts in a comment such as "# on b and c".
func (j *journey) named(text string) (hosts []*host) {
	for _, name := range onHosts.FindStringSubmatch(text)[1:] {
		if name != "" {
			hosts = append(hosts, j.hosts[name])
		}
	}
	return hosts
}

func (j *journey) withAddresses(text string) string {
	return pageAddress.ReplaceAllStringFunc(text, func(address string) string {
		name, port, _ := strings.Cut(address, ":")
		return j.hosts[name].addr(port)
	})
}

func (j *journey) execute(line string) {
	j.t.Log(line)
	words := strings.Fields(line)
	switch words[0] {
	case "export":
		j.env = append(j.env, words[1:]...)
	case "sudo":
		for _, h := range j.named(line) {
			if h.stop(j.t); words[2] == "restart" {
				h.start(j.t)
			}
		}
	default:
		if m := cliAddress.FindStringSubmatch(line); m != nil {
			line = strings.Replace(line, m[0], "-h 127.0.0.1 -p "+j.hosts[m[1]].ports[max(m[2], "6379")], 1)
		}
		r := &tool{t: j.t}
		r.Tool = tooltest.Command{Program: words[0], Args: strings.Fields(j.withAddresses(line))[1:], Env: j.env,
			Stdout: &r.out, Stderr: &r.out}.Start(j.t)
		defer func() { j.t.Log(r.output()) }()
		if strings.Contains(line, "--cutover") {
			r.awaitOutput("point the applications to it now")
			time.Sleep(time.Second) // the clients return to the source until the name has changed
			j.db.Store(j.hosts[strings.TrimSuffix(words[len(words)-1], ":6379")])
		}
		r.awaitExit(0)
	}
}

func logIn(h *host, user, password string) (*oracle.Client, oracle.Reply, error) {
	conn, err := net.Dial("tcp", h.addr("6379"))
	if err != nil {
		return nil, oracle.Reply{}, err
	}
	c := oracle.NewClient(conn)
	reply, err := c.Do("AUTH", user, password)
	if err != nil || reply.IsError() {
		c.Close()
		return nil, reply, fmt.Errorf("AUTH: %s, %v", reply, err)
	}
	return c, reply, nil
}

// admin runs a command as the default user. It waits for a group to have a leader.
func (j *journey) admin(name, line string) (reply oracle.Reply) {
	j.t.Helper()
	tooltest.Eventually(j.t, line, func() bool {
		c, _, err := logIn(j.hosts[name], "default", journeyPassword)
		if err != nil {
			return false
		}
		defer c.Close()
		reply, err = c.Do(strings.Fields(line)...)
		return err == nil && !reply.IsError()
	})
	return reply
}

// startApplication starts a writer and a subscriber. As in client libraries, only a closed connection makes them look
// up the name again, and an error reply does not.
func (j *journey) startApplication() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for _, use := range []func(*oracle.Client){j.write, j.subscribe} {
		clients.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
				c, reply, err := logIn(j.db.Load(), "app", "secret")
				if reply.IsErrorWith("WRONGPASS") {
					j.t.Errorf("the application cannot log in: %s", reply)
				}
				if err == nil {
					context.AfterFunc(ctx, func() { c.Close() })
					c.Timeout = time.Hour
					use(c)
					c.Close()
				}
			}
		})
	}
	stop = func() {
		cancel()
		clients.Wait()
	}
	j.t.Cleanup(stop)
	return stop
}

func (j *journey) write(c *oracle.Client) {
	for ; ; time.Sleep(5 * time.Millisecond) {
		number := strconv.FormatInt(j.written.Add(1), 10)
		reply, err := c.Do("RPUSH", "ledger", number)
		if err != nil {
			return
		}
		if !reply.IsError() {
			j.acknowledged.Store(number, true)
		}
	}
}

func (j *journey) subscribe(c *oracle.Client) {
	for reply, err := c.Do("SUBSCRIBE", "news"); err == nil && !reply.IsError(); reply, err = c.Read() {
		j.heard.Store(reply.Flat())
	}
}

// checkServedBy waits until both clients have reached a host.
func (j *journey) checkServedBy(name string) {
	j.t.Helper()
	length, message := j.admin(name, "LLEN ledger").Flat(), fmt.Sprint("after-", j.written.Load())
	tooltest.Eventually(j.t, "the writer on "+name, func() bool { return !j.admin(name, "LLEN ledger").Is(length) })
	tooltest.Eventually(j.t, "the subscriber on "+name, func() bool {
		j.admin(name, "PUBLISH news "+message)
		return j.heard.Load() == "message news "+message
	})
}

func (j *journey) checkLedger() {
	counts, total := map[string]int{}, 0
	for _, entry := range j.admin("old", "LRANGE ledger 0 -1").Elems {
		counts[string(entry.Text)]++
	}
	for number := range j.acknowledged.Range {
		if total++; counts[number.(string)] != 1 {
			j.t.Errorf("the acknowledged write %s is in the ledger %d times", number, counts[number.(string)])
		}
	}
	j.t.Logf("%d of %d writes were acknowledged", total, j.written.Load())
}
