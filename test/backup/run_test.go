package backup

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

func (p *program) awaitLog(text string, count int) {
	p.t.Helper()
	tooltest.Eventually(p.t, "the log line "+text, func() bool { return strings.Count(p.log(), text) >= count })
}

func wantInfo(t *testing.T, s *tooltest.Server, field, want string) {
	t.Helper()
	if got := s.Client(t).Info(t, field); got != want {
		t.Errorf("%s is %s, want %s", field, got, want)
	}
}

func onOtherServers(t *testing.T, test func(*testing.T, oracle.Binary)) {
	testclock.Real(t)
	t.Parallel()
	tooltest.OnEach(t, []string{oracletest.Redis8, oracletest.Valkey9}, test)
}

// Redis and Valkey take the program for a replica. Their WAIT, FAILOVER, Sentinel and shutdown must not rely on it.
func TestMasterIsNotMisled(t *testing.T) {
	onOtherServers(t, func(t *testing.T, bin oracle.Binary) {
		r, s := inDirectory(t), serve(t, bin, "--shutdown-timeout", "3600")
		c := s.Client(t)
		r.follow(s.Addr)
		r.awaitBase(1)
		c.Must(t, "SET", "a", "1")
		r.awaitStored(positionOf(t, c))
		if n := c.Must(t, "WAIT", "1", "600").String(); n != ":0" {
			t.Errorf("WAIT returns %s", n)
		}
		if replica := c.Info(t, "slave0"); !strings.Contains(replica, "offset=0,") {
			t.Errorf("FAILOVER could choose %s", replica)
		}

		sentinel := tooltest.StartSentinel(t, bin).Client(t)
		sentinel.Must(t, strings.Fields("SENTINEL MONITOR main "+s.HostPort()+" 1")...)
		tooltest.Eventually(t, "that the Sentinel has read INFO", func() bool {
			return strings.Contains(sentinel.Must(t, "SENTINEL", "MASTER", "main").String(), c.Info(t, "run_id"))
		})
		if replicas := sentinel.Must(t, "SENTINEL", "REPLICAS", "main"); len(replicas.Elems) != 0 {
			t.Errorf("the Sentinel knows the replicas %s", replicas)
		}

		c.Must(t, "SET", "b", "1")
		last := positionOf(t, c)
		check(t, s.Client(t).Send("SHUTDOWN", "NOSAVE")) // Redis 8.0 crashes if this client has used WAIT
		s.AwaitExit()                                    // it must not wait for the backup
		r.awaitStored(last)
	})
}

// With min-replicas-to-write, the program leaves the master of Redis or Valkey, and follows only its replicas.
func TestMinReplicasIsNotMisled(t *testing.T) {
	onOtherServers(t, func(t *testing.T, bin oracle.Binary) {
		r, s := inDirectory(t), serve(t, bin)
		c := s.Client(t)
		p := r.follow(s.Addr)
		r.awaitBase(1)
		c.Must(t, "CONFIG", "SET", "min-replicas-to-write", "1")
		p.awaitLog("min-replicas-to-write", 2) // it has left, and has decided not to return
		tooltest.Eventually(t, "that the master has no replica", func() bool {
			return c.Info(t, "connected_slaves") == "0"
		})

		replica := serve(t, bin, "--replicaof", s.HostPort())
		tooltest.Eventually(t, "a good replica", func() bool { return c.Info(t, "min_slaves_good_slaves") == "1" })
		c.Must(t, "SELECT", "5")
		c.Must(t, "SET", "a", "1")
		awaitReplica(t, s, replica)
		// The stream of a replica does not repeat the SELECT after a base.
		second := inDirectory(t)
		second.follow(s.Addr)
		second.awaitBase(1)
		c.Must(t, "SET", "b", "1")
		for _, r := range []*repository{r, second} {
			r.awaitStored(positionOf(t, c))
			v := newViewer(t, bin)
			check(t, v.restore(r))
			if got, want := v.c.Digest(t), c.Digest(t); got != want {
				t.Errorf("got the digest %s, want %s", got, want)
			}
		}
		wantInfo(t, s, "connected_slaves", "1")
	})
}

// switchingRelay relays connections to a server, like a virtual IP address. direct changes that server.
func switchingRelay(t *testing.T, server string) (address string, direct func(string)) {
	var target atomic.Value
	target.Store(server)
	dial := tooltest.Dialer(t)
	address = tooltest.Serve(t, func(client net.Conn) {
		server, err := dial(target.Load().(string))
		if err != nil {
			return
		}
		go func() {
			io.Copy(server, client)
			server.Close()
		}()
		io.Copy(client, server)
	})
	return address, func(server string) { target.Store(server) }
}

