package integration_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

// clientLines returns the lines of CLIENT LIST.
func clientLines(c *servertest.Client) []string {
	return strings.Split(strings.TrimSuffix(c.Do("CLIENT", "LIST").Str, "\n"), "\n")
}

// sendPartial sends the start of a command with an argument of size bytes, and waits until the server has read it.
func sendPartial(ts *servertest.Server, admin *servertest.Client, size int) (c *servertest.Client, id string) {
	ts.T.Helper()
	c = ts.Dial()
	id = strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10)
	_, err := c.Conn.Write([]byte("*2\r\n$3\r\nGET\r\n$" + strconv.Itoa(size) + "\r\n" + strings.Repeat("x", size)))
	if err != nil {
		ts.T.Fatal(err)
	}
	admin.Await("a large query buffer", func() bool {
		f := servertest.ClientFields(admin.Do("CLIENT", "LIST", "ID", id).Str)
		return f["qbuf"] == strconv.Itoa(size)
	})
	return c, id
}

// TestFreedInputIsNotCounted checks that a client's input buffer stops counting as its memory when it is freed.
func TestFreedInputIsNotCounted(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		admin := ts.Dial()
		for _, size := range []int{5 << 10, 100 << 10} {
			c, id := sendPartial(ts, admin, size)
			memory := func() int {
				n, _ := strconv.Atoi(servertest.ClientFields(admin.Do("CLIENT", "LIST", "ID", id).Str)["tot-mem"])
				return n
			}
			if n := memory(); n < size {
				t.Errorf("tot-mem=%d with %d bytes of input", n, size)
			}
			if _, err := c.Conn.Write([]byte("\r\n")); err != nil || !c.Receive().Null {
				t.Fatalf("completing the command: %v", err)
			}
			if n := memory(); n > 4<<10 {
				t.Errorf("tot-mem=%d after a command of %d bytes", n, size)
			}
		}
	})
}

func TestLargestClientsAreEvicted(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		admin := ts.Dial()
		admin.Want("client no-evict on", "OK")
		small, _ := sendPartial(ts, admin, 200<<10)
		large, _ := sendPartial(ts, admin, 2<<20)
		exempt := ts.Dial()
		exempt.Want("client no-evict on", "OK")
		exempt.Want("setrange big 4000000 x", "4000001") // its buffer has been freed
		admin.Want("config set maxmemory-clients 1mb", "OK")
		if !large.Closed() {
			t.Error("the largest client got a reply")
		}
		if n := admin.InfoField("evicted_clients"); n != "1" {
			t.Errorf("%s clients were evicted, want 1", n)
		}
		if _, err := small.Conn.Write([]byte("\r\n")); err != nil || !small.Receive().Null {
			t.Errorf("the small client: %v", err)
		}
		// From now on, no client can use that much memory.
		c := ts.Dial()
		c.Want("multi", "OK")
		for queued := 0; queued < 4; queued++ {
			if _, err := c.Conn.Write(resp.AppendCommand(nil, "SET", "k", strings.Repeat("x", 300<<10))); err != nil || c.Closed() {
				break
			}
			if queued == 3 {
				t.Error("a transaction above the limit was queued")
			}
		}
		admin.Want("config resetstat", "OK")
		admin.Want("config set maxmemory-clients 0", "OK")
		if n := admin.InfoField("evicted_clients"); n != "0" {
			t.Errorf("evicted_clients:%s after CONFIG RESETSTAT", n)
		}
	})
}

