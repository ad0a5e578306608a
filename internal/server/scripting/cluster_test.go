package scripting_test

import (
	"strings"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

func TestScriptsInCluster(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		c := ts.Dial()
		slot := crc.Slot([]byte("b"))
		ts.EditSlotMap(func(m *engine.SlotMap) {
			m.Served[slot], m.Owner[slot] = false, &layout.Endpoint{IP: "10.0.0.2", Port: 2}
		})
		eval := func(code, want string, keys ...string) {
			t.Helper()
			args := append([]string{"EVAL", code, string(rune('0' + len(keys)))}, keys...)
			if v := c.Do(args...); !strings.Contains(v.Str, want) {
				t.Errorf("%q: %s, want %s", args, v, want)
			}
		}
		eval("return redis.call('set',KEYS[1],1)", "OK", "a")
		eval("return redis.call('get',KEYS[1])", "MOVED 3300", "b")
		eval("return redis.call('get','b')", "Script attempted to access a non local key in a cluster node", "a")
		eval("return redis.call('get','c')", "", "a")
		eval("#!lua\nreturn redis.call('get','c')", "Script attempted to access keys that do not hash to the same slot", "a")
		eval("#!lua flags=allow-cross-slot-keys\nreturn redis.call('get','c')", "", "a")
	})
}

// TestDebuggedOnCopyOfCluster checks that the dataset copy used for debugging has as many databases as the cluster.
func TestDebuggedOnCopyOfCluster(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.StartNodeOf(t, 1, 2, func(s *server.Server) { s.Cfg.Databases = 1 }).Dial()
		c.Want("select 1", "OK")
		c.Want("set k 1", "OK")
		c.Want("script debug yes", "OK")
		c.Send("EVAL", "return redis.call('get', 'k')", "0")
		c.Receive()
		c.Send("continue")
		c.Receive()
		if v := c.Receive(); v.Str != "1" {
			t.Errorf("script returned %s, want 1", v)
		}
	})
}
