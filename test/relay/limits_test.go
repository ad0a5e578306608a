package relay

import (
	"bytes"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/protocol/relay"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

func startWithUsers(t *testing.T, s *stage) *program {
	t.Helper()
	s.Must(t, "ACL", "SETUSER", "app", "on", ">pw", "~app:*", "&app:*", "+@all", "-@dangerous")
	s.Must(t, "ACL", "SETUSER", "other", "on", ">pw", "~*", "+@all")
	s.AwaitSameDigest(t)
	return s.startRelay("--user", "app", "--password", "pw")
}

func TestClientHasOnlyItsOwnRights(t *testing.T) {
	simulate(t, grouptest.Options{Password: "secret"}, func(t *testing.T, s *stage) {
		address := startWithUsers(t, s).addr
		anonymous, app, other := s.dial(address), s.dial(address), s.dial(address)
		app.Must(t, "AUTH", "app", "pw")
		other.Must(t, "AUTH", "other", "pw")
		oracle.Want(t, other, "OK", "SET", "foreign", "v")
		for range 2 {
			oracle.WantError(t, anonymous, "NOAUTH", "GET", "app:k")
			oracle.WantError(t, app, "NOPERM", "GET", "foreign")
			oracle.WantError(t, app, "data port", "RAFT", "RELAY", "LINK")
			oracle.WantPart(t, app, "addr="+s.app.IP(), "CLIENT", "INFO")
			s.failOver(func() {})
		}
		wantClosed(t, other)
		oracle.WantError(t, s.dial(s.AwaitLeader(t).Addr), "NOAUTH", "RAFT", "RELAY", "LINK")
	})
}

func TestRevokedUserLosesItsSessions(t *testing.T) {
	simulate(t, grouptest.Options{Password: "secret"}, func(t *testing.T, s *stage) {
		address := startWithUsers(t, s).addr
		app := s.dial(address)
		app.Must(t, "AUTH", "app", "pw")
		leader := s.AwaitLeader(t)
		follower := s.Others(leader)[0]
		other := s.dial(follower.ProxyAddr)
		other.Must(t, "AUTH", "other", "pw")
		s.Must(t, "ACL", "SETUSER", "disabled", "on", ">pw", "+@all")
		disabled := s.dial(follower.ProxyAddr)
		disabled.Must(t, "AUTH", "disabled", "pw")

		s.Block(leader, follower) // the proxy port does not hear that the sessions have been closed
		s.Must(t, "ACL", "SETUSER", "disabled", "off")
		oracle.Want(t, s, "1", "CLIENT", "KILL", "USER", "disabled")
		s.Must(t, "ACL", "DELUSER", "app", "other")
		s.world.Reset(host(leader), host(follower))
		s.Heal()
		wantClosed(t, app)
		wantClosed(t, other)
		wantClosed(t, disabled)
		oracle.AwaitPart(t, leader, "raft_relay_links:0", "INFO", "raft")
	})
}

// A relay is a client like any other, so the leader checks the state that it presents.
func TestStateFromARelayIsChecked(t *testing.T) {
	simulate(t, grouptest.Options{Password: "secret"}, func(t *testing.T, s *stage) {
		startWithUsers(t, s)
		const app, other = `"617070"`, `"6f74686572"`
		settings := func(user, more string) []byte {
			return relay.AppendEntry(nil, "settings", `{"ID":68719476999,"Authenticated":true,"User":`+user+more+`}`)
		}
		for _, c := range []struct {
			state []byte
			want  relay.Kind
		}{
			{settings(other, ""), relay.KindClose},
			{settings(app, `,"DB":99`), relay.KindClose},
			{settings(app, `,"Name":"a b"`), relay.KindClose},
			{settings(app, `,"Newer":true`), relay.KindClose},
			{relay.AppendEntry(settings(app, ""), "newer", "1"), relay.KindClose},
			{relay.AppendEntry(settings(app, ""), "tracking", "{"), relay.KindClose},
			{settings(app, ""), relay.KindOutput},
		} {
			if got := s.resumeByHand(c.state); got != c.want {
				t.Errorf("the answer to %q is of the kind %d, want %d", c.state, got, c.want)
			}
		}
	})
}

// resumeByHand resumes a session on a link of the user app, sends PING, and returns the kind of the first answer.
func (s *stage) resumeByHand(state []byte) relay.Kind {
	t := s.t
	t.Helper()
	c := s.dial(s.AwaitLeader(t).Addr)
	defer c.Close()
	c.Must(t, "AUTH", "app", "pw")
	oracle.Want(t, c, "OK", "RAFT", "RELAY", "LINK")
	c.Write(relay.AppendJSON(nil, relay.KindHello, relay.Hello{Version: relay.Version}))
	var session relay.Session
	session.AppendOpen(nil, 1, relay.Origin{}, 0)
	session.Write([]byte("PING\r\n"))
	for in := []byte(nil); ; {
		m, size, err := relay.Cut(in)
		if err == nil && size > len(in) {
			in = append(in, 0)
			_, err = io.ReadFull(c.Conn, in[len(in)-1:])
		} else {
			in = nil
		}
		switch {
		case err != nil:
			t.Fatal(err)
		case m.Kind == relay.KindPing:
			c.Write(relay.AppendNumbers(nil, relay.KindPong, 0))
		case m.Kind == relay.KindWelcome:
			open := relay.Open{State: state}
			c.Write(session.AppendInput(relay.AppendNumbers(open.Append(nil, 1), relay.KindResumed, 0), 1))
		case m.Session == 1:
			return m.Kind
		}
	}
}

func TestResumedSessionsGetIn(t *testing.T) {
	simulate(t, grouptest.Options{Password: "secret"}, func(t *testing.T, s *stage) {
		address := startWithUsers(t, s).addr
		var clients []*oracle.Client
		for range 20 {
			c := s.dial(address)
			c.Must(t, "AUTH", "app", "pw")
			clients = append(clients, c)
		}
		leader := s.AwaitLeader(t)
		s.Must(t, "ACL", "SETUSER", "app", "max-connections=15")
		for _, n := range s.Nodes {
			oracle.Want(t, n, "OK", "CONFIG", "SET", "maxclients", "15")
		}
		leader.Kill(t)
		for _, c := range clients {
			oracle.Want(t, c, "OK", "SET", "app:k", "v")
		}
	})
}

func TestStalledClientIsBounded(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		relay := s.startRelay("--max-memory", "4mb")
		s.Must(t, "SETRANGE", "small", "300000", "x")
		s.Must(t, "SETRANGE", "large", "5000000", "x")
		s.Must(t, "CONFIG", "SET", "client-output-buffer-limit", "normal 16mb 0 0")
		stalled, greedy, other := s.dial(relay.addr), s.dial(relay.addr), s.dial(relay.addr)
		for range 100 { // the replies stay with the leader, whose limit applies
			stalled.Send("GET", "small")
			time.Sleep(time.Millisecond)
		}
		oracle.AwaitPart(t, s, "client_output_buffer_limit_disconnections:1", "INFO", "stats")
		s.wantResponse(relay.metricsAddr, "/metrics", "redis_relay_evicted_clients_total 0")

		send(t, greedy, "GET large")
		wantClosed(t, greedy)
		s.wantResponse(relay.metricsAddr, "/metrics", "redis_relay_evicted_clients_total 1")
		oracle.Want(t, other, "PONG", "PING")
		time.Sleep(2 * time.Minute)
		s.wantResponse(relay.metricsAddr, "/metrics", "redis_relay_clients 1")
	})
}

