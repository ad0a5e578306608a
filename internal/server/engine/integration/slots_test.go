package integration_test

import (
	"strconv"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

// assignSlot assigns a key's slot to another node.
func assignSlot(m *engine.SlotMap, key string, to *layout.Endpoint) {
	slot := crc.Slot([]byte(key))
	m.Served[slot], m.Owner[slot] = false, to
}

var other = &layout.Endpoint{IP: "10.0.0.2", Port: 2, TLSPort: 3}

func TestRedirections(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 2)
		c := ts.Dial()
		c.Want("mset {a}1 1 {a}2 2", "OK")
		c.Want("mset a 1 b 2", "-CROSSSLOT Keys in request don't hash to the same slot")
		ts.EditSlotMap(func(m *engine.SlotMap) { assignSlot(m, "b", other); assignSlot(m, "c", nil) })
		c.Want("get b", "-MOVED 3300 10.0.0.2:2")
		c.Want("get c", "-CLUSTERDOWN Hash slot not served")
		c.Want("get a", "null")
		c.Want("xgroup create b g $ mkstream", "-MOVED 3300 10.0.0.2:2") // a subcommand with a key
		c.Want("object encoding b", "-MOVED 3300 10.0.0.2:2")
		c.Want("multi", "OK")
		c.Want("set a 1", "QUEUED")
		c.Want("set b 1", "-MOVED 3300 10.0.0.2:2")
		c.Want("exec", "-EXECABORT Transaction discarded because of previous errors.")
		c.Want("multi", "OK")
		c.Want("set a 1", "QUEUED")
		ts.EditSlotMap(func(m *engine.SlotMap) { assignSlot(m, "a", other) })
		c.Want("exec", "-MOVED 15495 10.0.0.2:2")
		c.Want("exec", "-ERR EXEC without MULTI")
		c.Want("multi", "OK")
		c.Want("exec nx b", "-MOVED 3300 10.0.0.2:2")

		c.Want("config set cluster-preferred-endpoint-type hostname", "OK")
		c.Want("get b", "-MOVED 3300 ?:2")
		c.Want("config set cluster-preferred-endpoint-type unknown-endpoint", "OK")
		c.Want("get b", "-MOVED 3300 :2")
	})
}

// A replica answers reads for its master's slots if the client has sent READONLY.
func TestReadOnlyClients(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		c := ts.Dial()
		ts.EditSlotMap(func(m *engine.SlotMap) { m.Master = other; assignSlot(m, "b", other) })
		c.Want("get b", "-MOVED 3300 10.0.0.2:2")
		c.Want("readonly", "OK")
		c.Want("get b", "null")
		c.Want("set b 1", "-MOVED 3300 10.0.0.2:2")
		c.Want("readwrite", "OK")
		c.Want("get b", "-MOVED 3300 10.0.0.2:2")
	})
}

func TestMigratingSlot(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		c := ts.Dial()
		c.Want("set {b}here 1", "OK")
		slot := crc.Slot([]byte("b"))
		ts.EditSlotMap(func(m *engine.SlotMap) { m.Served[slot], m.Moves = false, map[int]engine.SlotMove{slot: {To: other}} })
		c.Want("get {b}here", "1")
		c.Want("get {b}gone", "-ASK 3300 10.0.0.2:2")
		c.Want("set {b}gone 1", "-ASK 3300 10.0.0.2:2")
		c.Want("mget {b}here {b}gone", "-TRYAGAIN Multiple keys request during rehashing of slot")

		ts.EditSlotMap(func(m *engine.SlotMap) {
			assignSlot(m, "b", other)
			m.Moves = map[int]engine.SlotMove{slot: {}}
		})
		c.Want("get {b}here", "-MOVED 3300 10.0.0.2:2")
		c.Want("asking", "OK")
		c.Want("get {b}here", "1")
		c.Want("get {b}here", "-MOVED 3300 10.0.0.2:2")
		c.Want("asking", "OK")
		c.Want("mget {b}here {b}gone", "-TRYAGAIN Multiple keys request during rehashing of slot")
		c.Want("asking", "OK")
		c.Want("multi", "OK")
		c.Want("get {b}here", "QUEUED")
		if v := c.Do("exec"); len(v.Elems) != 1 {
			t.Errorf("EXEC: %s", v)
		}
	})
}

