package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

// A client that presents the cluster secret is a peer, which may query indexes but do nothing else.
func TestPeerConnection(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		c, secret := ts.Dial(), ""
		secret = ts.Hooks.ClusterSecret()
		c.Want("set k v", "OK")
		if v := c.Do("AUTH", "internal connection", strings.Repeat("0", len(secret))); !strings.HasPrefix(v.Str, "WRONGPASS") {
			t.Errorf("with another secret: %s", v)
		}
		if v := c.Do("AUTH", "internal connection", secret); v.Str != "OK" {
			t.Errorf("with the secret: %s", v)
		}
		for _, line := range []string{"get k", "config get port", "eval return 0", "acl whoami"} {
			if v := c.Line(line); !strings.HasPrefix(v.Str, "NOPERM") {
				t.Errorf("%s: %s", line, v)
			}
		}
		c.Want("_ft.catalog list", "*[:0 :0 :0 :0 :0 :0 ]")
		if v := c.Line("ft.search i * 2 0"); !strings.HasPrefix(v.Str, "TRYAGAIN") {
			t.Errorf("a search of an unknown index: %s", v)
		}
		c.Want("reset", "RESET")
		c.Want("get k", "v")
	})
}

// A node's earlier drops must not apply to slots that it acquires later, or to another cluster.
func TestDropsDoNotFollowSlots(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		c, colleague, secret := ts.Dial(), ts.Dial(), ""
		secret = ts.Hooks.ClusterSecret()
		colleague.Do("AUTH", "internal connection", secret)
		const tombstones, vote = 1, 4
		want := func(field int, set bool) {
			t.Helper()
			if v := colleague.Line("_ft.catalog summary"); (v.Elems[field].Int != 0) != set {
				t.Errorf("field %d of %s: want it set: %t", field, v, set)
			}
		}
		c.Want("ft.create i schema t text", "OK")
		ts.EditSlotMap(func(m *engine.SlotMap) { m.Owner[1] = nil })
		c.Want("flushall", "OK")
		want(vote, true)
		ts.EditSlotMap(func(m *engine.SlotMap) { m.Owner[1] = m.Self })
		want(vote, false)

		c.Want("ft.create i schema t text", "OK")
		c.Want("ft.dropindex i", "OK")
		want(tombstones, true)
		ts.EditSlotMap(func(m *engine.SlotMap) { clear(m.Owner[:]) })
		want(tombstones, false)
	})
}
