package migrate

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

// cutOnce starts a proxy to a server, and returns its address. At the first request for which shouldCut returns true,
// the proxy drops that connection. It passes the request on nonetheless.
func cutOnce(t *testing.T, server string, shouldCut func(request []byte) bool) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	var hasCut atomic.Bool
	forward := func(client net.Conn) {
		defer client.Close()
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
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
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(client)
		}
	}()
	return listener.Addr().String()
}

// The tool must not take the checkpoint that it has deleted itself for a sign that the target has lost data.
func TestConnectionLostAfterCutover(t *testing.T) {
	t.Parallel()
	source, target := serve(t, oracle.Ours(t)), serve(t, oracle.Ours(t))
	source[0].Client(t).Must(t, "DEBUG", "POPULATE", "2000")
	deletesState := func(request []byte) bool { return bytes.Count(request, []byte("UNLINK")) == 3 }
	r := start(t, "--flush", "--cutover", "0", source.address(), cutOnce(t, target.address(), deletesState))
	r.awaitExit(0)
	_, after, _ := strings.Cut(r.output(), "the transfer has ended")
	if !strings.Contains(after, "waiting") || strings.Contains(after, "emptying") {
		t.Error("want a lost connection after the cutover, and no new copy")
	}
	same(t, source, target)
}

// A run that fails after the cutover leaves no permission to delete what applications have written since.
func TestRunAfterFailedCleanup(t *testing.T) {
	t.Parallel()
	source, target := serve(t, oracle.Ours(t)), serve(t, oracle.Ours(t))
	source[0].Client(t).Must(t, "SET", "old", "1")
	c := target[0].Client(t)
	c.Must(t, "ACL", "SETUSER", "default", "-unlink")
	r := start(t, "--scan", "--once", source.address(), target.address())
	r.awaitOutput("the transfer has ended")
	r.cmd.Wait()
	c.Must(t, "ACL", "SETUSER", "default", "+unlink")
	c.Must(t, "SET", "new", "1")
	start(t, "--scan", "--once", source.address(), target.address()).cmd.Wait()
	if n, _ := c.Must(t, "EXISTS", "new").Int(); n != 1 {
		t.Error("the application's key is gone")
	}
}

// A run after one that failed during its cleanup finishes the cleanup, and copies nothing over the applications' writes.
func TestReleasedTargetIsNotOverwritten(t *testing.T) {
	t.Parallel()
	source, target := serve(t, oracle.Ours(t)), serve(t, oracle.Ours(t))
	from, to := source[0].Client(t), target[0].Client(t)
	from.Must(t, "SET", "session", "1", "EX", "5000")
	r := start(t, "--pause", "1s", source.address(), target.address())
	r.awaitOutput("replicating changes")
	to.Must(t, "ACL", "SETUSER", "default", "-eval")
	r.cmd.Process.Signal(syscall.SIGUSR1)
	r.awaitOutput("the transfer has ended")
	r.awaitExit(1)
	to.Must(t, "ACL", "SETUSER", "default", "+eval")
	to.Must(t, "SET", "order", "paid")
	to.Must(t, "SET", "century", "1", "EX", "3153600000")
	from.Must(t, "SET", "order", "pending")

	for _, option := range []string{"--replace", "--flush", "--scan"} { // as a job that retries
		r = start(t, option, "--once", source.address(), target.address())
		r.awaitExit(1)
		r.awaitOutput("an earlier run has ended the transfer")
	}
	if got := string(to.Must(t, "GET", "order").Text); got != "paid" {
		t.Errorf("the application's value has become %q", got)
	}
	if n, _ := to.Must(t, "EXISTS", "century").Int(); n != 1 {
		t.Error("a TTL of 100 years was taken for an extended one")
	}
	if ttl, _ := to.Must(t, "TTL", "session").Int(); ttl <= 0 || ttl > 5000 {
		t.Errorf("the TTL is %d s", ttl)
	}
}

