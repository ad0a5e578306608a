package migrate

import (
	"bufio"
	"net"
	"sync/atomic"
	"syscall"
	"testing"

	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// If PSYNC is unavailable, the tool scans repeatedly. A pass with no concurrent writes makes the target equal to the
// source, including deletions.
func TestScan(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		args := []string{"--rename-command", "PSYNC", ""}
		if bin.IsOurs {
			args = append(args, "--rename-command", "REPLREAD", "")
		}
		source, target := serve(t, bin, args...), serve(t, tooltest.Ours(t))
		fill(t, source[0], 2000)
		source[0].Client(t).Must(t, "FUNCTION", "LOAD",
			"#!lua name=lib\nredis.register_function('answer', function() return 42 end)")
		w := write(t, source[0], "")
		w.more(t, 1000)
		r := start(t, source.address(), target.address())
		r.awaitExit(1)
		r.awaitOutput("read it with --scan")

		r = start(t, "--scan", "--close-source=false", source.address(), target.address())
		r.awaitOutput("a pass over")
		source[0].Client(t).Must(t, "DEL", "key:1", "key:2", "large:list")
		r.Signal(syscall.SIGUSR1)
		r.awaitOutput("another pass") // passes repeat as long as a client writes
		w.more(t, 1000)
		w.end()
		r.awaitExit(0)
		same(t, source, target)
		if got := target[0].Client(t).Must(t, "FCALL", "answer", "0"); got.String() != ":42" {
			t.Errorf("a function replies %s", got)
		}
	})
}

// A source file can be an RDB snapshot, an AOF of commands, or both.
func TestFiles(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		source := serve(t, bin, "--appendonly", "yes", "--auto-aof-rewrite-percentage", "0")
		fill(t, source[0], 2000)
		c := source[0].Client(t)
		w := write(t, source[0], "")
		w.more(t, 500)
		c.Must(t, "BGREWRITEAOF")
		tooltest.Eventually(t, "a rewrite", func() bool {
			return c.Info(t, "aof_rewrite_in_progress") == "0" && c.Info(t, "aof_rewrite_scheduled") == "0"
		})
		w.more(t, 500)
		w.end()
		c.Must(t, "SAVE")
		for _, name := range []string{"appendonlydir", "dump.rdb"} {
			target := serve(t, tooltest.Ours(t))
			start(t, source[0].Export(name), target.address()).awaitExit(0)
			same(t, source, target)
		}
	})
}

func TestTornFile(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		path := fileNamed(t, "torn.aof", []byte("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n*3\r\n$3\r\nSE"))
		target := serve(t, tooltest.Ours(t))
		r := start(t, path, target.address())
		r.awaitExit(3)
		r.awaitOutput("ends in the middle of a command")
		if got := string(target[0].Client(t).Must(t, "GET", "a").Text); got != "1" {
			t.Errorf("the first command was not applied: %q", got)
		}
	})
}

// sentinel starts a fake Sentinel that reports the address stored in master.
func sentinel(t *testing.T, master *atomic.Pointer[string]) (address string) {
	t.Helper()
	return tooltest.Serve(t, func(conn net.Conn) {
		for in := bufio.NewReader(conn); ; {
			request, err := oracle.ReadReply(in)
			if err != nil {
				return
			}
			reply := []byte("+PONG\r\n")
			if string(request.Elems[0].Text) == "SENTINEL" {
				host, port, _ := net.SplitHostPort(*master.Load())
				// a command has the same encoding as this array reply
				reply = oracle.AppendCommand(nil, host, port)
			}
			if _, err := conn.Write(reply); err != nil {
				return
			}
		}
	})
}

// The source is located through Sentinel. During streaming, a replica with the same replication history becomes the
// master.
func TestSentinel(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, testSentinel)
}

func testSentinel(t *testing.T, bin oracle.Binary) {
	master, target := serve(t, bin), serve(t, tooltest.Ours(t))
	fill(t, master[0], 1000) // fill first, because DEBUG POPULATE is not propagated to replicas
	replica := serve(t, bin, "--replicaof", master[0].HostPort())
	var now atomic.Pointer[string]
	now.Store(&master[0].Addr)
	source := "sentinel://" + sentinel(t, &now) + "/mymaster"
	r := start(t, source, target.address())
	r.awaitOutput("replicating changes")
	w := write(t, master[0], "")
	w.more(t, 1000)
	w.end()
	c := replica[0].Client(t)
	tooltest.Eventually(t, "a replica", func() bool { return c.Info(t, "master_link_status") == "up" })
	host, port, _ := net.SplitHostPort(replica.address())
	master[0].Client(t).Must(t, "FAILOVER", "TO", host, port) // name the target, or the master might choose the tool
	tooltest.Eventually(t, "the failover", func() bool { return c.Info(t, "role") == "master" })
	now.Store(&replica[0].Addr)
	master[0].Client(t).Must(t, "CLIENT", "KILL", "TYPE", "replica") // a crashed master would also drop the link
	w = write(t, replica[0], "")
	w.more(t, 1000)
	w.end()
	r.cutOver()
	same(t, replica, target)
}

// A module value has no commands that could recreate it in parts, so it is restored in one piece even if it is large.
func TestLargeModuleValue(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source := serve(t, tooltest.Ours(t), "--rdbcompression", "no")
		fill(t, source[0], 2000)
		c := source[0].Client(t)
		c.Must(t, "BF.INSERT", "filter", "CAPACITY", "3000000", "ITEMS", "a", "b")
		c.Must(t, "SAVE")
		for _, from := range []string{source.address(), source[0].Export("dump.rdb")} {
			target := serve(t, tooltest.Ours(t))
			start(t, "--once", from, target.address()).awaitExit(0)
			same(t, source, target)
		}
	})
}
