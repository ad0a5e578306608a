package slotmigration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/test/world"
)

// The keys of these tests have the hash tag {a}, which maps to slot 15495.
const (
	migrate = "cluster migrateslots slotsrange 15000 15999 node "
	moved   = "-MOVED 15495 "
)

// node is a master of a cluster, with a connection to it.
type node struct {
	*servertest.Client
	server *world.Node
	id     string
}

// startNode starts a cluster node without slots.
func startNode(t *testing.T, w *world.World, name string, args ...string) node {
	t.Helper()
	server := w.Start(name, append(args, "--cluster-enabled", "yes", "--cluster-databases", "2")...)
	c := servertest.NewClient(t, server.Client().Conn)
	return node{c, server, c.Line("cluster myid").Str}
}

// startCluster returns two connected masters. The source serves the slot of {a}.
func startCluster(t *testing.T, w *world.World, targetArgs ...string) (source, target node) {
	t.Helper()
	source, target = startNode(t, w, "source"), startNode(t, w, "target", targetArgs...)
	target.Want("cluster set-config-epoch 1", "OK")
	source.Want("cluster set-config-epoch 2", "OK")
	target.Want("cluster addslotsrange 0 8191", "OK")
	source.Want("cluster addslotsrange 8192 16383", "OK")
	source.Want("cluster meet "+target.server.IP()+" 6379", "OK")
	w.Await("the cluster is up", func() bool { return source.isUp() && target.isUp() })
	return source, target
}

// withMasters plays a story that begins with startCluster, in parallel with the other tests.
func withMasters(t *testing.T, story func(t *testing.T, source, target node)) {
	t.Helper()
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		source, target := startCluster(t, w)
		story(t, source, target)
	})
}

// dial opens another connection.
func (n node) dial() *servertest.Client { return servertest.NewClient(n.T, n.server.Client().Conn) }

func (n node) isUp() bool { return n.infoContains("cluster_state:ok") }

func (n node) infoContains(line string) bool {
	return strings.Contains(n.Line("cluster info").Str, line+"\r\n")
}

// status returns the fields of the migration that the node lists first.
func (n node) status() map[string]resp.Value {
	fields := map[string]resp.Value{}
	if list := n.Line("cluster getslotmigrations").Elems; len(list) != 0 {
		for i := 0; i < len(list[0].Elems); i += 2 {
			fields[list[0].Elems[i].Str] = list[0].Elems[i+1]
		}
	}
	return fields
}

// awaitState waits until the node's first listed migration is in the state want, and returns its message.
func (n node) awaitState(want string) string {
	n.T.Helper()
	var fields map[string]resp.Value
	n.Await("a migration in the state "+want, func() bool {
		fields = n.status()
		if state := fields["state"].Str; state == "failed" && want == "success" {
			n.T.Fatalf("the migration has failed: %s", fields["message"].Str)
		}
		return fields["state"].Str == want
	})
	return fields["message"].Str
}

func (n node) awaitNoMigration() {
	n.T.Helper()
	n.Await("all migrations are over", func() bool { return n.infoContains("cluster_slot_migration_active_tasks:0") })
}

// awaitEmpty waits until the node has deleted all keys, including hidden ones.
func (n node) awaitEmpty() {
	n.T.Helper()
	n.Await("the keys of stale slots are deleted", func() bool {
		return n.InfoField("db0") == "" && n.infoContains("cluster_slot_migration_active_trim_running:0")
	})
}

// The target ends up with the final state of the keys, including writes made during the migration. It exposes none of
// them before the cutover.
func TestMigrateSlots(t *testing.T) {
	withMasters(t, func(t *testing.T, source, target node) {
		for i := range 500 {
			source.Want(fmt.Sprintf("set {a}%d value pxat 9000000000000", i), "OK")
		}
		source.Want("debug slotmigration prevent-pause 1", "OK")
		source.Want(migrate+target.id, "OK")
		source.awaitState("waiting-to-pause")
		source.Want(migrate+target.id, "-ERR I am already migrating slot 15000.")
		target.Want("dbsize", "0")
		target.Want("get {a}0", moved+source.server.Addr())

		source.Want("append {a}0 s", "6")
		source.Want("del {a}1", "1")
		source.Want("hset {a}new field value", "1")
		want := source.Digest()
		source.Want("debug slotmigration prevent-pause 0", "OK")
		source.awaitState("success")
		source.Want("get {a}0", moved+target.server.Addr())
		target.Want("pexpiretime {a}2", "9000000000000")
		if got := target.Digest(); got != want {
			t.Errorf("the target's digest is %s, the source's was %s", got, want)
		}
		source.awaitEmpty()
	})
}

