package groupports

import (
	"bytes"
	"crypto/tls"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/net/tlsconf"
	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// startProcesses starts a group whose leader changes only when the test says so, even on a busy machine. The test
// continues in parallel with the others.
func startProcesses(t *testing.T, options grouptest.Options) *group {
	t.Helper()
	t.Parallel()
	options.ClientPorts, options.ElectionTimeout = true, grouptest.SteadyTimeout
	return newGroup(t, grouptest.Start(t, options))
}

func TestAbandonedCommandsDoNotRunWithEpoll(t *testing.T) {
	abandonCommands(t, startProcesses(t, grouptest.Options{Relayed: true, Args: twoLoops}), 200<<10)
}

// The old write waits for the lock of a list that another client sorts. Whenever the sort ends, the new write must win.
// In a simulated world, sorting would take no time.
func TestAbandonedWriteWaitsForALock(t *testing.T) {
	g := startProcesses(t, grouptest.Options{Args: []string{"--io-threads", "4"}})
	write := func(c *oracle.Client, lines string) {
		if err := c.Write([]byte(lines + "\n")); err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []struct{ key, list, old string }{
		// One of the two transactions locks the key only after its wait.
		{"a", "b", "MULTI\nSET a old\nEXISTS b\nEXEC"},
		{"b", "a", "MULTI\nSET b old\nEXISTS a\nEXEC"},
		{"a", "b", "PERSIST b\nSET a old"},
		{"a", "b", `EVAL "redis.call('EXISTS', 'b') redis.call('SET', 'a', 'old')" 0`},
	} {
		sorter, impatient, successor := g.dial(g.leader.Addr), g.dial(g.leader.Addr), g.dial(g.leader.Addr)
		oracle.Want(t, impatient, "PONG", "PING")
		successor.Must(t, "DEL", test.key, test.list)
		sorter.Must(t, "EVAL", "for i = 1, 1e5 do redis.call('RPUSH', KEYS[1], i * 7919 % 1e5) end", "1", test.list)
		write(sorter, "MULTI\n"+strings.Repeat("SORT "+test.list+" ALPHA STORE sorted\n", 8)+"EXEC")
		time.Sleep(30 * time.Millisecond)
		write(impatient, test.old)
		time.Sleep(150 * time.Millisecond)
		closeWrite(impatient)
		successor.Must(t, "SET", test.key, "new")
		awaitEnd(t, impatient)
		if got := successor.Must(t, "GET", test.key).Flat(); got != "new" {
			t.Errorf("%q has overwritten a later write with %q", test.old, got)
		}
	}
}

// These clients depend on how the kernel buffers their input, and on what it tells about their hangups.
func TestHangupsOnSockets(t *testing.T) {
	g := startProcesses(t, grouptest.Options{Args: []string{"--search-timeout", "0"}})
	closeAfterScript(t, g)
	closeBeforeBackgroundQuery(t, g)
	hangUpBehindPipeline(t, g)
	floodBehindBlockedCommand(t, g)
}

// closeAfterScript sends commands and closes its side without waiting. All of them must run.
func closeAfterScript(t *testing.T, g *group) {
	const commands = 3000
	for _, address := range []string{g.leader.Addr, g.leader.ProxyAddr, g.follower.ProxyAddr} {
		c := g.dial(address)
		runScript(t, c, bytes.Repeat(oracle.AppendCommand(nil, "INCR", address), commands))
		for i := range commands {
			oracle.Want(t, c.Next(), strconv.Itoa(i+1))
		}
		wantClosed(t, c)
		g.Must(t, "DEL", address)
	}
}

// closeBeforeBackgroundQuery is like closeAfterScript. Each query waits for the index, which SWAPDB rebuilds, and then
// runs in the background.
func closeBeforeBackgroundQuery(t *testing.T, g *group) {
	g.Must(t, "EVAL", "for i = 1, 2000 do redis.call('HSET', i, 'text', 'other') end", "0")
	g.Must(t, "FT.CREATE", "index", "SCHEMA", "text", "TEXT")
	longQuery := strings.Repeat("word ", 300)
	for _, address := range []string{g.leader.Addr, g.leader.ProxyAddr, g.follower.ProxyAddr} {
		const rounds = 3
		round := bytes.Repeat(oracle.AppendCommand(nil, "SWAPDB", "0", "1"), 2)
		round = oracle.AppendCommand(round, "FT.SEARCH", "index", longQuery)
		round = oracle.AppendCommand(round, "INCR", address)
		c := g.dial(address)
		runScript(t, c, bytes.Repeat(round, rounds))
		for i := range rounds {
			oracle.Want(t, c.Next(), "OK")
			oracle.Want(t, c.Next(), "OK")
			oracle.Want(t, c.Next(), "0")
			oracle.Want(t, c.Next(), strconv.Itoa(i+1))
		}
		wantClosed(t, c)
	}
}

// runScript sends commands and closes its side of the connection. TCP_CORK makes the last bytes wait for the FIN,
// because a delay between the two would look as if the client had given up.
func runScript(t *testing.T, c *oracle.Client, commands []byte) {
	t.Helper()
	raw, err := c.Conn.(*net.TCPConn).SyscallConn()
	if err == nil {
		raw.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_CORK, 1) })
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Write(commands); err != nil {
		t.Fatal(err)
	}
	closeWrite(c)
}