// A cleanup that is interrupted and repeated changes each TTL once, however long it is.
func TestRepeatedCleanupKeepsLongTTLs(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * 3600
	lifetimes := []int64{year, 260 * year, 290 * year, 1000 * year, 1080 * year, 2000 * year, 9000 * year}
	source, target := serve(t, oracle.Ours(t)), serve(t, oracle.Ours(t))
	from, to := source[0].Client(t), target[0].Client(t)
	for _, seconds := range lifetimes {
		from.Must(t, "SET", fmt.Sprint(seconds), "1", "EX", fmt.Sprint(seconds))
	}
	r := start(t, source.address(), target.address())
	r.awaitOutput("replicating changes")
	to.Must(t, "ACL", "SETUSER", "default", "-unlink") // the step after the TTLs fails
	r.cmd.Process.Signal(syscall.SIGUSR1)
	r.awaitExit(1)
	to.Must(t, "ACL", "SETUSER", "default", "+unlink")
	r = start(t, source.address(), target.address())
	r.awaitExit(1)
	r.awaitOutput("an earlier run has ended the transfer")

	for _, want := range lifetimes {
		got, _ := to.Must(t, "TTL", fmt.Sprint(want)).Int()
		isPostponed := want == 1080*year || want == 2000*year
		if got < want-year/2 || (got > want+1 && !isPostponed) {
			t.Errorf("a TTL of %d years has become %d s", want/year, got)
		}
	}
}

// Expiration times in the range that the tool reserves, or at its edge, cost no key and count as no difference.
func TestReservedTTLs(t *testing.T) {
	t.Parallel()
	const reservedFrom, keys = 35_000_000_000_000, 2000
	source, target := serve(t, oracle.Ours(t)), serve(t, oracle.Ours(t))
	from := source[0].Client(t)
	from.Must(t, "SET", "k", "1", "PXAT", "40000000000000")
	from.Must(t, "HSETEX", "h", "PXAT", "35100000000000", "FIELDS", "1", "f", "v")
	to := target[0].Client(t)
	for i := range keys {
		to.Must(t, "SET", fmt.Sprint(i), "1", "PXAT", fmt.Sprint(reservedFrom+i%4))
	}
	start(t, "--replace", "--cutover", "1mb", "--pause", "1m", "--verify", "100", source.address(), target.address()).
		awaitExit(0)
	if n, _ := to.Must(t, "DBSIZE").Int(); n != keys+2 {
		t.Errorf("the target has %d keys, want %d", n, keys+2)
	}
}

// A target that restarts without losing data does not end the cutover.
func TestTargetRestartsAfterCutover(t *testing.T) {
	t.Parallel()
	source, target := serve(t, oracle.Ours(t)), deploytest.StartNode(t, oracle.Ours(t))
	source[0].Client(t).Must(t, "SET", "session", "1", "EX", "5000")
	reached, restarted := make(chan struct{}), make(chan struct{})
	proxy := cutOnce(t, target.Addr, func(request []byte) bool {
		if !bytes.Contains(request, []byte("EVAL")) || !bytes.Contains(request, []byte("session")) {
			return false
		}
		close(reached)
		<-restarted
		return true
	})
	r := start(t, "--cutover", "0", source.address(), proxy)
	r.awaitOutput("the transfer has ended")
	<-reached
	target.Client(t).Must(t, "SAVE")
	target.Kill(t)
	target.Start(t)
	close(restarted)
	r.awaitExit(0)
	if ttl, _ := target.Client(t).Must(t, "TTL", "session").Int(); ttl <= 0 || ttl > 5000 {
		t.Errorf("the TTL is %d s", ttl)
	}
}

// A target may go back to a snapshot from the time of the copy long after applications have begun to use it.
func TestOldCheckpointPermitsNoFlush(t *testing.T) {
	t.Parallel()
	source, target := serve(t, oracle.Ours(t)), deploytest.StartNode(t, oracle.Ours(t))
	source[0].Client(t).Must(t, "DEBUG", "POPULATE", "50000")
	r := start(t, "--max-keys", "100", source.address(), target.Addr)
	oracle.Eventually(t, "the checkpoint", func() bool { return target.Info("db0") != "" })
	target.Client(t).Must(t, "SAVE")
	r.cmd.Process.Kill()
	r.cmd.Wait()
	target.Kill(t)
	target.Start(t)
	target.Client(t).Must(t, "SET", "new", "1")
	r = start(t, "--once", source.address(), target.Addr)
	r.awaitExit(1)
	r.awaitOutput("--flush removes them")
}
