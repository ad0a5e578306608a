package integration_test

import (
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

// A step of the system clock neither lengthens nor shortens a wait, and makes no client appear idle.
func TestClockStep(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, by := range []time.Duration{time.Hour, -time.Hour} {
			ts := servertest.Start(t, 1)
			idle, first, second, paused := ts.Dial(), ts.Dial(), ts.Dial(), ts.Dial()
			idle.Want("config set timeout 1000", "OK")
			began := time.Now()
			for c, seconds := range map[*servertest.Client]string{first: "0.1", second: "0.5"} {
				// Use one write, so that the second command is blocked by the time the first reply arrives.
				both := resp.AppendCommand(resp.AppendCommand(nil, "PING"), "BLPOP", "list", seconds)
				if _, err := c.Conn.Write(both); err != nil {
					t.Fatal(err)
				}
				c.Receive()
			}
			idle.Want("client pause 500 write", "OK")
			paused.Send("SET", "k", "v")
			ts.Space.NewWorker().Exclusively(func() {
				ts.Space.SetClockOffset(by)
				ts.SimulateClockStep(by)
			})
			for _, c := range []*servertest.Client{first, second, paused} {
				c.Receive()
			}
			if took := time.Since(began); took < 500*time.Millisecond {
				t.Errorf("set by %v: no client is waiting after %v", by, took)
			}
			idle.Want("ping", "PONG")
		}
	})
}

// A cluster node that stalls between a write and its reply, and is replaced meanwhile, must not acknowledge the write,
// because its successor may not have it.
func TestReplyAfterStall(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	servertest.Run(t, func(t *testing.T) {
		for _, replaced := range []bool{false, true} {
			var armed atomic.Bool // a real stall during the setup must not replace the node
			ts := servertest.StartNode(t, 1, func(srv *server.Server) {
				srv.Hooks.AfterStall = append(srv.Hooks.AfterStall, func(w *keyspace.Worker, _ time.Duration) {
					srv.ChangeSlots(w, func(m *engine.SlotMap) { m.Down = armed.Load() })
				})
			})
			c := ts.Dial()
			c.Want("config set appendonly yes", "OK") // offsets advance only while there is a change log
			c.Want("set k 0", "OK")
			turn := resp.AppendCommand(nil, "SET", "k", "1")
			turn = resp.AppendCommand(turn, "DEBUG", "SLEEP", "1.2") // simulates a stall
			armed.Store(replaced)
			if _, err := c.Conn.Write(turn); err != nil {
				t.Fatal(err)
			}
			if c.Closed() != replaced {
				t.Errorf("replaced = %v, and the client got no outcome for its write", replaced)
			}
		}
	})
}

// Whether a replaced node withholds a reply depends on that reply, not on what the client has written before.
func TestOnlyAcknowledgmentsAreWithheld(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	servertest.Run(t, func(t *testing.T) {
		var armed atomic.Bool
		ts := servertest.StartNode(t, 1, func(srv *server.Server) {
			srv.Hooks.AfterStall = append(srv.Hooks.AfterStall, func(w *keyspace.Worker, _ time.Duration) {
				srv.ChangeSlots(w, func(m *engine.SlotMap) { m.Down = armed.Load() })
			})
		})
		earlier, popper, pusher := ts.Dial(), ts.Dial(), ts.Dial()
		earlier.Want("config set appendonly yes", "OK") // offsets advance only while there is a change log
		earlier.Want("set k 0", "OK")
		popper.Send("BLPOP", "list", "0")
		pusher.AwaitField("blocked_clients", "1")
		armed.Store(true)
		pusher.SendAll([]string{"RPUSH", "list", "a"}, []string{"DEBUG", "SLEEP", "1.2"})
		if !popper.Closed() {
			t.Error("BLPOP was acknowledged")
		}
		earlier.Want("debug sleep 1.2", "OK")
	})
}
