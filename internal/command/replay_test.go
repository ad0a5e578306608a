package command

import (
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
)

func TestEffectsArePropagated(t *testing.T) {
	const (
		stream  = "XADD s 1-1 f v; XADD s 2-1 f v; XADD s 3-1 f v; XGROUP CREATE s g 0; "
		pending = stream + "XREADGROUP GROUP g c COUNT 1 STREAMS s >; "
	)
	listOfZero := string(rdb.AppendFooter([]byte("\x01\x01\xc0\x00"), 0, rdb.VersionMin))
	valkey := func(cfg *config.Config) { cfg.Compatibility = config.ValkeyCompatible }
	inGroup := func(cfg *config.Config) { cfg.RaftGroup = "group" }
	for _, test := range []struct {
		configure      func(*config.Config)
		commands, want string // want is what the last command propagates
	}{
		{nil, "SADD s a; SORT s BY w:* ALPHA STORE d", "DEL d; RPUSH d a"},
		{nil, "SADD s a; SET d v; BLESS SET d NO-EVICT; SORT s BY w:* STORE d",
			"RESTORE d 0 " + listOfZero + " REPLACE; RPUSH d a; LPOP d"},
		{nil, "GEOADD g 1 1 a; GEORADIUSBYMEMBER g a 1 m STOREDIST d", "DEL d; ZADD d 0 a"},
		{nil, "ZADD g 1 a; GEORADIUSBYMEMBER g a 1 m STORE d", "GEORADIUSBYMEMBER g a 1 m STORE d"},
		{nil, "ZADD g 1 a 1 b; GEORADIUSBYMEMBER g a 1 m COUNT 1 STORE d", "DEL d; ZADD d 1 a"},
		{inGroup, "ZADD g 1 a; GEORADIUSBYMEMBER g a 1 m STORE d", "DEL d; ZADD d 1 a"},
		{nil, "SET k a; COPY k k DB 1; MOVE k 1 REPLACE", "DEL k; MOVE k 1"},
		{nil, "HSETEX h FIELDS 1 f v KEEPTTL", "HSETEX h KEEPTTL FIELDS 1 f v"},
		{nil, "HSET h f v; HEXPIRE h 1 FIELDS 1 f NX", "HPEXPIREAT h 1700000001000 FIELDS 1 f"},
		{valkey, "HSETEX h NX FIELDS 1 f v", "HSETEX h FIELDS 1 f v"},
		{valkey, "HSETEX h EX 1 FIELDS 1 f v; HEXPIRE h 2 XX GT FIELDS 1 f", "HPEXPIREAT h 1700000002000 FIELDS 1 f"},
		{nil, pending + "XREADGROUP GROUP g c STREAMS s 0", ""},
		{inGroup, pending + "XREADGROUP GROUP g c STREAMS s 0",
			"XCLAIM s g c 0 1-1 TIME 1700000000000 RETRYCOUNT 2 FORCE JUSTID LASTID 1-1"},
		{nil, pending + "XGROUP SETID s g $; XTRIM s MAXLEN 2 ACKED", "XTRIM s MINID 2-2 ACKED"},
		{func(cfg *config.Config) { cfg.StreamIdmpMaxsize = 5 }, "XADD s 1-1 f v", "XGROUP CREATE s temporary 0 MKSTREAM; " +
			"XGROUP DESTROY s temporary; XCFGSET s IDMP-DURATION 100 IDMP-MAXSIZE 5; XADD s 1-1 f v"},
	} {
		r := newRunner(t).logged()
		if test.configure != nil {
			test.configure(r.c.Cfg)
		}
		for line := range strings.SplitSeq(test.commands, "; ") {
			r.log = nil
			r.do(strings.Fields(line)...)
		}
		if got := strings.Join(r.log, "; "); got != test.want {
			t.Errorf("%s\npropagates %s\n      want %s", test.commands, got, test.want)
		}
	}
}

// Other masters propagate commands in their own dialects.
func TestReplayAcceptsBothDialects(t *testing.T) {
	for _, dialect := range []config.Compatibility{config.RedisCompatible, config.ValkeyCompatible} {
		r := newRunner(t)
		r.c.Cfg.Compatibility, r.c.MustObey = dialect, true
		r.want("HSETEX h NX FNX FNX KEEPTTL KEEPTTL FIELDS 1 f v", ":1|")
		r.want("HPEXPIREAT h 1800000000000 FIELDS 1 f NX", "*1|:1|")
		r.want("HPEXPIREAT h 1900000000000 XX GT FIELDS 1 f", "*1|:1|")
	}
}

