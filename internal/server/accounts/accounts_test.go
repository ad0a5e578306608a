package accounts_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/observe/metrics"
	"vermilion/internal/server/accounts"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

const (
	tenant  = " on >pw ~* &* +@all -@admin"
	tooMany = " max number of clients reached for this user (max-connections)"
)

func logIn(ts *servertest.Server, user string) *servertest.Client {
	c := ts.Dial()
	c.Want("auth "+user+" pw", "OK")
	return c
}

// figures holds the numbers of an INFO reply, with names such as "connected_clients" and "user_a.commands".
type figures map[string]int64

func readFigures(c *servertest.Client) figures {
	all := figures{}
	for line := range strings.SplitSeq(c.Line("info all").Str, "\r\n") {
		name, value, _ := strings.Cut(line, ":")
		for part := range strings.SplitSeq(value, ",") {
			if label, number, ok := strings.Cut(part, "="); ok {
				all[name+"."+label], _ = strconv.ParseInt(number, 10, 64)
			} else {
				all[name], _ = strconv.ParseInt(part, 10, 64)
			}
		}
	}
	return all
}

func (f figures) sum(prefix, suffix string) (total, terms int64) {
	for name, n := range f {
		if strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix) {
			total, terms = total+n, terms+1
		}
	}
	return total, terms
}

// wantSums checks that the accounts add up to the counters of the server. No other client may be running commands.
func wantSums(t *testing.T, c *servertest.Client) figures {
	t.Helper()
	f := readFigures(c)
	denials, _ := f.sum("acl_access_denied_", "")
	usec, commands := f.sum("cmdstat_", ".usec")
	for label, want := range map[string]int64{
		"commands": f["total_commands_processed"], "connections": f["connected_clients"], "denials": denials, "usec": usec,
		"net_input_bytes": f["total_net_input_bytes"], "net_output_bytes": f["total_net_output_bytes"],
	} {
		got, users := f.sum("user_", "."+label)
		got += f["no_user."+label]
		rounding := int64(0)
		if label == "usec" {
			rounding = max(commands, users+1)
		}
		if got < want-rounding || got > want+rounding {
			t.Errorf("%s: the accounts have %d, and the server has %d", label, got, want)
		}
	}
	return f
}

func (f figures) want(t *testing.T, want figures) {
	t.Helper()
	for name, n := range want {
		if got, ok := f[name]; !ok || got != n {
			t.Errorf("%s: got %d, want %d", name, got, n)
		}
	}
}

func TestAccountsAddUp(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const clients, rounds = 4, 20
	ts := servertest.StartConfigured(t, 3, func(cfg *config.Config) { cfg.AuthTimeout = 0 })
	admin := ts.Dial()
	for _, user := range []string{"a", "b", "gone"} {
		admin.Want("acl setuser "+user+tenant, "OK")
	}
	admin.Want("config set requirepass pw", "OK")
	var all sync.WaitGroup
	for range clients {
		c := logIn(ts, "a")
		all.Go(func() {
			for range rounds { // 8 commands that count, and a denial
				c.Do("EVAL", "redis.call('incr', KEYS[1]) return redis.call('get', KEYS[1])", "1", "n")
				for _, line := range []string{"set k v", "multi", "incr n", "get k", "exec", "config get port", "nosuch"} {
					c.Line(line)
				}
			}
		})
	}
	all.Wait()
	waiter, subscriber, stranger := logIn(ts, "b"), logIn(ts, "b"), ts.Dial()
	subscriber.Line("subscribe news")
	waiter.Send("BLPOP", "jobs", "0")
	admin.AwaitField("blocked_clients", "1")
	gone := logIn(ts, "gone")
	gone.Want("rpush jobs x", "1")
	gone.Want("publish news y", "1")
	waiter.Receive()
	subscriber.Receive()
	waiter.Want("blpop jobs 0.001", "null")
	for _, line := range []string{"get k", "auth b wrong", "auth nobody pw"} {
		stranger.Line(line)
	}
	wantSums(t, admin).want(t, figures{
		"user_a.commands": clients * (1 + 8*rounds), "user_a.denials": clients * rounds, "user_a.connections": clients,
		"user_b.commands": 5, "user_b.denials": 1, "user_gone.commands": 3,
		"no_user.commands": 2, "no_user.denials": 1, "no_user.connections": 1,
	})
	admin.Want("acl deluser gone", "1")
	admin.Want("acl setuser gone"+tenant, "OK")
	wantSums(t, admin).want(t, figures{"user_gone.commands": 0, "user_gone.connections": 0, "no_user.commands": 5})
	admin.Want("config resetstat", "OK")
	wantSums(t, admin).want(t, figures{"user_a.commands": 0, "user_a.connections": clients})
	logIn(ts, "default").Want("acl setuser gone +acl", "OK")
	logIn(ts, "gone").Want("acl deluser gone", "1")
	admin.AwaitField("connected_clients", strconv.Itoa(clients+5))
	wantSums(t, admin)
}