func TestClientsOfLostSlots(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 2)
		waiting, subscriber := ts.Dial(), ts.Dial()
		waiting.Send("BLPOP", "b", "0")
		subscriber.Do("SSUBSCRIBE", "b")
		ts.Dial().AwaitField("blocked_clients", "1")
		ts.EditSlotMap(func(m *engine.SlotMap) { assignSlot(m, "b", other) })
		if v := waiting.Receive(); v.Str != "MOVED 3300 10.0.0.2:2" {
			t.Errorf("BLPOP: %s", v)
		}
		if v := subscriber.Receive(); len(v.Elems) != 3 || v.Elems[0].Str != "sunsubscribe" || v.Elems[2].Int != 0 {
			t.Errorf("the subscriber got %s", v)
		}
	})
}

// All databases of a cluster share the same slots.
func TestClusterDatabases(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		slot := strconv.Itoa(int(crc.Slot([]byte("k"))))
		c := servertest.StartNodeOf(t, 2, 4).Dial()
		for _, step := range [][2]string{
			{"select 4", "-ERR DB index is out of range"},
			{"select 3", "OK"},
			{"set k 1", "OK"},
			{"move k 2", "1"},
			{"copy k {k}2 db 1", "0"},
			{"select 2", "OK"},
			{"copy k {k}2 db 1", "1"},
			{"move k 5", "-ERR DB index is out of range"},
			{"swapdb 1 2", "-ERR SWAPDB is not allowed in cluster mode"},
			{"cluster countkeysinslot " + slot, "1"},
			{"cluster flushslots", "-ERR DB must be empty to perform CLUSTER FLUSHSLOTS."},
			{"select 0", "OK"},
			{"cluster countkeysinslot " + slot, "0"},
			{"cluster reset", "-ERR CLUSTER RESET can't be called with master nodes containing keys"},
			{"cluster flushslot " + slot, "OK"},
			{"select 1", "OK"},
			{"dbsize", "0"},
		} {
			c.Want(step[0], step[1])
		}
		one := servertest.StartNode(t, 1).Dial()
		one.Want("select 1", "-ERR SELECT is not allowed in cluster mode")
		one.Want("move k 1", "-ERR MOVE is not allowed in cluster mode")
		one.Want("copy k {k}2 db 1", "-ERR DB index is out of range")
	})
}

// During a migration, a key's existence is checked in the database that the command uses.
func TestDatabasesOfMigratingSlot(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNodeOf(t, 2, 4)
		c := ts.Dial()
		c.Want("select 2", "OK")
		c.Want("set {b}here 1", "OK")
		slot := crc.Slot([]byte("b"))
		ts.EditSlotMap(func(m *engine.SlotMap) { m.Served[slot], m.Moves = false, map[int]engine.SlotMove{slot: {To: other}} })
		const ask, retryBlocked = "-ASK 3300 10.0.0.2:2", "-TRYAGAIN Multiple keys request during rehashing of slot"
		c.Want("get {b}here", "1")
		c.Want("move {b}here 1", retryBlocked)
		c.Want("copy {b}here {b}here db 1", retryBlocked)
		c.Want("copy {b}here {b}here db 2", "-ERR source and destination objects are the same")
		c.Want("select 0", "OK")
		c.Want("get {b}here", ask)
		for _, exec := range [][2]string{{"2", "1"}, {"1", ask}, {"9", "1"}} {
			c.Want("multi", "OK")
			c.Want("select "+exec[0], "QUEUED")
			c.Want("get {b}here", "QUEUED")
			if v := c.Do("exec"); "-"+v.Str != exec[1] && (len(v.Elems) != 2 || v.Elems[1].Str != exec[1]) {
				t.Errorf("database %s: %s", exec[0], v)
			}
		}
		c.Want("select 0", "OK")
		v := c.Do("EVAL", "redis.call('select',2) return redis.call('get',KEYS[1])", "1", "{b}here")
		if v.Str != ask[1:] {
			t.Errorf("a script whose keys are elsewhere: %s", v)
		}
		c.Want("select 2", "OK")
		if v := c.Do("EVAL", "redis.call('select',1) return redis.call('get',KEYS[1])", "1", "{b}here"); !v.IsError() {
			t.Errorf("a script found %s in the database that it has selected", v)
		}
	})
}
