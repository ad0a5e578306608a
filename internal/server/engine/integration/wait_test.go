package integration_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

// hangupRules has the rules for each reason to wait, in the order of the engine's table.
var hangupRules = []struct {
	reason         string
	alone, inGroup netpoll.HangupRule
}{
	{"state", netpoll.Drop, netpoll.Drop},
	{"log", netpoll.RunUnlessAbandoned, netpoll.RunUnlessAbandoned},
	{"role", netpoll.RunUnlessAbandoned, netpoll.RunUnlessAbandoned},
	{"share", netpoll.Run, netpoll.RunUnlessAbandoned},
	{"copy", netpoll.Run, netpoll.RunUnlessAbandoned},
	{"work", netpoll.Run, netpoll.RunUnlessAbandoned},
	{"tier", netpoll.RunUnlessAbandoned, netpoll.RunUnlessAbandoned},
	{"order", netpoll.RunUnlessAbandoned, netpoll.RunUnlessAbandoned},
	{"reader", netpoll.Run, netpoll.RunUnlessAbandoned},
	{"ack", netpoll.Run, netpoll.RunUnlessAbandoned},
	{"room", netpoll.Run, netpoll.RunUnlessAbandoned},
	{"keys", netpoll.Drop, netpoll.Drop},
	{"others", netpoll.Drop, netpoll.Drop},
	{"result", netpoll.Drop, netpoll.RunUnlessAbandoned},
}

var hangups = []struct {
	name             string
	after            time.Duration
	keepsReadingSide bool
}{
	{"closes at once", 0, false},
	{"closes soon", netpoll.ShortestTimeout / 8, false},
	{"finishes sending", 0, true},
	{"gives up", time.Second, false},
	{"gives up, but would read", time.Second, true},
}

// A waitCommand makes LOLWUT wait for any reason. Its fields are guarded by the gate.
type waitCommand struct {
	begin   func(s *engine.Session) // nil once the wait is over
	session *engine.Session
}

func (w *waitCommand) install(srv *server.Server) {
	servertest.PauseCron(srv) // a tick would take a client without unsent replies for one that has read them
	srv.OverrideWithSession("lolwut", func(s *engine.Session, _ *command.Ctx) {
		if w.begin != nil {
			w.session = s
			w.begin(s)
		}
	})
}

func (w *waitCommand) end(ts *servertest.Server) {
	var s *engine.Session
	ts.Space.NewWorker().Exclusively(func() { s, w.begin = w.session, nil })
	s.Post(func() {
		s.Loop.Enter()
		defer s.Loop.Leave()
		s.Resume()
	})
}

// A client hangs up while a write waits, and then writes on another connection.
func TestEveryWaitWithEveryHangup(t *testing.T) {
	if len(hangupRules) != int(engine.ForResult) {
		t.Fatalf("the engine has %d reasons to wait", engine.ForResult)
	}
	for _, inGroup := range []bool{false, true} {
		t.Run(fmt.Sprint("in a group: ", inGroup), func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) { crossWaitsWithHangups(t, inGroup) })
		})
	}
}

func crossWaitsWithHangups(t *testing.T, inGroup bool) {
	var (
		waiter waitCommand
		ts     *servertest.Server
	)
	if inGroup {
		nodes := servertest.StartGroup(t, func(_ int, srv *server.Server) { waiter.install(srv) })
		time.Sleep(10 * time.Second) // for the election
		ts = nodes[slices.IndexFunc(nodes, func(n *servertest.Server) bool { return !n.Conditions.Any(engine.NotLeader) })]
	} else {
		ts = servertest.Start(t, 2, waiter.install)
	}
	later := ts.Dial()
	for reason := range engine.ForResult {
		row := hangupRules[reason]
		rule := row.alone
		if inGroup {
			rule = row.inGroup
		}
		for _, h := range hangups {
			later.Want("set k start", "OK")
			_ = ts.WithGate(func(*keyspace.Worker) { waiter.begin = func(s *engine.Session) { s.Wait(reason + 1) } })
			first := ts.Dial()
			first.SendAll([]string{"lolwut"}, []string{"append", "k", ",old"})
			time.Sleep(h.after)
			if h.keepsReadingSide {
				first.Conn.(interface{ CloseWrite() error }).CloseWrite()
			} else {
				first.Conn.Close()
			}
			time.Sleep(time.Millisecond)
			later.Send("append", "k", ",new")
			time.Sleep(time.Second)
			waiter.end(ts)
			later.Receive()
			later.AwaitField("connected_clients", "1")
			want := "start,old,new"
			if rule == netpoll.Drop || (rule == netpoll.RunUnlessAbandoned && h.after >= netpoll.ShortestTimeout) {
				want = "start,new"
			}
			if got := later.Line("get k").Str; got != want {
				t.Errorf("a client that waits for %s %s: got %s, want %s", row.reason, h.name, got, want)
			}
		}
	}
}