// hangUpBehindPipeline checks that a blocked client that has gone swallows no job. Its FIN arrives only after its
// pipeline, which is larger than the socket's buffer.
func hangUpBehindPipeline(t *testing.T, g *group) {
	admin := g.leader.Client(t)
	large := strings.Repeat("0123456789", 200_000)
	for _, address := range []string{g.leader.Addr, g.follower.ProxyAddr} {
		gone, worker := g.dial(address), g.dial(address)
		for i, c := range []*oracle.Client{gone, worker} {
			send(t, c, "BLPOP jobs 0")
			awaitBlocked(t, admin, i+1)
			send(t, c, "ECHO "+large)
		}
		for range 25 {
			send(t, gone, "ECHO "+large)
		}
		gone.Conn.Close()
		awaitBlocked(t, admin, 1)
		oracle.Eventually(t, "the input to count as memory", func() bool {
			memory, err := strconv.Atoi(admin.Info(t, "mem_clients_normal"))
			return err == nil && memory >= len(large)
		})
		admin.Must(t, "LPUSH", "jobs", "job")
		oracle.Want(t, worker.Next(), "jobs job")
		oracle.Want(t, worker.Next(), large)
	}
}

// TestPlannedChangesDropNoReply checks that each command that was executed has been answered, although the connection
// has ended in the middle of a pipeline. The kernel discards the unsent replies of a socket that is closed with unread
// input.
func TestPlannedChangesDropNoReply(t *testing.T) {
	g := startProcesses(t, grouptest.Options{})
	check := func(key string, change func()) {
		c := g.dial(g.follower.ProxyAddr)
		replies := 0
		var hasChanged atomic.Bool
		var running sync.WaitGroup
		running.Go(func() {
			const depth = 10
			for sent := 0; replies < sent || !hasChanged.Load(); replies++ {
				for ; sent == replies || (sent < replies+depth && !hasChanged.Load()); sent++ {
					_ = c.Send("INCR", key) // the replies end too
				}
				if reply, err := c.Read(); err != nil || reply.IsError() {
					if key == "transfer" {
						t.Errorf("after %d replies: %s, %v", replies, reply, err)
					}
					return
				}
			}
		})
		oracle.Eventually(t, "some writes", func() bool { return len(g.Must(t, "GET", key).Text) > 2 })
		change()
		hasChanged.Store(true)
		running.Wait()
		if executed := string(g.Must(t, "GET", key).Text); executed != strconv.Itoa(replies) {
			t.Errorf("%s: %s commands were executed, and %d answered", key, executed, replies)
		}
	}
	operator := g.dial(g.leader.ProxyAddr)
	check("transfer", func() { transfer(t, operator, g.third) })
	oracle.WantPart(t, operator, "master", "ROLE")

	check("shutdown", func() { g.follower.Stop(t) })
}

func TestPortsWithTLS(t *testing.T) {
	t.Parallel()
	authority := certtest.NewAuthority(t)
	node, alice := authority.Issue("node"), authority.Issue("alice")
	args := []string{
		"--port", "0", "--tls-replication", "yes", "--tls-auth-clients-user", "CN",
		"--tls-cert-file", node.Cert, "--tls-key-file", node.Key, "--tls-ca-cert-file", authority.File,
		"--user", "alice", "on", "+@all", "~*",
	}
	options := grouptest.Options{ClientPorts: true, ElectionTimeout: grouptest.SteadyTimeout, Args: args}
	nodes := grouptest.New(t, options)
	for _, n := range nodes.Nodes {
		n.Args = []string{"--tls-port", n.Port}
		n.Start(t)
	}
	g := newGroup(t, nodes)
	admin := g.leader.Client(t)
	config, err := (&tlsconf.Client{CACert: authority.File, Cert: alice.Cert, Key: alice.Key}).Config()
	if err != nil {
		t.Fatal(err)
	}
	secure := func(address string) (*oracle.Client, net.Conn) {
		socket := g.dial(address).Conn
		return oracle.NewClient(tls.Client(socket, config)), socket
	}
	for _, n := range []*grouptest.Node{g.leader, g.follower} {
		c, socket := secure(n.ProxyAddr)
		oracle.Want(t, c, "alice", "ACL", "WHOAMI")
		oracle.WantPart(t, c, "addr="+socket.LocalAddr().String(), "CLIENT", "INFO")
		send(t, c, "BLPOP empty 0")
		oracle.Eventually(t, "a blocked client", func() bool { return admin.Info(t, "blocked_clients") == "1" })
		socket.Close()
		oracle.Eventually(t, "no blocked client", func() bool { return admin.Info(t, "blocked_clients") == "0" })

		c, _ = secure(n.SentinelAddr)
		oracle.WantPart(t, c, "sentinel", "ROLE")
		for _, address := range []string{n.ProxyAddr, n.SentinelAddr} {
			if reply, err := g.dial(address).Do("PING"); err == nil {
				t.Errorf("%s answers in plaintext: %s", address, reply)
			}
		}
	}
}

func TestRedisCLISeesACluster(t *testing.T) {
	g := startProcesses(t, grouptest.Options{Args: clusterArgs})
	g.Must(t, "SET", "bar", "2")
	for args, text := range map[string]string{
		"-c -p " + g.follower.Port + " GET bar": "2",
		"--cluster check " + g.follower.Addr:    "All 16384 slots covered",
	} {
		out, err := exec.Command(oracletest.Program(t, "redis-cli"), strings.Fields(args)...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), text) {
			t.Errorf("redis-cli %s: %v\n%s", args, err, out)
		}
	}
}
