//go:build linux

package groupports

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// giveUp sets a key on each connection, waits as for a timeout, and hangs up. It only half-closes the connections,
// which looks the same to the server, so that awaitEnd can tell when the server is done with them.
func giveUp(value string, clients ...*oracle.Client) {
	for i, c := range clients {
		c.Send("SET", fmt.Sprint("abandoned:", i), value) // fails if the server has closed the connection already
	}
	time.Sleep(500 * time.Millisecond)
	for _, c := range clients {
		c.Conn.(*net.TCPConn).CloseWrite()
	}
}

func awaitEnd(t *testing.T, clients ...*oracle.Client) {
	t.Helper()
	for _, c := range clients {
		c.Conn.SetReadDeadline(time.Now().Add(c.Timeout))
		if _, err := io.Copy(io.Discard, c.Conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("the server has not closed the connection")
		}
	}
}

func TestAbandonedCommandsDoNotRun(t *testing.T) {
	t.Parallel()
	g, leader, follower := startSteady(t, grouptest.Options{Relayed: true, Args: []string{"--io-threads", "2"}})
	established := func(address string) *oracle.Client {
		c := dial(t, address)
		want(t, c, "PING", "PONG")
		return c
	}
	check := func(where string, clients []*oracle.Client) {
		t.Helper()
		awaitEnd(t, clients...)
		if keys := flatten(g.Must(t, "KEYS", "*")); keys != "" {
			t.Errorf("commands have run after waiting %s: %s", where, keys)
			g.Must(t, "FLUSHALL")
		}
		leader = g.AwaitHealthy(t)
		follower = g.Others(leader)[0]
	}

	clients := []*oracle.Client{established(follower.ProxyAddr)}
	follower.Pause(t)
	clients = append(clients, dial(t, follower.ProxyAddr))
	giveUp("v", clients...)
	follower.Resume(t)
	check("on a suspended follower", clients)

	clients = []*oracle.Client{established(follower.ProxyAddr)}
	g.Block(follower, leader)
	giveUp("v", clients...)
	g.Heal()
	check("in the network", clients)

	clients = []*oracle.Client{established(leader.Addr), established(follower.ProxyAddr)}
	leader.Pause(t)
	clients = append(clients, dial(t, leader.Addr), dial(t, leader.ProxyAddr))
	giveUp("v", clients...)
	leader.Resume(t)
	check("on a suspended leader", clients)

	clients = []*oracle.Client{established(leader.Addr), established(follower.ProxyAddr)}
	g.Must(t, "CLIENT", "PAUSE", "600000", "WRITE")
	giveUp(strings.Repeat("v", 200<<10), clients...)
	awaitEnd(t, clients...)
	leader.Client(t).Must(t, "CLIENT", "UNPAUSE")
	check("for a pause", clients)

	// The FIN arrives only with the end of the value.
	large := strings.Repeat("v", 300<<10)
	clients = []*oracle.Client{established(leader.Addr)}
	leader.Pause(t)
	giveUp(large, clients...)
	time.Sleep(500 * time.Millisecond) // an idle node notices a stall later
	leader.Resume(t)
	check("for room in a socket", clients)

	third := g.Others(leader, follower)[0]
	third.Pause(t)
	leader.Kill(t)
	clients = []*oracle.Client{dial(t, follower.ProxyAddr)}
	giveUp("v", clients...)
	clients = append(clients, dial(t, follower.ProxyAddr))
	giveUp(large, clients[1])
	third.Resume(t)
	leader.Start(t)
	check("for an election", clients)
}

// The old write waits for the lock of a list that another client sorts. Whenever the sort ends, the new write must win.
func TestAbandonedWriteWaitsForALock(t *testing.T) {
	t.Parallel()
	_, leader, _ := startSteady(t, grouptest.Options{Args: []string{"--io-threads", "4"}})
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
		sorter, impatient, successor := dial(t, leader.Addr), dial(t, leader.Addr), dial(t, leader.Addr)
		want(t, impatient, "PING", "PONG")
		successor.Must(t, "DEL", test.key, test.list)
		sorter.Must(t, "EVAL", "for i = 1, 1e5 do redis.call('RPUSH', KEYS[1], i * 7919 % 1e5) end", "1", test.list)
		write(sorter, "MULTI\n"+strings.Repeat("SORT "+test.list+" ALPHA STORE sorted\n", 8)+"EXEC")
		time.Sleep(30 * time.Millisecond)
		write(impatient, test.old)
		time.Sleep(150 * time.Millisecond)
		impatient.Conn.(*net.TCPConn).CloseWrite()
		successor.Must(t, "SET", test.key, "new")
		awaitEnd(t, impatient)
		if got := flatten(successor.Must(t, "GET", test.key)); got != "new" {
			t.Errorf("%q has overwritten a later write with %q", test.old, got)
		}
	}
}

// A script sends its commands and closes its side without waiting.
func TestScriptsMayCloseTheirSide(t *testing.T) {
	t.Parallel()
	g, leader, follower := startSteady(t, grouptest.Options{})
	const commands = 3000
	for _, address := range []string{leader.Addr, leader.ProxyAddr, follower.ProxyAddr} {
		c := dial(t, address)
		runScript(t, c, bytes.Repeat(oracle.AppendCommand(nil, "INCR", address), commands))
		for i := range commands {
			wantNext(t, c, strconv.Itoa(i+1))
		}
		wantClosed(t, c)
		g.Must(t, "DEL", address)
	}
}