func TestRaftLogHasNoClock(t *testing.T) {
	r := newRunner(t)
	r.c.MustObey, r.c.W.FromMaster = true, true
	r.want("SET k v PX 5", "+OK|")
	r.want("PEXPIRETIME k", ":1700000000005|")
	r.c.FromRaftLog = true
	r.want("SET k v PX 5", "+OK|")
	r.want("PEXPIRETIME k", ":5|")
}

func TestHyperLogLogReplaysWithAnyLimit(t *testing.T) {
	for _, limits := range [][2]int{{30, 3000}, {3000, 30}, {30, 30}} {
		master, replica := newRunner(t), newRunner(t)
		master.c.Cfg.HllSparseMaxBytes, replica.c.Cfg.HllSparseMaxBytes = limits[0], limits[1]
		master.logged()
		replica.c.MustObey = true
		for _, line := range []string{"PFADD a 1 2 3", "PFADD b 4 5 6", "PFMERGE c a b", "PFADD a 4 5 6 7"} {
			argv := strings.Fields(line)
			master.do(argv...)
			if len(master.c.Rewritten) == 0 {
				replica.do(argv...)
			} else {
				replica.run(master.c.Rewritten[0])
			}
			if master.do("GET", argv[1]) != replica.do("GET", argv[1]) {
				t.Errorf("with the limits %d, the values differ after %s", limits, line)
			}
		}
	}
}

func TestReplicaCachesCardinality(t *testing.T) {
	for group, want := range map[string]bool{"": true, "group": false} {
		r := newRunner(t)
		r.want("PFADD k a b", ":1|")
		before := r.do("GET", "k")
		r.c.Cfg.RaftGroup = group
		r.c.W.Space().SetExpiryMode(keyspace.ExpireHide)
		r.want("PFCOUNT k", ":2|")
		if cached := r.do("GET", "k") != before; cached != want {
			t.Errorf("with raft-group %q, cached = %v, want %v", group, cached, want)
		}
	}
}

// A stream whose last ID was set below a deleted entry could be saved, but not loaded.
func TestLastIDBelowDeletedEntry(t *testing.T) {
	r := newRunner(t)
	for line := range strings.SplitSeq("XADD s 1-1 f v; XADD s 5-1 f v; XDEL s 5-1; XSETID s 5-1 MAXDELETEDID 1-1", "; ") {
		r.do(strings.Fields(line)...)
	}
	r.want("XSETID s 2-1", "+OK|")
	r.want("XADD s 3-1 f v", "$3|3-1|")
	_, payload, _ := strings.Cut(r.do("DUMP", "s"), "\r\n")
	if reply := r.do("RESTORE", "copy", "0", strings.TrimSuffix(payload, "\r\n")); reply != "+OK\r\n" {
		t.Fatalf("RESTORE: %s", reply)
	}
	r.want("XRANGE copy 2 +", "*1|*2|$3|3-1|*2|$1|f|$1|v|")
}

// A change that only the master sees would add the key to its indexes with SKIPINITIALSCAN, but not to a replica's.
func TestFormerExpiryChangesNothing(t *testing.T) {
	r := newRunner(t)
	r.want("SADDEX s PX 1 MEMBERS 1 a", ":1|")
	r.want("SPERSIST s MEMBERS 1 a", "*1|:1|")
	r.c.W.Now += 10
	r.events = nil
	r.want("SCARD s", ":1|")
	if len(r.events) != 0 || len(r.changed.names) != 0 {
		t.Errorf("a read causes the events %q and the changes %v", r.events, r.changed.names)
	}
}

// The source of an import sends its counter separately, like a master.
func TestImportedClaimKeepsEntriesRead(t *testing.T) {
	r := newRunner(t)
	r.c.W.ImportSource = true
	for line := range strings.SplitSeq("XADD s 1-1 f v; XADD s 2-1 f v; XADD s 3-1 f v; XGROUP CREATE s g 0; "+
		"XREADGROUP GROUP g c COUNT 1 STREAMS s >; XCLAIM s g c 0 1-1 LASTID 2-1", "; ") {
		r.do(strings.Fields(line)...)
	}
	if got := r.do("XINFO", "GROUPS", "s"); !strings.Contains(got, "entries-read\r\n:1\r\n") {
		t.Errorf("got %q", got)
	}
}
