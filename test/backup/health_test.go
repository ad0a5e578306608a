package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/testclock"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// metricsAddress returns a value for --metrics.
func metricsAddress(t *testing.T) string {
	return net.JoinHostPort(tooltest.Host(t), tooltest.FreePort(t))
}

func readMetrics(t *testing.T, address string) []byte {
	t.Helper()
	client := http.Client{Transport: &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return tooltest.Dialer(t)(address)
		},
		DisableKeepAlives: true,
	}}
	response, err := client.Get("http://" + address + "/metrics")
	check(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(t, err)
	return text
}

func awaitMetric(t *testing.T, address, line string) {
	t.Helper()
	tooltest.Eventually(t, "the metric "+line, func() bool {
		return bytes.Contains(readMetrics(t, address), []byte("\nredis_backup_"+line+"\n"))
	})
}

// Maintenance notices a base whose size has changed, and the verification any other damage.
func TestDamagedBaseIsReplaced(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		for damage, option := range map[string]string{"truncated": "--merge-interval", "altered": "--verify-interval"} {
			r, s, address := inDirectory(t), serve(t, tooltest.Ours(t)), metricsAddress(t)
			p := r.follow(s.Addr, option, "500ms", "--metrics", address, "--server", tooltest.Ours(t).Path)
			r.awaitBase(1)
			m := r.record(s, "SET k 1")
			check(t, damages[damage](filepath.Join(r.dir, r.bases()[0])))
			p.awaitLog("stored a base", 2)
			newViewer(t, tooltest.Ours(t)).wantLatest(r, m)
			if option == "--verify-interval" {
				awaitMetric(t, address, "verification_restored 1")
			}
			p.stop()
		}
	})
}

// Without the private key, the scheduled verification checks the checksums. It fails if it cannot replay.
func TestScheduledVerification(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s, address := inDirectory(t).encrypted(), serve(t, tooltest.Ours(t)), metricsAddress(t)
		p := r.follow(s.Addr, "--verify-interval", "300ms", "--metrics", address, "--server", os.DevNull)
		p.awaitLog("restored=false", 1)
		p.stop()
		p.start("--identity", r.identity)
		p.awaitLog("following", 2)
		awaitMetric(t, address, "verification_failed 1")
	})
}

func TestOldBackupFailsVerification(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s := newScript(t, format.Single)
		s.must("verify")
		s.shiftTimes(func(time.Time) time.Duration { return -90 * 24 * time.Hour })
		if out, err := s.do("verify"); !isRefusal(err) || !bytes.Contains(out, []byte("too old")) {
			t.Errorf("got %v and %s", err, out)
		}
	})
}

func TestRenamedCommand(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		const alias = "wipe-b840fc02d524045429941cc15f59e41cb7be6c52"
		r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
		s := serve(t, tooltest.Ours(t), "--rename-command", "FLUSHDB", alias)
		p := r.follow(s.Addr)
		r.awaitBase(1)
		r.record(s, "SET a 1")
		first := r.bases()
		r.record(s, alias)
		p.awaitLog("stored a base", 2)
		m := r.record(s, "SET b 1")
		p.stop()
		v.wantLatest(r, m)

		for _, name := range r.bases() {
			if name != first[0] {
				check(t, os.Remove(filepath.Join(r.dir, name)))
			}
		}
		wantRefusalWith(t, v.restore(r), "--rename-command")
		r.must("configure", "--rename-command", "FLUSHDB="+alias)
		v.wantLatest(r, m)
		if out := r.must("log", "--command", "flushdb"); len(out) == 0 {
			t.Error("log does not find the command")
		}
	})
}

func TestNewKeyGetsBase(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s := inDirectory(t).encrypted(), serve(t, tooltest.Ours(t))
		p := r.follow(s.Addr)
		r.awaitBase(1)
		r.record(s, "SET a 1")
		p.stop()
		r.encrypted().follow(s.Addr).awaitLog("stored a base", 1)
		newViewer(t, tooltest.Ours(t)).wantLatest(r, r.record(s, "SET b 1"))
	})
}

// A server that restarts from its append-only file shows that it has all writes. One that returns empty does not.
func TestRestarts(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, v, address := inDirectory(t), newViewer(t, tooltest.Ours(t)), metricsAddress(t)
		s := serve(t, tooltest.Ours(t), "--appendonly", "yes", "--appendfsync", "always")
		p := r.follow(s.Addr, "--metrics", address)
		r.awaitBase(1)
		r.record(s, "SET a 1")
		r.record(s, "PUBLISH channel message")
		s.Kill()
		s.Start()
		p.awaitLog("following server", 2)
		full := r.record(s, "SET b 1")
		v.wantLatest(r, full)

		s.Wipe()
		s.Start()
		p.awaitLog("following server", 3)
		empty := r.record(s, "SET c 1")
		wantRefusalWith(t, v.restore(r), "ambiguous")
		awaitMetric(t, address, "undecided_timelines 1")
		v.wantLatest(r, full, "--timeline", full.id)
		r.must("retire", "--timeline", full.id)
		r.must("forget", "--timeline", full.id)
		v.wantLatest(r, empty)
		wantRefusal(t, "restore of the deleted timeline", v.restoreCheckpoint(r, full))
	})
}

// The server's own compression of values would make a base larger.
func TestBaseIsCompressedOnce(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		r, s, value := inDirectory(t), serve(t, tooltest.Ours(t)), strings.Repeat("compressible", 10)
		s.Client(t).Must(t, "SET", "k", value)
		address, stalled := stallingRelay(t, s.Addr, value)
		r.follow(address)
		tooltest.Eventually(t, "the plain value in the snapshot", func() bool { return len(stalled) > 0 })
	})
}

// Redis 7.0 accepts the documented privileges, and its Sentinel has a password of its own.
func TestSentinelWithOwnPassword(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	r, s, sentinel := inDirectory(t), serve(t, oracle.Real(t)), tooltest.StartSentinel(t, tooltest.Ours(t))
	s.Client(t).Must(t, strings.Fields("ACL SETUSER backup on >secret "+replicaPrivileges)...)
	c := sentinel.Client(t)
	c.Must(t, strings.Fields("SENTINEL MONITOR main "+s.HostPort()+" 1")...)
	c.Must(t, "ACL", "SETUSER", "default", ">other")
	source := fmt.Sprintf("sentinel://backup:secret@%s/main", sentinel.Addr)
	if out, err := r.once("base", source, "--sentinel-password", "other"); err != nil || len(r.bases()) != 1 {
		t.Errorf("got the bases %q: %v\n%s", r.bases(), err, out)
	}
}