// Neither kill -9, nor the loss of the spool, nor a failover that loses writes costs the servers a snapshot.
func TestResumeWithoutBase(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t), serve(t, tooltest.Ours(t))
		replica := serve(t, tooltest.Ours(t), "--replicaof", s.HostPort())
		awaitReplica(t, s, replica)
		address, direct := switchingRelay(t, s.Addr)
		p := r.follow(address)
		r.awaitBase(1)
		c := s.Client(t)
		for _, spool := range []string{p.spool, t.TempDir()} {
			r.record(s, "INCR n")
			p.kill()
			c.Must(t, "INCR", "n")
			p.start("--spool", spool)
		}
		r.record(s, "INCR n")
		awaitReplica(t, s, replica)
		replica.Client(t).Must(t, "REPLICAOF", "NO", "ONE")
		lost := r.record(s, "SET lost 1")
		wantInfo(t, s, "sync_full", "2")
		direct(replica.Addr)
		s.Kill()
		kept := r.record(replica, "SET kept 1")
		wantInfo(t, replica, "sync_full", "0")
		v := newViewer(t, tooltest.Ours(t))
		check(t, v.restoreCheckpoint(r, lost))
		check(t, v.restoreCheckpoint(r, kept))
	})
}

// The age metric is small while the source is idle, and grows while the repository fails. The server is not asked for a
// snapshot that could not be stored, and a repository that has lost its objects gets a new base.
func TestStalledBackup(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s, address := inDirectory(t), serve(t, tooltest.Ours(t)), metricsAddress(t)
		p := r.follow(s.Addr, "--metrics", address, "--merge-interval", "500ms")
		r.awaitBase(1)
		age := func() float64 {
			text := readMetrics(t, address)
			match := regexp.MustCompile(`(?m)^redis_backup_restorable_age_seconds (.*)`).FindSubmatch(text)
			seconds, err := strconv.ParseFloat(string(match[1]), 64)
			check(t, err)
			return seconds
		}
		awaitProgress := func() {
			since := time.Now()
			tooltest.Eventually(t, "that the present is covered", func() bool {
				return time.Since(since).Seconds() > age()
			})
		}
		awaitProgress()

		r.setBroken(true)
		c := s.Client(t)
		c.Must(t, "DEBUG", "CHANGE-REPL-ID")
		p.awaitLog("cannot follow the source", 1)
		first := age()
		time.Sleep(time.Second)
		if second := age(); second < first+0.9 {
			t.Errorf("the age goes from %v to %v within a second", first, second)
		}
		wantInfo(t, s, "sync_full", "1")
		r.setBroken(false)
		awaitProgress()

		for _, name := range r.bases() {
			check(t, os.Remove(filepath.Join(r.dir, name)))
		}
		p.awaitLog("stored a base", 3)
		check(t, newViewer(t, tooltest.Ours(t)).restoreCheckpoint(r, r.record(s, "SET a 1")))
	})
}

// A wrong configuration ends the program with advice.
func TestRunRefuses(t *testing.T) {
	t.Parallel()
	s := serve(t, tooltest.Ours(t))
	c := s.Client(t)
	c.Must(t, strings.Fields("ACL SETUSER weak on >secret +@all -psync -replread")...)
	hosted := serve(t, tooltest.Ours(t), "--rename-command", "PSYNC", "OTHER", "--rename-command", "REPLREAD", "")
	for _, test := range []struct{ source, password, repository, want string }{
		{"redis://weak:@" + s.Addr, "wrong", t.TempDir(), "WRONGPASS.*REDIS_BACKUP_SOURCE_PASSWORD"},
		{"redis://weak:@" + s.Addr, "secret", t.TempDir(), `NOPERM.*needs the ACL rules \+replread`},
		{hosted.Addr, "", t.TempDir(), "needs the command PSYNC"},
		{s.Addr, "", filepath.Join(os.DevNull, "repository"), "cannot write to the repository"},
	} {
		out, err := run(t, tooltest.Command{
			Program: "redis-backup", Args: []string{"run", test.source, test.repository, "--spool", t.TempDir()},
			Env: []string{"REDIS_BACKUP_SOURCE_PASSWORD=" + test.password},
		})
		if fmt.Sprint(err) != "exit status 1" || !regexp.MustCompile(test.want).Match(out) {
			t.Errorf("got %v and %q, want exit code 1 and %q", err, out, test.want)
		}
	}
}

// A source that has answered without TLS does not need it when it closes the connection.
func TestNoTLSAdviceAfterShutdown(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t), serve(t, tooltest.Ours(t))
		p := r.follow(s.Addr)
		r.awaitBase(1)
		s.Kill()
		tooltest.Eventually(t, "a warning", func() bool { return strings.Contains(p.log(), "cannot reach the master") })
		if strings.Contains(p.log(), "rediss://") {
			t.Error("the program advises TLS")
		}
	})
}
