package keymigration_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

// migrateTarget is a fake MIGRATE target that a test controls.
type migrateTarget struct {
	t    testing.TB
	ln   net.Listener
	conn *servertest.Client // the last connection
}

func newMigrateTarget(t testing.TB) *migrateTarget {
	t.Helper()
	return &migrateTarget{t: t, ln: servertest.Listen(t)}
}

// migrate returns the command line that moves the key k to database db on the target.
func (m *migrateTarget) migrate(db int) string {
	_, port, _ := net.SplitHostPort(m.ln.Addr().String())
	return fmt.Sprintf("migrate 127.0.0.1 %s k %d 60000 copy", port, db)
}

func (m *migrateTarget) accept() {
	m.t.Helper()
	conn, err := m.ln.Accept()
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	m.conn = servertest.NewClient(m.t, conn)
}

// want reads commands, checks their first two words, and replies OK to each.
func (m *migrateTarget) want(commands ...string) {
	m.t.Helper()
	for _, want := range commands {
		if v := m.conn.Receive(); v.Elems[0].Str+" "+v.Elems[1].Str != want {
			m.t.Errorf("got %s, want %s", v, want)
		}
		if _, err := io.WriteString(m.conn.Conn, "+OK\r\n"); err != nil {
			m.t.Error(err)
		}
	}
}

// TestMigrateCachesConnection checks that the next MIGRATE reuses the connection, sends SELECT only for a different
// database, and reconnects if the connection was closed.
func TestMigrateCachesConnection(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, target := servertest.Start(t, 2), newMigrateTarget(t)
		c := ts.Dial()
		c.Want("set k v", "OK")
		send := func(db int) { c.Send(servertest.Words(target.migrate(db))...) }
		done := func() {
			t.Helper()
			if v := c.Receive(); v.Str != "OK" {
				t.Errorf("MIGRATE = %s, want OK", v)
			}
			if n := c.InfoField("migrate_cached_sockets"); n != "1" {
				t.Errorf("migrate_cached_sockets = %s, want 1", n)
			}
		}
		send(0)
		target.accept()
		target.want("SELECT 0", "RESTORE k")
		done()
		send(0)
		target.want("RESTORE k")
		done()
		send(1)
		target.want("SELECT 1", "RESTORE k")
		done()
		target.conn.Conn.Close()
		send(1)
		target.accept()
		target.want("SELECT 1", "RESTORE k")
		done()
	})
}

func TestMigrateInClusterMode(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartNode(t, 1)
		target, c := newMigrateTarget(t), ts.Dial()
		c.Want("set k v", "OK")
		c.Send(servertest.Words(target.migrate(0))...)
		target.accept()
		target.want("SELECT 0", "RESTORE-ASKING k")
		if v := c.Receive(); v.Str != "OK" {
			t.Errorf("MIGRATE = %s, want OK", v)
		}
	})
}

// TestMigrateDoesNotBlockOtherLoops checks that clients of other event loops are served while the target does not
// respond.
func TestMigrateDoesNotBlockOtherLoops(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, target := servertest.Start(t, 2), newMigrateTarget(t)
		c := ts.Dial()
		c.Want("set k v", "OK")
		others := make([]*servertest.Client, 8) // spread over both event loops
		for i := range others {
			others[i] = ts.Dial()
			others[i].Want("ping", "PONG")
		}
		c.Send(servertest.Words(target.migrate(0))...)
		target.accept()
		served := make(chan error, len(others))
		for _, o := range others {
			o.Send("PING")
			go func() {
				_, err := o.Reader.Read()
				served <- err
			}()
		}
		if err := <-served; err != nil {
			t.Error(err)
		}
		target.want("SELECT 0", "RESTORE k")
		if v := c.Receive(); v.Str != "OK" {
			t.Errorf("MIGRATE = %s, want OK", v)
		}
	})
}