func TestBackgroundQueryIsCharged(t *testing.T) {
	testclock.Real(t) // computing must take time
	c := servertest.Start(t, 1).Dial()
	c.Want("ft.create i schema t text", "OK")
	c.Do("FT.SEARCH", "i", strings.Repeat("word ", 300)) // too long for the event loop
	if wantSums(t, c)["cmdstat_FT.SEARCH.usec"] == 0 {
		t.Errorf("the query has taken no time:\n%s", c.Line("info commandstats").Str)
	}
}

func TestLoginInsidePipeline(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		admin, c := ts.Dial(), ts.Dial()
		admin.Want("acl setuser a"+tenant, "OK")
		admin.Want("acl setuser b"+tenant, "OK")
		const ofA, ofB = "ECHO 12345\r\nAUTH b pw\r\n", "PING\r\nPING\r\n"
		io.WriteString(c.Conn, "AUTH a pw\r\n"+ofA+ofB)
		for range 5 {
			c.Receive()
		}
		wantSums(t, admin).want(t, figures{
			"user_a.net_input_bytes": int64(len(ofA)), "user_a.net_output_bytes": int64(len("$5\r\n12345\r\n+OK\r\n")),
			"user_b.net_input_bytes": int64(len(ofB)), "user_b.net_output_bytes": int64(2 * len("+PONG\r\n")),
			"user_a.commands": 2, "user_b.commands": 3, "user_a.connections": 0, "user_b.connections": 1,
		})
	})
}

func TestNamesStayText(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		const name = "a:b,c=\"#%\xff"
		c.Do("ACL", "SETUSER", name, "on", "nopass", "+@all")
		readFigures(c).want(t, figures{"user_a%3Ab%2Cc%3D%22%23%25%FF.commands": 0})
		c.Want("config set slowlog-log-slower-than 0", "OK")
		for _, step := range []struct {
			command []string
			want    string
		}{
			{[]string{"PING"}, ""},
			{[]string{"AUTH", name, "x"}, "(user " + name + ")"},
			{[]string{"CLIENT", "SETNAME", "worker"}, "worker (user " + name + ")"},
		} {
			c.Do(step.command...)
			if entry := c.Line("slowlog get 1").Elems[0].Elems; len(entry) != 6 || entry[5].Str != step.want {
				t.Errorf("%q: got the entry %v", step.command, entry)
			}
		}
	})
}

func TestMetricsAreBounded(t *testing.T) {
	var r accounts.Report
	for i := range int64(10_000) {
		usage := accounts.Usage{CommandNs: i * 1e9, Connections: 10_000 - i}
		r.Users = append(r.Users, accounts.Statement{User: fmt.Sprint("u\"", i), Usage: usage})
	}
	set := metrics.NewSet()
	r.AddMetrics(set)
	lines := strings.Split(string(set.Text()), "\n")
	for _, want := range []string{
		`vermilion_user_cpu_seconds_total{user="u\"9999"} 9999`, `vermilion_user_connections{user="u\"0"} 10000`,
		`vermilion_user_commands_total{user="(no user)"} 0`, "vermilion_users_omitted 9800",
	} {
		if !slices.Contains(lines, want) || len(lines) > 2000 {
			t.Errorf("got %d lines, want fewer than 2000, with %s", len(lines), want)
		}
	}
}

// The connections that a user leaks beyond its limit give way to others, whether or not they could go on as the default
// user.
func TestLeakLocksNobodyOut(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const limit, maxclients = 3, 12
		for _, defaultRule := range []string{"nopass", ">pw"} {
			ts := servertest.StartConfigured(t, 2, func(cfg *config.Config) { cfg.Maxclients, cfg.AuthTimeout = maxclients, 0 })
			admin := ts.Dial()
			admin.Want("acl setuser leaky"+tenant+" max-connections="+strconv.Itoa(limit), "OK")
			admin.Want("acl setuser other"+tenant, "OK")
			admin.Want("acl setuser default "+defaultRule, "OK")
			var placed []*servertest.Client
			for range limit {
				placed = append(placed, logIn(ts, "leaky"))
			}
			for range maxclients {
				c := ts.Dial()
				c.Want("auth leaky pw", "-ERR"+tooMany)
				c.Want("hello 3 auth leaky pw", "-ERR"+tooMany)
				c.Want("get k", "-NOAUTH Authentication required.")
			}
			other := logIn(ts, "other")
			other.Want("auth leaky pw", "-ERR"+tooMany)
			other.Want("acl whoami", "other")
			logIn(ts, "default").Want("dbsize", "0")
			placed[0].Want("auth leaky pw", "OK")
			readFigures(admin).want(t, figures{
				"user_leaky.connections": limit, "user_leaky.connection_refusals": 2*maxclients + 1,
			})
			placed[0].Want("reset", "RESET")
			placed[1].Conn.Close()
			admin.Await("two free places", func() bool {
				return readFigures(admin)["user_leaky.connections"] == limit-2
			})
			other.Want("auth leaky pw", "OK")
		}
	})
}

