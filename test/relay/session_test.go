package relay

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

func TestPipelineGetsItsTrueReplies(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		c := s.dial(s.startRelay().addr)
		c.Must(t, "SET", "k", "v")
		s.failOver(func() {
			send(t, c, "GET k", "DEL k", "SELECT 2", "CLIENT REPLY SKIP", "INCR n", "INCR n", "GET n")
		})
		wantReplies(t, c, "v", "1", "OK", "2", "2")
		oracle.Want(t, c, "3", "INCR", "n")

		large := strings.Repeat("x", 100<<10) // too much for a receipt, so the DEL waits
		c.Must(t, "SET", "k", large)
		s.failOver(func() { send(t, c, "GET k", "DEL k") })
		wantReplies(t, c, large, "1")
	})
}

func TestStateCarriesOn(t *testing.T) {
	simulate(t, grouptest.Options{Password: "secret"}, func(t *testing.T, s *stage) {
		s.Must(t, "ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all")
		c := s.dial(s.startRelay("--user", "app", "--password", "pw").addr)
		c.Must(t, "HELLO", "3", "AUTH", "app", "pw", "SETNAME", "worker")
		id := c.Must(t, "CLIENT", "ID").Flat()
		send(t, c, "SELECT 3", "CLIENT NO-EVICT on", "CLIENT SETINFO lib-name test", "HIMPORT PREPARE set b a", "MULTI",
			"INCR n", "SELECT 4")
		wantReplies(t, c, "OK", "OK", "OK", "OK", "OK", "QUEUED", "QUEUED")
		s.failOver(func() { send(t, c, "INCR n") })
		s.failOver(func() { send(t, c, "EXEC") })
		wantReplies(t, c, "QUEUED", "1 OK 1")
		for _, part := range []string{
			"id=" + id, "name=worker", "db=4", "user=app", "resp=3", "flags=e", "lib-name=test",
		} {
			oracle.WantPart(t, c, part, "CLIENT", "INFO")
		}
		c.Must(t, "HIMPORT", "SET", "h", "set", "1", "2")
		oracle.Want(t, c, "1", "HGET", "h", "b")

		c.Must(t, "MULTI")
		oracle.WantError(t, c, "wrong number", "GET")
		s.failOver(func() {})
		oracle.WantError(t, c, "EXECABORT", "EXEC")

		c.Must(t, "WATCH", "n")
		s.failOver(func() {})
		send(t, c, "MULTI", "INCR n", "EXEC", "GET n")
		wantReplies(t, c, "OK", "QUEUED", null, "1")
	})
}

func TestBlockedCommandsCarryOn(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		address := s.startRelay().addr
		served, timed, reader, consumer := s.dial(address), s.dial(address), s.dial(address), s.dial(address)
		s.Must(t, "XGROUP", "CREATE", "stream", "g", "$", "MKSTREAM")
		began := time.Now()
		send(t, served, "BLPOP jobs 0")
		send(t, timed, "BLPOP nothing 70")
		send(t, reader, "XREAD BLOCK 0 STREAMS stream $")
		send(t, consumer, "XREADGROUP GROUP g c BLOCK 0 STREAMS stream >")
		for range 2 { // until the log no longer reaches back to when they blocked
			time.Sleep(31 * time.Second)
			s.Must(t, "INCR", "n")
			s.AwaitSameDigest(t)
			for _, n := range s.Nodes {
				oracle.Want(t, n, "OK", "RAFT", "SNAPSHOT")
			}
		}
		s.failOver(func() {})
		s.failOver(func() {
			s.Must(t, "RPUSH", "jobs", "a", "b")
			s.Must(t, "XADD", "stream", "1-0", "f", "v")
		})
		wantReplies(t, served, "jobs a")
		wantReplies(t, reader, "stream 1-0 f v")
		wantReplies(t, consumer, "stream 1-0 f v")
		oracle.Want(t, served, "b", "LRANGE", "jobs", "0", "-1")
		wantReplies(t, timed, null)
		if waited := time.Since(began).Round(time.Second); waited != 70*time.Second {
			t.Errorf("BLPOP has waited for %v of simulated time", waited)
		}
		oracle.Want(t, served, "2", "WAIT", "2", "0")
	})
}