// Each query waits for the index, which SWAPDB rebuilds, and then runs in the background.
func TestScriptContinuesAfterBackgroundQuery(t *testing.T) {
	t.Parallel()
	g, leader, follower := startSteady(t, grouptest.Options{Args: []string{"--search-timeout", "0"}})
	g.Must(t, "EVAL", "for i = 1, 2000 do redis.call('HSET', i, 'text', 'other') end", "0")
	g.Must(t, "FT.CREATE", "index", "SCHEMA", "text", "TEXT")
	longQuery := strings.Repeat("word ", 300)
	for _, address := range []string{leader.Addr, leader.ProxyAddr, follower.ProxyAddr} {
		const rounds = 3
		round := bytes.Repeat(oracle.AppendCommand(nil, "SWAPDB", "0", "1"), 2)
		round = oracle.AppendCommand(round, "FT.SEARCH", "index", longQuery)
		round = oracle.AppendCommand(round, "INCR", address)
		c := dial(t, address)
		runScript(t, c, bytes.Repeat(round, rounds))
		for i := range rounds {
			wantNext(t, c, "OK")
			wantNext(t, c, "OK")
			wantNext(t, c, "0")
			wantNext(t, c, strconv.Itoa(i+1))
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
	c.Conn.(*net.TCPConn).CloseWrite()
}

func TestDeadFollowerSwallowsNoJobs(t *testing.T) {
	t.Parallel()
	_, leader, follower := startSteady(t, grouptest.Options{})
	admin := leader.Client(t)
	send(t, dial(t, follower.ProxyAddr), "BRPOP jobs 0")
	awaitBlocked(t, admin, 1)
	follower.Pause(t)
	defer follower.Resume(t)
	awaitBlocked(t, admin, 0)
	admin.Must(t, "LPUSH", "jobs", "a")
	want(t, admin, "LLEN jobs", "1")
}

func awaitBlocked(t *testing.T, admin *oracle.Client, n int) {
	t.Helper()
	oracle.Eventually(t, fmt.Sprint(n, " blocked clients"), func() bool {
		return admin.Info(t, "blocked_clients") == strconv.Itoa(n)
	})
}

// The first worker of each queue hangs up while the leader cannot hear of it. The job must go to the second.
func TestUnreportedHangupSwallowsNoJobs(t *testing.T) {
	t.Parallel()
	g, leader, follower := startSteady(t, grouptest.Options{Relayed: true})
	admin := leader.Client(t)
	admin.Must(t, "XGROUP", "CREATE", "stream", "g", "$", "MKSTREAM")
	for _, stall := range []struct{ begin, end func() }{
		{func() { g.Block(follower, leader) }, g.Heal},
		{func() { follower.Pause(t) }, func() { follower.Resume(t) }},
	} {
		var workers []*oracle.Client
		for _, line := range []string{"BRPOP list 0", "XREADGROUP GROUP g c BLOCK 0 STREAMS stream >"} {
			for range 2 {
				c := dial(t, follower.ProxyAddr)
				send(t, c, line)
				workers = append(workers, c)
				awaitBlocked(t, admin, len(workers))
			}
		}
		stall.begin()
		workers[0].Conn.Close()
		workers[2].Conn.Close()
		time.Sleep(300 * time.Millisecond) // a very recent hangup may be missed
		send(t, admin, "LPUSH list job")
		send(t, admin, "XADD stream * job 1")
		wantNext(t, admin, "1")
		wantNext(t, admin, "-")
		stall.end()
		wantNext(t, workers[1], "job")
		wantNext(t, workers[3], "job")
		awaitBlocked(t, admin, 0)
	}
}

// The FIN arrives only after the pipeline, which is larger than the socket's buffer.
func TestHangupBehindAPipelineSwallowsNoJobs(t *testing.T) {
	t.Parallel()
	_, leader, follower := startSteady(t, grouptest.Options{})
	admin := leader.Client(t)
	large := strings.Repeat("0123456789", 200_000)
	for _, address := range []string{leader.Addr, follower.ProxyAddr} {
		gone, worker := dial(t, address), dial(t, address)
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
		wantNext(t, worker, "job")
		wantNext(t, worker, large)
	}
}

func TestPipelineBehindABlockedCommandIsLimited(t *testing.T) {
	t.Parallel()
	_, leader, follower := startSteady(t, grouptest.Options{Args: []string{"--client-query-buffer-limit", "1mb"}})
	admin := leader.Client(t)
	for i, address := range []string{leader.Addr, follower.ProxyAddr} {
		c := dial(t, address)
		send(t, c, "BLPOP jobs 0")
		awaitBlocked(t, admin, 1)
		go c.Conn.Write(bytes.Repeat([]byte("PING\r\n"), 300_000))
		awaitBlocked(t, admin, 0)
		if got := admin.Info(t, "client_query_buffer_limit_disconnections"); got != strconv.Itoa(i+1) {
			t.Errorf("%s disconnections are counted, want %d", got, i+1)
		}
	}
}

func TestClientsShareOneLink(t *testing.T) {
	t.Parallel()
	g, _, follower := startSteady(t, grouptest.Options{Relayed: true})
	// One client does not read its replies, and the leader does not read the commands of another.
	slow, blocked := dial(t, follower.ProxyAddr), dial(t, follower.ProxyAddr)
	slow.Must(t, "SETRANGE", "large", "1000000", "x")
	for range 20 {
		send(t, slow, "GET large")
	}
	send(t, blocked, "WAIT 9 0")
	go blocked.Send("ECHO", strings.Repeat("x", 1<<20))

	g.RefuseNewConnections()
	defer g.Heal()
	var clients []*oracle.Client
	for range 300 {
		c := dial(t, follower.ProxyAddr)
		send(t, c, "PING")
		clients = append(clients, c)
	}
	for _, c := range clients {
		wantNext(t, c, "PONG")
	}
}
