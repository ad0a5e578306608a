package robustness

import (
	"errors"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
)

func TestMaxClients(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{Args: []string{"--maxclients", "5"}})
		var clients []*oracle.Client
		for range 5 {
			c := s.Client(t)
			c.Must(t, "PING")
			clients = append(clients, c)
		}
		late := s.Client(t)
		text, _ := io.ReadAll(late.Conn)
		if string(text) != "-ERR max number of clients reached\r\n" {
			t.Errorf("the sixth client received %q", text)
		}
		if n := clients[0].Info(t, "rejected_connections"); n != "1" {
			t.Errorf("rejected_connections is %s", n)
		}
		for _, c := range clients[1:] {
			c.Must(t, "PING")
		}
		clients[4].Close()
		oracle.Eventually(t, "a place for another client", func() bool {
			c, err := s.Dial()
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			r, err := c.Do("PING")
			return err == nil && !r.IsError()
		})
	})
}

// A client that requests large replies and never reads them is disconnected, and its output buffer is freed.
func TestOutputBufferLimit(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{Args: []string{"--client-output-buffer-limit", "normal 4mb 0 0"}})
		watcher, greedy := s.Client(t), s.Client(t)
		watcher.Must(t, "SET", "big", strings.Repeat("x", 1<<20))
		greedy.Must(t, "CLIENT", "SETNAME", "greedy")
		before := usedMemory(t, watcher)
		var out []byte
		for range 100 {
			out = oracle.AppendCommand(out, "GET", "big")
		}
		if err := greedy.Write(out); err != nil {
			t.Fatal(err)
		}
		oracle.Eventually(t, "the end of the greedy client", func() bool {
			return !strings.Contains(string(watcher.Must(t, "CLIENT", "LIST").Text), "name=greedy")
		})
		oracle.Eventually(t, "the line in the log", func() bool {
			return strings.Contains(s.Log.String(), "overcoming of output buffer limits")
		})
		oracle.Eventually(t, "the release of the memory", func() bool { return usedMemory(t, watcher) < before+8<<20 })
	})
}

func usedMemory(t *testing.T, c *oracle.Client) int64 {
	t.Helper()
	n, err := strconv.ParseInt(c.Info(t, "used_memory"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// A client that never completes its request is disconnected at the query buffer limit.
func TestQueryBufferLimit(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{Args: []string{"--client-query-buffer-limit", "1mb"}})
		c := s.Client(t)
		err := c.Write([]byte("*2\r\n$4\r\nECHO\r\n$8000000\r\n" + strings.Repeat("x", 4<<20)))
		if err == nil {
			c.Conn.SetReadDeadline(time.Now().Add(time.Minute))
			_, err = io.ReadAll(c.Conn)
		}
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			t.Error("the connection is still open")
		}
		s.Client(t).Must(t, "PING")
		oracle.Eventually(t, "the line in the log", func() bool {
			return strings.Contains(s.Log.String(), "Closing client that reached max query buffer length")
		})
	})
}

// An HTTP request is treated as a cross-protocol scripting attack. It is logged, and later commands on the connection
// are not executed.
func TestCrossProtocolScripting(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		for _, request := range []string{"POST / HTTP/1.1\r\n", "Host: victim\r\n"} {
			c := s.Client(t)
			if err := c.Write([]byte(request + "SET evil 1\r\n")); err != nil {
				t.Fatal(err)
			}
			c.Conn.SetReadDeadline(time.Now().Add(time.Minute))
			if text, err := io.ReadAll(c.Conn); len(text) > 0 {
				t.Errorf("%q is answered %q, %v", request, text, err)
			}
		}
		c := s.Client(t)
		if n, _ := c.Must(t, "EXISTS", "evil").Int(); n != 0 {
			t.Error("the command behind the HTTP request was run")
		}
		oracle.Eventually(t, "the line in the log", func() bool {
			return strings.Contains(s.Log.String(), "Possible SECURITY ATTACK detected")
		})
	})
}

// At the memory limit, without eviction, writes are rejected and reads are served. Deleting keys allows writes again.
func TestOutOfMemory(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{Args: []string{"--maxmemory", "30mb", "--maxmemory-policy", "noeviction"}})
		c := s.Client(t)
		value, stored := strings.Repeat("v", 10_000), 0
		for ; stored < 10_000; stored++ {
			r, err := c.Do("SET", "key:"+strconv.Itoa(stored), value)
			if err != nil {
				t.Fatal(err)
			}
			if r.IsError() {
				const want = "-OOM command not allowed when used memory > 'maxmemory'.\r\n"
				if string(r.Raw) != want {
					t.Fatalf("a write at the limit gives %q", r.Raw)
				}
				break
			}
		}
		// 30 MB holds fewer than 3,000 values of 10 KB; allow for overhead.
		if stored < 1000 || stored > 3200 {
			t.Errorf("%d values of 10,000 bytes were stored in 30 MB", stored)
		}
		if got := c.Must(t, "GET", "key:0"); string(got.Text) != value {
			t.Error("a read at the limit does not give the value")
		}
		c.Must(t, "DEL", "key:0", "key:1", "key:2", "key:3", "key:4", "key:5", "key:6", "key:7", "key:8", "key:9")
		c.AwaitAccepted(t, "^OOM", "SET", "again", "x")
		if n := c.Info(t, "evicted_keys"); n != "0" {
			t.Errorf("%s keys were evicted", n)
		}
	})
}

// Active expiration removes an untouched key even while a client keeps the server busy. Each attempt starts from an
// idle server.
func TestExpiryWithBusyClient(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		c := oracle.Start(t, bin, oracle.Options{}).Client(t)
		for range 10 {
			time.Sleep(200 * time.Millisecond)
			c.Must(t, "SET", "key", "value", "PX", "1")
			oracle.Eventually(t, "the end of the key", func() bool {
				n, _ := c.Must(t, "DBSIZE").Int()
				return n == 0
			})
		}
	})
}