// TestMigrateDeletesOnlyAcceptedKeys checks that a key that the target rejects stays on the source.
func TestMigrateDeletesOnlyAcceptedKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		port := servertest.FreePort(t)
		source, target := servertest.Start(t, 1).Dial(), servertest.Start(t, 1).Dial()
		target.Want(fmt.Sprint("config set bind 127.0.0.1 port ", port), "OK")
		source.Want("mset a new b new", "OK")
		target.Want("set b old", "OK")
		migrate := fmt.Sprintf(`migrate 127.0.0.1 %d "" 0 60000 `, port)
		source.Want(migrate+"keys a b",
			"-ERR Target instance replied with error: BUSYKEY Target key name already exists.")
		source.Want("mget a b", "*[null $new ]")
		target.Want("mget a b", "*[$new $old ]")
		source.Want(migrate+"replace keys b", "OK")
		source.Want("dbsize", "0")
		target.Want("get b", "new")
	})
}

// TestMigrateKeepsProtection checks that a key moves only together with its protection from eviction,
// and that a key that makes RESTORE fail does not get that protection.
func TestMigrateKeepsProtection(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		port := servertest.FreePort(t)
		source, target := servertest.Start(t, 1).Dial(), servertest.Start(t, 1).Dial()
		target.Want(fmt.Sprint("config set bind 127.0.0.1 port ", port), "OK")
		source.Want("mset a new b new c new", "OK")
		source.Want("bless set a no-evict", "1")
		source.Want("bless set b no-evict", "1")
		target.Want("set b old", "OK")
		migrate := fmt.Sprintf(`migrate 127.0.0.1 %d "" 0 60000 `, port)
		source.Want(migrate+"keys a b c",
			"-ERR Target instance replied with error: BUSYKEY Target key name already exists.")
		if got := target.Line("bless scan 0 no-evict").Elems[1].Elems; len(got) != 1 || got[0].Str != "a" {
			t.Errorf("the target protects %v, want only a", got)
		}
		target.Want("acl setuser default -bless", "OK")
		if v := source.Line(migrate + "replace keys b"); !strings.Contains(v.Str, "NOPERM") {
			t.Errorf("MIGRATE = %s, want NOPERM", v)
		}
		source.Want("mget a b c", "*[null $new null ]")
		target.Want("get b", "old")
	})
}

// TestMigrateProtectedKeyToOracle checks that a target without BLESS receives the key, even after another key of the
// batch has failed.
func TestMigrateProtectedKeyToOracle(t *testing.T) {
	source, target := servertest.Start(t, 1).Dial(), servertest.DialOracle(t, oracletest.Start(t))
	port := servertest.FreePort(t)
	target.Want(fmt.Sprint("config set bind 127.0.0.1 port ", port), "OK")
	target.Want("set a old", "OK")
	source.Want("mset a new b new", "OK")
	source.Want("bless set b no-evict", "1")
	source.Want(fmt.Sprintf(`migrate 127.0.0.1 %d "" 0 60000 keys a b`, port),
		"-ERR Target instance replied with error: BUSYKEY Target key name already exists.")
	source.Want("mget a b", "*[$new null ]")
	target.Want("mget a b", "*[$old $new ]")
}

// TestMigrateProtectedKeyToMasterOfOracle checks that a replica without BLESS receives the key.
func TestMigrateProtectedKeyToMasterOfOracle(t *testing.T) {
	source, target := servertest.Start(t, 1).Dial(), servertest.Start(t, 1).Dial()
	replica := servertest.DialOracle(t, oracletest.Start(t))
	port := servertest.FreePort(t)
	target.Want(fmt.Sprint("config set repl-diskless-sync-delay 0 bind 127.0.0.1 port ", port), "OK")
	replica.Want(fmt.Sprint("replicaof 127.0.0.1 ", port), "OK")
	replica.AwaitField("master_link_status", "up")
	source.Want("set protected value", "OK")
	source.Want("bless set protected no-evict", "1")
	source.Want(fmt.Sprintf("migrate 127.0.0.1 %d protected 0 60000", port), "OK")
	target.Want("set later value", "OK")
	replica.Await("the later write has arrived", func() bool { return replica.Line("exists later").Int == 1 })
	replica.Want("get protected", "value")
}