// The client writes its whole pipeline before it reads, while its writes wait for the relay's acknowledgments.
func TestLongPipelineDoesNotDeadlock(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		c, value := s.dial(s.startRelay().addr), strings.Repeat("v", 100<<10)
		const rounds = 60
		if err := c.Write(bytes.Repeat(oracle.AppendCommand(nil, "SET", "k", value, "GET"), rounds)); err != nil {
			t.Fatal(err)
		}
		wantReplies(t, c, null)
		for range rounds - 1 {
			wantReplies(t, c, value)
		}
	})
}

func TestUnauthenticatedClientsAreBounded(t *testing.T) {
	simulate(t, grouptest.Options{Password: "secret"}, func(t *testing.T, s *stage) {
		relay := s.startRelay("--password", "secret", "--max-clients", "5")
		member := s.dial(relay.addr)
		member.Must(t, "AUTH", "secret")
		long := s.dial(relay.addr)
		long.Write([]byte("*2\r\n$3\r\nGET\r\n$1000000\r\n"))
		oracle.WantError(t, long.Next(), "unauthenticated bulk length")
		wantClosed(t, long)

		first := s.dial(relay.addr)
		for range 10 {
			oracle.WantError(t, s.dial(relay.addr), "NOAUTH", "PING")
		}
		oracle.WantError(t, first.Next(), "not authenticated in time")
		s.wantResponse(relay.metricsAddr, "/metrics", "redis_relay_clients 5")
		oracle.Want(t, member, "PONG", "PING")
	})
}

func TestStoppingClosesBetweenCommands(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		relay, leader := s.startRelay(), s.AwaitLeader(t)
		for i, entrance := range []struct {
			address string
			stop    func()
		}{{relay.addr, func() { relay.stop() }}, {leader.ProxyAddr, func() { leader.Stop(t) }}} {
			key := "n" + strconv.Itoa(i)
			blocked, counter := s.dial(entrance.address), s.dial(entrance.address)
			transaction := s.dial(entrance.address)
			send(t, blocked, "BLPOP jobs 0")
			transaction.Must(t, "MULTI")
			counted, executed := make(chan int64), make(chan string)
			go func() {
				for last := int64(0); ; last++ {
					if n, err := number(counter, "INCR", key); err != nil || n != last+1 {
						if !isEnd(err) {
							t.Errorf("INCR after %d: %d, %v", last, n, err)
						}
						counted <- last
						return
					}
				}
			}()
			go func() {
				blocked.Read()
				transaction.Do("PING")
				reply, _ := transaction.Do("EXEC")
				executed <- reply.Flat()
			}()
			time.Sleep(50 * time.Millisecond)
			entrance.stop()
			oracle.Want(t, s, strconv.FormatInt(<-counted, 10), "GET", key)
			if reply := <-executed; reply != "PONG" {
				t.Errorf("the open transaction has had the result %q", reply)
			}
			oracle.Want(t, s, "1", "RPUSH", "jobs", "job")
			oracle.Want(t, s, "job", "LPOP", "jobs")
		}
	})
}

func TestStoppingLeaderTurnsClientsAwayFirst(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		leader := s.AwaitLeader(t)
		for _, n := range s.Others(leader) {
			s.world.SetDistance(host(leader), host(n), 50*time.Millisecond)
		}
		stopping, admin := leader.Client(t), leader.Client(t)
		send(t, stopping, "SHUTDOWN")
		time.Sleep(10 * time.Millisecond)
		s.wantResponse(leader.MetricsAddr, "/ready", "shutting down")
		if _, err := s.Dial(leader.ProxyAddr); err == nil {
			t.Error("the proxy port is open")
		}
		send(t, admin, "SHUTDOWN ABORT") // the handover drops its reply
		time.Sleep(time.Second)
		s.AwaitHealthy(t)
		oracle.Want(t, s.dial(leader.ProxyAddr), "PONG", "PING")
	})
}