func TestSubscribersMissNothing(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		address := s.startRelay().addr
		c, late, own := s.dial(address), s.dial(address), s.dial(address)
		own.Must(t, "HELLO", "3")
		own.Must(t, "SUBSCRIBE", "own")
		send(t, c, "SUBSCRIBE a", "PSUBSCRIBE a*", "SSUBSCRIBE s")
		wantReplies(t, c, "subscribe a 1", "psubscribe a* 2", "ssubscribe s 1")
		s.Must(t, "PUBLISH", "a", "1")
		oracle.Want(t, late, "subscribe a 1", "SUBSCRIBE", "a")
		s.failOver(func() {
			s.Must(t, "PUBLISH", "a", "2")
			s.Must(t, "SPUBLISH", "s", "3")
			send(t, own, "PUBLISH own 4", "UNSUBSCRIBE", "INCR n")
		})
		s.Must(t, "PUBLISH", "a", "5")
		wantReplies(t, c, "message a 1", "pmessage a* a 1", "message a 2", "pmessage a* a 2", "smessage s 3",
			"message a 5", "pmessage a* a 5")
		wantReplies(t, late, "message a 2", "message a 5")
		wantReplies(t, own, "1", "message own 4", "unsubscribe own 0", "1")
	})
}

// The leader keeps the messages of a subscriber that does not read, and they end with it.
func TestSlowSubscriberMissesNothing(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		c, padding := s.dial(s.startRelay().addr), strings.Repeat("x", 100<<10)
		c.Must(t, "SUBSCRIBE", "a")
		const messages = 50
		for i := range messages {
			s.Must(t, "PUBLISH", "a", strconv.Itoa(i)+padding)
			time.Sleep(50 * time.Millisecond)
		}
		if list := s.Must(t, "CLIENT", "LIST", "TYPE", "pubsub"); list.HasPart("omem=0") {
			t.Fatalf("the relay has taken all messages: %s", list.Text)
		}
		s.failOver(func() {})
		for i := range messages {
			if reply, err := c.Read(); !reply.Is("message a " + strconv.Itoa(i) + padding) {
				t.Fatalf("got %s, %v; want message %d", reply, err, i)
			}
		}
	})
}

func TestRedirectedTrackingCarriesOn(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		target, c := s.dial(s.startRelay().addr), s.dial(s.startRelay().addr)
		c.Must(t, "CLIENT", "TRACKING", "on", "REDIRECT", target.Must(t, "CLIENT", "ID").Flat())
		target.Must(t, "SUBSCRIBE", "__redis__:invalidate")
		c.Must(t, "GET", "k")
		s.failOver(func() { s.Must(t, "SET", "k", "1") })
		if reply, err := target.Read(); err != nil || !reply.Elems[2].Null {
			t.Fatalf("got %s, %v; want an invalidation of all keys", reply, err)
		}
		c.Must(t, "GET", "k")
		s.Must(t, "SET", "k", "2")
		wantReplies(t, target, "message __redis__:invalidate k")
	})
}

func TestWhatTheLogLacksIsClosed(t *testing.T) {
	simulate(t, grouptest.Options{Args: []string{"--notify-keyspace-events", "KA"}}, func(t *testing.T, s *stage) {
		relay := s.startRelay()
		var clients []*oracle.Client
		for _, line := range []string{"MONITOR", "SUBSCRIBE __keyspace@0__:k", "PSUBSCRIBE *", "PING", "PING"} {
			c := s.dial(relay.addr)
			c.Must(t, strings.Fields(line)...)
			clients = append(clients, c)
		}
		s.failOver(func() {
			send(t, clients[3], "CLIENT UNPAUSE")
			send(t, clients[4], "CONFIG GET maxclients")
		})
		for _, c := range clients[:4] {
			for _, err := c.Read(); !isEnd(err); _, err = c.Read() { // MONITOR has output
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		wantReplies(t, clients[4], "maxclients 10000")
	})
}

func TestTransferThroughTheRelayIsAnswered(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		for _, address := range []string{s.startRelay().addr, s.Nodes[0].ProxyAddr} {
			c := s.dial(address)
			for range 3 {
				c.AwaitAccepted(t, "not ready", "RAFT", "TRANSFER", s.Others(s.AwaitHealthy(t))[0].Addr)
				oracle.WantPart(t, c, "master", "ROLE")
			}
		}
	})
}