// During the cutover a write to a migrating slot waits, and is then redirected to the target.
func TestWriteDuringCutover(t *testing.T) {
	withMasters(t, func(t *testing.T, source, target node) {
		source.Want("set {a} before", "OK")
		source.Want("debug slotmigration prevent-failover 1", "OK")
		source.Want(migrate+target.id, "OK")
		source.awaitState("failover-granted")
		writer := source.dial()
		writer.Send("SET", "{a}", "meanwhile")
		source.AwaitField("blocked_clients", "1")
		source.Want("get {a}", "before")
		source.Want("set {d}other value", "OK") // only the migrating slots pause
		source.Do("EVAL", "return redis.call('set', KEYS[1], 'script')", "1", "{d}other")
		source.Want("get {d}other", "script")
		if reply := source.Do("EVAL", "return redis.call('set', '{a}', 'x')", "1", "{d}other"); !reply.IsError() {
			t.Errorf("script writing to the paused slot got %s, want an error", servertest.Flat(reply))
		}
		script := source.dial()
		script.Send("EVAL", "return redis.call('set', '{a}', 'undeclared')", "0")
		source.AwaitField("blocked_clients", "2")
		source.Want("debug slotmigration prevent-failover 0", "OK")
		if got := servertest.Flat(writer.Receive()); got != moved+target.server.Addr() {
			t.Errorf("the writer got %s, want MOVED", got)
		}
		target.Want("get {a}", "before")
	})
}

// Migrations requested by the target run one after another, and copy the source's functions.
func TestImportSlots(t *testing.T) {
	withMasters(t, func(t *testing.T, source, target node) {
		const library = "#!lua name=library\nredis.register_function('one', function() return 1 end)"
		source.Do("FUNCTION", "LOAD", library)
		source.Want("set {a} value", "OK")
		for slot := 15490; slot < 15500; slot++ {
			if reply := target.Line(fmt.Sprintf("cluster migration import %d %[1]d", slot)); reply.IsError() {
				t.Fatal(reply.Str)
			}
		}
		target.awaitNoMigration()
		if nodes := target.Line("cluster nodes").Str; !strings.Contains(nodes, " 0-8191 15490-15499\n") {
			t.Errorf("the target does not own all slots:\n%s", nodes)
		}
		target.Want("get {a}", "value")
		target.Want("fcall one 0", "1")
	})
}

// The slots stay while source and target have different versions of a library, also if that begins during the move.
func TestMigrationReplacesNoLibrary(t *testing.T) {
	withMasters(t, func(t *testing.T, source, target node) {
		load := func(n node, version int) {
			const library = "#!lua name=prices\nredis.register_function('price', function() return %d end)"
			n.Do("FUNCTION", "LOAD", "REPLACE", fmt.Sprintf(library, version))
		}
		wantRefusal := func(version string) {
			t.Helper()
			source.awaitNoMigration()
			target.Want("fcall price 0", version)
			if got := source.awaitState("failed"); !strings.Contains(got, "versions of the function library 'prices'") {
				t.Errorf("the migration has failed with %q", got)
			}
			target.awaitNoMigration()
		}
		load(source, 1)
		load(target, 2)
		source.Want(migrate+target.id, "OK")
		wantRefusal("2")

		load(source, 2)
		source.Want("debug slotmigration prevent-pause 1", "OK")
		source.Want(migrate+target.id, "OK")
		source.awaitState("waiting-to-pause")
		load(target, 3)
		source.Want("debug slotmigration prevent-pause 0", "OK")
		wantRefusal("3")

		load(source, 3)
		source.Want(migrate+target.id, "OK")
		source.awaitState("success")
	})
}

// An aborted migration leaves the slots on the source and no keys on the target.
func TestMigrationAborted(t *testing.T) {
	withMasters(t, func(t *testing.T, source, target node) {
		source.Want("debug slotmigration prevent-pause 1", "OK")
		for _, c := range []struct {
			by             node
			line           string
			state, message string
		}{
			{source, "cluster cancelslotmigrations", "cancelled", "Cancelled due to user request"},
			{source, "flushall", "failed", "Data was flushed"},
			{target, "flushall", "failed", "Data was flushed"},
		} {
			source.Want("set {a} value", "OK")
			source.Want(migrate+target.id, "OK")
			target.awaitState("waiting-for-paused")
			c.by.Want(c.line, "OK")
			if got := c.by.awaitState(c.state); got != c.message {
				t.Errorf("after %s: %q, want %q", c.line, got, c.message)
			}
			target.awaitEmpty()
			source.awaitNoMigration()
			target.Want("get {a}", moved+source.server.Addr())
		}
		source.Want("get {a}", "value")
	})
}

// An idle migration sends keepalives to the target, at most once a second.
func TestIdleMigrationPings(t *testing.T) {
	withMasters(t, func(t *testing.T, source, target node) {
		source.Want("debug slotmigration prevent-pause 1", "OK")
		source.Want(migrate+target.id, "OK")
		source.awaitState("waiting-to-pause")
		time.Sleep(10 * time.Second)
		pings := 0
		_, err := fmt.Sscanf(target.InfoField("cmdstat_ping"), "calls=%d", &pings)
		if err != nil || pings < 5 || pings > 11 {
			t.Errorf("got %d PINGs in ten seconds: %v", pings, err)
		}
	})
}