func TestLimitOfDefaultUser(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartConfigured(t, 2, func(cfg *config.Config) { cfg.AuthTimeout = 0 })
		first := ts.Dial()
		first.Want("acl setuser other"+tenant, "OK")
		first.Want("acl setuser default max-connections=1", "OK")
		logIn(ts, "other").Want("get k", "null")
		c := ts.Dial()
		c.Want("get k", "-ERR"+tooMany)
		c.Want("ping", "PONG") // or a Sentinel would take the server for dead
		if c.InfoField("role") != "master" {
			t.Error("INFO is refused")
		}
		c.Want("multi", "OK") // or the next commands could run outside the transaction
		c.Want("set k v", "-ERR"+tooMany)
		c.Want("exec", "-EXECABORT Transaction discarded because of previous errors.")
		c.Want("auth default x", "OK") // it is an administrator
		c.Want("get k", "-ERR"+tooMany)
		if got := first.InfoField("unauthenticated_connections"); got != "1" {
			t.Errorf("%s connections give way to others, want 1", got)
		}
		c.Want("client kill user default", "1")
		c.Want("get k", "null")
	})
}

// Each pause of a client must neither read more of its input nor drop any, even if the replies cannot be delivered.
func TestDelayedInputIsKept(t *testing.T) {
	testclock.Real(t) // computing must take time
	ts := servertest.Start(t, 2)
	admin := ts.Dial()
	admin.Want("acl setuser u"+tenant+" max-cpu-percent=90", "OK")
	admin.Want("config set client-query-buffer-limit 1mb", "OK")
	pipeline := func(key string, n, size int) (input []byte) {
		for i := range n {
			input = resp.AppendCommand(input, "XADD", key, fmt.Sprint("1-", i), "f", strings.Repeat("x", size))
		}
		return input
	}
	large := logIn(ts, "u")
	go large.Conn.Write(pipeline("large", 6000, 500)) // an entry that is out of order would be refused
	for range 6000 {
		large.Receive()
	}
	admin.Want("xlen large", "6000")

	closed := logIn(ts, "u")
	closed.Conn.Write(pipeline("closed", 500, 1))
	closed.Conn.Close()
	halfClosed := logIn(ts, "u")
	halfClosed.Conn.Write(pipeline("half", 500, 1))
	halfClosed.Conn.(interface{ CloseWrite() error }).CloseWrite()
	for range 500 {
		halfClosed.Receive()
	}
	admin.AwaitField("connected_clients", "2")
	admin.Want("xlen closed", "500")
}

func TestLimitsAreSaved(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.acl")
	os.WriteFile(path, nil, 0o600)
	c := servertest.StartConfigured(t, 1, func(cfg *config.Config) { cfg.Aclfile = path }).Dial()
	c.Want("acl setuser u"+tenant, "OK")
	list, user := servertest.Flat(c.Line("acl list")), servertest.Flat(c.Line("acl getuser u"))
	c.Want("acl setuser u max-connections=2 max-cpu-percent=20", "OK")
	c.Want("acl save", "OK")
	c.Want("acl deluser u", "1")
	c.Want("acl load", "OK")
	c.Want("acl getuser u", strings.TrimSuffix(user, "]")+"$max-connections :2 $max-cpu-percent :20 ]")
	c.Want("acl setuser u max-connections=0 max-cpu-percent=0", "OK")
	c.Want("acl getuser u", user)
	c.Want("acl list", list)
	c.Want("acl save", "OK")
	redis := oracletest.StartReal(t, oracletest.Redis88, "--aclfile", path)
	if got := servertest.FlatOracle(redis.Do("ACL", "LIST")); got != list {
		t.Errorf("Redis has the users %s, want %s", got, list)
	}
}