func TestForcedRecoveryClosesSessionsInDoubt(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		address := s.startRelay().addr
		idle, writer, subscriber := s.dial(address), s.dial(address), s.dial(address)
		idle.Must(t, "SET", "k", "v")
		subscriber.Must(t, "SUBSCRIBE", "a")
		leader := s.loseReplies()
		followers := s.Others(leader)
		s.Block(leader, followers[0])
		send(t, writer, "INCR n")
		time.Sleep(20 * time.Millisecond)
		leader.Kill(t)
		followers[1].Kill(t)
		s.Recover(t, followers[0])
		wantClosed(t, writer)
		wantClosed(t, subscriber)
		oracle.Want(t, idle, "v", "GET", "k")
	})
}

// The script stands for a command that crashes the server: each node that runs it is killed before it can answer.
func TestFatalCommandStopsTwoNodesAtMost(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		for _, n := range s.Nodes {
			s.world.SetDistance(host(n), s.app, 100*time.Millisecond)
		}
		c := s.dial(s.startRelay().addr)
		script := c.Must(t, "SCRIPT", "LOAD", "redis.log(redis.LOG_WARNING, 'fa' .. 'tal command')").Text
		c.Send("EVALSHA", string(script), "0")
		for runs := 1; runs <= 2; runs++ {
			for start := time.Now(); s.world.CountLogged("fatal command") < runs; time.Sleep(10 * time.Millisecond) {
				if time.Since(start) > world.Patience {
					t.Fatalf("the command has run %d times, want %d", runs-1, runs)
				}
			}
			leader := s.AwaitLeader(t)
			s.world.Reset(host(leader), s.app)
			leader.Kill(t)
			leader.Start(t)
		}
		wantClosed(t, c)
		if runs := s.world.CountLogged("fatal command"); runs != 2 {
			t.Errorf("the command has run %d times", runs)
		}
	})
}

func TestClientThatGaveUpIsNotResumed(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		address := s.startRelay().addr
		impatient, patient := s.dial(address), s.dial(address)
		impatient.Must(t, "PING")
		s.AwaitLeader(t).Pause(t)
		send(t, impatient, "SET k old")
		time.Sleep(200 * time.Millisecond)
		impatient.Close()
		oracle.Want(t, patient, "0", "EXISTS", "k")
	})
}

func TestClientsAreClosedWithoutALeader(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		relay := s.startRelay()
		c := s.dial(relay.addr)
		c.Must(t, "PING")
		for _, n := range s.Nodes {
			n.Kill(t)
		}
		send(t, c, "INCR n")
		oracle.WantError(t, s.dial(relay.addr), "MASTERDOWN", "PING")
		wantClosed(t, c)
		s.wantResponse(relay.metricsAddr, "/ready", "503")
		s.wantResponse(relay.metricsAddr, "/healthz", "200")
		s.wantResponse(relay.metricsAddr, "/metrics", "redis_relay_lost_clients_total 1")
	})
}

func TestRelayFollowsTheMembers(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		c := s.dial(s.startRelay().addr)
		for i, old := range s.Others() {
			s.Add(t)
			s.AwaitHealthy(t)
			s.Retire(t, old)
			oracle.Want(t, c, strconv.Itoa(i+1), "INCR", "n")
		}
	})
}

// A worker whose link lags is passed over until the link has answered. By then, the leader may be handing over.
func TestFormerLeaderGivesNoJobAway(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, s *stage) {
		worker, leader := s.dial(s.startRelay().addr), s.AwaitHealthy(t)
		send(t, worker, "BLPOP jobs 0")
		time.Sleep(300 * time.Millisecond)
		s.world.Block(s.app, host(leader))
		time.Sleep(200 * time.Millisecond)
		s.Must(t, "RPUSH", "jobs", "a", "b")

		for _, n := range s.Others(leader) { // the handover waits for the last write
			s.world.SetDistance(host(leader), host(n), 100*time.Millisecond)
		}
		send(t, s.dial(leader.Addr), "SET last write", "RAFT TRANSFER")
		for c := s.dial(leader.Addr); c.Info(t, "role") == "master"; {
			time.Sleep(time.Millisecond)
		}
		s.Heal()

		wantReplies(t, worker, "jobs a")
		s.Transfer(t, leader)
		oracle.Want(t, worker, "b", "LRANGE", "jobs", "0", "-1")
	})
}
