package integration_test

import (
	"io"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// startWithPassword returns a server with the password pw, and a client that has authenticated.
func startWithPassword(t *testing.T) (*servertest.Server, *servertest.Client) {
	ts := servertest.Start(t, 2)
	admin := ts.Dial()
	admin.Want("config set requirepass pw", "OK")
	return ts, admin
}

// unfinishedCommand is about as much input as a client can leave in its buffer without authenticating.
var unfinishedCommand = "*10\r\n" + strings.Repeat("$16384\r\n"+strings.Repeat("x", 16384)+"\r\n", 9)

func infoNumber(c *servertest.Client, field string) int {
	n, err := strconv.Atoi(c.InfoField(field))
	if err != nil {
		c.T.Fatalf("%s: %v", field, err)
	}
	return n
}

// awaitEnd reads until the server closes the connection, and returns what it has sent.
func awaitEnd(c *servertest.Client) string {
	text, _ := io.ReadAll(c.Conn) // ends with a reset if the server has left input unread
	return string(text)
}

func TestUnauthenticatedMemory(t *testing.T) {
	const limit, strangers = 4 << 20, 100
	for name, test := range map[string]struct{ input, replies string }{
		"input":       {unfinishedCommand, ""},
		"after RESET": {"AUTH pw\r\nRESET\r\n" + unfinishedCommand, "+OK\r\n+RESET\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				ts, admin := startWithPassword(t)
				ts.Ports.Preauth.SetMemoryLimit(limit)
				admin.Want("set k v", "OK")
				maxmemory := strconv.Itoa(infoNumber(admin, "used_memory") + limit/2)
				admin.Want("config set maxmemory-policy allkeys-lru maxmemory-clients 1mb maxmemory "+maxmemory, "OK")
				for range strangers {
					conn := ts.Dial().Conn // the server may close it at any time
					_, _ = io.WriteString(conn, test.input)
					// A late RESET would make the stranger newer than the client below, which it could then displace.
					_, _ = io.ReadFull(conn, make([]byte, len(test.replies)))
				}
				admin.Await("an eviction", func() bool { return infoNumber(admin, "unauthenticated_evictions") > 0 })
				if used := infoNumber(admin, "unauthenticated_memory"); used > limit {
					t.Errorf("the connections use %d bytes", used)
				}
				admin.Want("set other v", "OK")
				for _, field := range []string{"evicted_keys", "evicted_clients"} {
					if n := infoNumber(admin, field); n != 0 {
						t.Errorf("%s is %d", field, n)
					}
				}
				ts.Dial().Want("auth pw", "OK")
			})
		})
	}
}

// The kernel accepts replies that a client never reads, so they do not reach the output limit.
func TestUnreadRepliesAreCharged(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, admin := startWithPassword(t)
		ts.Ports.Preauth.SetMemoryLimit(8 << 10)
		// The replies have 10 KB. From 16 KB on, the output limit could close the client first, if they were all
		// unsent.
		if _, err := io.WriteString(ts.Dial().Conn, strings.Repeat("PING\r\n", 300)); err != nil {
			t.Fatal(err)
		}
		admin.AwaitField("unauthenticated_evictions", "1")
	})
}

func TestMonitorsGetNothingBeforeAuthentication(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, monitor := startWithPassword(t)
		monitor.Want("monitor", "OK")
		c := ts.Dial()
		c.Want("reset", "RESET")
		c.Line("auth wrong")
		c.Want("auth pw", "OK")
		c.Want("echo in", "in")
		for _, want := range []string{`"auth"`, `"echo"`} {
			if got := monitor.Receive().Str; !strings.Contains(got, want) {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	})
}

// Clients that connect first and authenticate later are not closed, and what follows AUTH is not charged.
func TestManyClientsAuthenticateLate(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const clients = 300
		ts, admin := startWithPassword(t)
		ts.Ports.Preauth.SetMemoryLimit(clients * 3 << 10)
		var pool []*servertest.Client
		for range clients {
			pool = append(pool, ts.Dial())
		}
		admin.AwaitField("unauthenticated_connections", strconv.Itoa(clients))
		value := strings.Repeat("v", 100<<10)
		for _, c := range pool {
			c.SendAll([]string{"AUTH", "pw"}, []string{"SET", "k", value})
		}
		for i, c := range pool {
			if auth, set := c.Receive(), c.Receive(); auth.Str != "OK" || set.Str != "OK" {
				t.Fatalf("client %d got %v and %v", i, auth, set)
			}
		}
		admin.AwaitField("unauthenticated_memory", "0")
	})
}

func TestNewClientReplacesUnauthenticatedOne(t *testing.T) {
	testclock.Real(t) // only epoll can write to a connection while it evicts it
	ts, admin := startWithPassword(t)
	admin.Want("config set maxclients 3", "OK")
	oldest := ts.Dial()
	admin.AwaitField("unauthenticated_connections", "1")
	lazy := ts.Dial()
	admin.AwaitField("unauthenticated_connections", "2")
	if !ts.Ports.HasCapacity() {
		t.Error("the server counts as full")
	}
	ts.Dial().Want("auth pw", "OK")
	if text := awaitEnd(oldest); !strings.HasPrefix(text, "-ERR not authenticated in time") {
		t.Errorf("the oldest connection got %q", text)
	}
	lazy.Want("auth pw", "OK")
	if text := awaitEnd(ts.Dial()); text != "-ERR max number of clients reached\r\n" {
		t.Errorf("with only authenticated clients, a new one got %q", text)
	}
}

func TestAuthTimeout(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, admin := startWithPassword(t)
		silent, loggedOut, loggedIn := ts.Dial(), ts.Dial(), ts.Dial()
		loggedIn.Want("auth pw", "OK")
		loggedOut.Want("auth pw", "OK")
		loggedOut.Want("reset", "RESET")
		admin.Want("config set auth-timeout 1", "OK")
		admin.AwaitField("unauthenticated_timeouts", "2")
		awaitEnd(silent)
		awaitEnd(loggedOut)
		loggedIn.Want("ping", "PONG")
	})
}

func TestRemovedPasswordEndsTheCharge(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, admin := startWithPassword(t)
		// The reply proves that the session exists. One that began without a password would be authenticated for good.
		ts.Dial().Want("ping", "-NOAUTH Authentication required.")
		admin.AwaitField("unauthenticated_connections", "1")
		admin.Want("acl setuser default nopass", "OK")
		admin.AwaitField("unauthenticated_connections", "0")
		admin.Want("config set requirepass other", "OK")
		admin.AwaitField("unauthenticated_connections", "1")
	})
}