// A client that pushed messages take over the limit is evicted before the next command, even if it sends none itself.
func TestMessagesEvict(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const limit = 1 << 20
		ts := servertest.Start(t, 1)
		caller, reader := ts.Dial(), ts.Dial()
		id := strconv.FormatInt(reader.Do("CLIENT", "ID").Int, 10)
		reader.Do("SUBSCRIBE", "__redis__:invalidate")
		caller.Want("config set maxmemory-clients 1mb", "OK")
		caller.Want("client tracking on bcast redirect "+id, "OK")
		caller.Want("debug pause-cron 1", "OK")
		defer caller.Want("debug pause-cron 0", "OK")
		script := caller.Do("SCRIPT", "LOAD", "redis.call('incr', '"+strings.Repeat("k", limit/16)+"')").Str
		for ; ; caller.Do("EVALSHA", script, "0") {
			line := caller.Do("CLIENT", "LIST", "ID", id).Str
			if line == "" {
				return
			}
			if n, err := strconv.Atoi(servertest.ClientFields(line)["tot-mem"]); err != nil || n >= limit {
				t.Fatalf("a client with %d bytes is still there (%v)", n, err)
			}
		}
	})
}

// The client memory total matches CLIENT LIST, and returns to zero when the clients disconnect.
func TestClientMemoryAddsUp(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		admin := ts.Dial()
		w := ts.Space.NewWorker()
		sum := func() (all, exempt, counted, countedSpared int64) {
			w.CloseGate()
			defer w.Leave()
			defer w.OpenGate()
			counted, countedSpared = ts.ClientMemory()
			for _, s := range ts.Clients() {
				all += s.MemoryUsage()
				if strings.Contains(servertest.ClientFields(string(s.AppendInfo(nil, 0, nil)))["flags"], "e") {
					exempt += s.MemoryUsage()
				}
			}
			return all, exempt, counted, countedSpared
		}
		check := func(when string) {
			t.Helper()
			if a, b, c, d := sum(); a != c || b != d {
				t.Errorf("%s: sessions use %d bytes (%d exempt), but the counters have %d (%d)", when, a, b, c, d)
			}
		}
		one, _ := sendPartial(ts, admin, 300<<10)
		two, _ := sendPartial(ts, admin, 100<<10)
		three := ts.Dial()
		three.Want("client no-evict on", "OK")
		three.Want("watch a b c", "OK")
		check("with clients")
		admin.Want("client no-evict on", "OK")
		three.Want("client no-evict off", "OK")
		check("after CLIENT NO-EVICT")
		admin.Want("reset", "RESET")
		check("after RESET")
		for _, c := range []*servertest.Client{one, two, three} {
			c.Conn.Close()
		}
		admin.AwaitField("connected_clients", "1")
		check("when they have gone")
	})
}

// A command with a huge reply stops early once the reply exceeds the output limit.
func TestHugeRepliesStop(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		admin := ts.Dial()
		admin.Want(`config set client-output-buffer-limit "normal 1000000 0 0"`, "OK")
		admin.Want("hset h f v", "1")
		admin.Want("sadd s m", "1")
		admin.Want("zadd z 1 m", "1")
		for _, line := range []string{"hrandfield h -999999999", "srandmember s -999999999", "zrandmember z -999999999 withscores"} {
			c := ts.Dial()
			c.Send(servertest.Words(line)...)
			if !c.Closed() {
				t.Errorf("%s got a reply", line)
			}
		}
	})
}

// TestOutputLimitsAgainstRedis compares the limits and reply sizes at which a client still gets its reply.
func TestOutputLimitsAgainstRedis(t *testing.T) {
	served := func(dial func() *servertest.Client) (seen []string) {
		for _, limit := range []string{"normal 3 2 1", "normal 20000 0 0", "normal 100000 0 0", "normal 0 3 100", "normal 0 0 0"} {
			setter := dial() // a new client each time, so that it can still change the limit
			setter.Want(`config set client-output-buffer-limit "`+limit+`"`, "OK")
			for _, size := range []int{1, 1000, 15000, 17000, 30000, 90000, 200000} {
				c := dial()
				c.Send("ECHO", strings.Repeat("x", size))
				if _, err := c.Reader.Read(); err == nil {
					seen = append(seen, limit+": "+strconv.Itoa(size))
				}
			}
		}
		return seen
	}
	oracle := oracletest.Start(t)
	want := served(func() *servertest.Client { return servertest.DialOracle(t, oracle) })
	if diff := cmp.Diff(want, served(servertest.Start(t, 2).Dial)); diff != "" {
		t.Errorf("output differs from Redis (-):\n%s", diff)
	}
}
