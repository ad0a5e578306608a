package migrate

import (
	"bytes"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/test/tooltest"
)

// cutOnce starts a proxy to a server, and returns its address. At the first request for which shouldCut returns true,
// the proxy drops that connection. It passes the request on nonetheless.
func cutOnce(t *testing.T, server string, shouldCut func(request []byte) bool) string {
	var hasCut atomic.Bool
	return tooltest.Relay(t, server, func(client, upstream net.Conn) {
		go io.Copy(client, upstream)
		buf := make([]byte, 64<<10)
		for {
			n, err := client.Read(buf)
			if err != nil {
				return
			}
			if !hasCut.Load() && shouldCut(buf[:n]) {
				hasCut.Store(true)
				client.Close()
			}
			upstream.Write(buf[:n])
		}
	})
}

// The tool must not take the checkpoint that it has deleted itself for a sign that the target has lost data.
func TestConnectionLostAfterCutover(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		source[0].Client(t).Must(t, "DEBUG", "POPULATE", "2000")
		deletesState := func(request []byte) bool { return bytes.Count(request, []byte("UNLINK")) == 3 }
		r := start(t, "--flush", "--cutover", "0", source.address(), cutOnce(t, target.address(), deletesState))
		r.awaitExit(0)
		_, after, _ := strings.Cut(r.output(), "the transfer has ended")
		if !strings.Contains(after, "waiting") || strings.Contains(after, "emptying") {
			t.Error("want a lost connection after the cutover, and no new copy")
		}
		same(t, source, target)
	})
}

// A run that fails after the cutover leaves no permission to delete what applications have written since.
func TestRunAfterFailedCleanup(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		source[0].Client(t).Must(t, "SET", "old", "1")
		c := target[0].Client(t)
		r := start(t, "--scan", source.address(), target.address())
		r.awaitOutput("a pass over")
		c.Must(t, "ACL", "SETUSER", "default", "-unlink")
		r.Signal(syscall.SIGUSR1)
		r.awaitOutput("the transfer has ended")
		r.wait()
		c.Must(t, "ACL", "SETUSER", "default", "+unlink")
		c.Must(t, "SET", "new", "1")
		start(t, "--scan", "--once", source.address(), target.address()).wait()
		if n, _ := c.Must(t, "EXISTS", "new").Int(); n != 1 {
			t.Error("the application's key is gone")
		}
	})
}

// A run after one that failed during its cleanup finishes the cleanup, and copies nothing over the applications'
// writes.
func TestReleasedTargetIsNotOverwritten(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		from, to := source[0].Client(t), target[0].Client(t)
		from.Must(t, "SET", "session", "1", "EX", "5000")
		from.Must(t, "ACL", "SETUSER", "app", "on", ">secret")
		r := start(t, "--users", "--close-source=false", "--pause", "1s", source.address(), target.address())
		r.awaitOutput("replicating changes")
		to.Must(t, "ACL", "SETUSER", "default", "-unlink")
		r.Signal(syscall.SIGUSR1)
		r.awaitOutput("the transfer has ended")
		r.awaitExit(1)
		to.Must(t, "ACL", "SETUSER", "default", "+unlink")
		to.Must(t, "SET", "order", "paid")
		from.Must(t, "SET", "order", "pending")

		for _, option := range []string{"--replace", "--flush", "--scan"} { // as a job that retries
			r = start(t, option, "--once", source.address(), target.address())
			r.awaitExit(1)
			r.awaitOutput("an earlier run has ended the transfer")
		}
		if got := string(to.Must(t, "GET", "order").Text); got != "paid" {
			t.Errorf("the application's value has become %q", got)
		}
		if ttl, _ := to.Must(t, "TTL", "session").Int(); ttl <= 0 || ttl > 5000 {
			t.Errorf("the TTL is %d s", ttl)
		}
		to.Must(t, "AUTH", "app", "secret")
	})
}

// A target that goes back to a snapshot of the migration during the cutover is not left in import-mode.
func TestTargetRestartsAfterCutover(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), tooltest.Start(t, tooltest.Ours(t))
		source[0].Client(t).Must(t, "SET", "session", "1", "EX", "5000")
		reached, restarted := make(chan struct{}), make(chan struct{})
		var isCuttingOver atomic.Bool // the first checks send UNLINK too
		proxy := cutOnce(t, target.Addr, func(request []byte) bool {
			if !isCuttingOver.Load() || !bytes.Contains(request, []byte("UNLINK")) {
				return false
			}
			close(reached)
			<-restarted
			return true
		})
		r := start(t, source.address(), proxy)
		r.awaitOutput("replicating changes")
		snapshot := target.Save()
		isCuttingOver.Store(true)
		r.Signal(syscall.SIGUSR1)
		<-reached
		target.RevertTo(snapshot)
		close(restarted)
		r.awaitExit(1)
		r.awaitOutput("was restarted")
		wantSetting(t, target.Client(t), "import-mode", "no")
	})
}

// A target may go back to a snapshot from the time of the copy long after applications have begun to use it.
func TestOldCheckpointPermitsNoFlush(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), tooltest.Start(t, tooltest.Ours(t))
		source[0].Client(t).Must(t, "DEBUG", "POPULATE", "50000")
		r := start(t, "--max-keys", "100", source.address(), target.Addr)
		to := target.Client(t)
		tooltest.Eventually(t, "the checkpoint", func() bool { return to.Info(t, "db0") != "" })
		snapshot := target.Save()
		r.Kill()
		target.RevertTo(snapshot)
		target.Client(t).Must(t, "SET", "new", "1")
		r = start(t, "--once", source.address(), target.Addr)
		r.awaitExit(1)
		r.awaitOutput("--flush removes them")
	})
}
