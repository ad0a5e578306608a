package master_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// dialReader returns a connection whose user may only run REPLREAD.
func dialReader(ts *servertest.Server) fakeReplica {
	ts.T.Helper()
	ts.Dial().Want("acl setuser reader on >secret +replread +client|setname", "OK")
	f := dialReplica(ts)
	f.Want("auth reader secret", "OK")
	return f
}

func TestReaderCannotSpeakAsReplica(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		f := dialReader(ts)
		for _, command := range []string{"sync", "psync ? -1 failover", "replconf listening-port 1", "replconf ack 1"} {
			if reply := f.Line(command); !strings.HasPrefix(reply.Str, "NOPERM") {
				t.Errorf("%s: %s", command, servertest.Flat(reply))
			}
		}
		f.Want("replread start ? -1 failover", "-ERR syntax error")
		f.Want("replread start ? x", "-ERR value is not an integer or out of range")
		f.Want("replread ack 1", "-ERR REPLREAD ACK without REPLREAD START")
	})
}

// What a connection has announced as a replica does not apply to REPLREAD.
func TestReaderResumes(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		attachBackup(ts)
		id := c.InfoField("master_replid")
		offset, _ := strconv.Atoi(c.InfoField("master_repl_offset"))
		c.Want("set k v", "OK")
		f := dialReplica(ts)
		f.Want("replconf listening-port 7000 ip-address elsewhere", "OK")
		f.Want("replread start "+id+" "+strconv.Itoa(offset+1), "CONTINUE "+id)
		f.skipTo("set", "k")
		if line := c.InfoField("backup1"); !strings.HasPrefix(line, "ip=127.0.0.1,") || c.InfoField("slave0") != "" {
			t.Errorf("backup1:%s, slave0:%s", line, c.InfoField("slave0"))
		}
	})
}

// The address that a replica announces cannot add fields or lines to INFO.
func TestAnnouncedAddressIsOneField(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		f, c := dialReplica(ts), ts.Dial()
		for _, address := range []string{"x\r\nrole:slave", "x\nrole:slave", "x,port=1", "x=y", "x y", "x\u2028role:slave"} {
			if reply := f.Do("REPLCONF", "ip-address", address); !reply.IsError() {
				t.Errorf("%q: %s", address, servertest.Flat(reply))
			}
		}
		for _, address := range []string{"fe80::1%eth0", "redis_1.example"} {
			f.Want("replconf listening-port 7000 ip-address "+address, "OK")
		}
		f.Line("psync ? -1")
		fields := strings.Split(c.InfoField("slave0"), ",")
		if !slices.Equal(fields[:2], []string{"ip=redis_1.example", "port=7000"}) {
			t.Errorf("slave0 has the fields %q", fields)
		}
	})
}

// A backup that restarts finds the writes of the meantime, although they exceed repl-backlog-size.
func TestBacklogGrowsForABackup(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		backup, _ := attachBackup(ts)
		backup.Conn.Close()
		c.AwaitField("connected_backups", "0")
		id := c.InfoField("master_replid")
		offset, _ := strconv.Atoi(c.InfoField("master_repl_offset"))
		for range 4 {
			c.Do("SET", "k", strings.Repeat("v", 1<<20))
		}
		dialReader(ts).Want("replread start "+id+" "+strconv.Itoa(offset+1), "CONTINUE "+id)
	})
}
