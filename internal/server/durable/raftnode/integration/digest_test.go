package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/persist/digest"
	"vermilion/internal/server/servertest"
)

// digestAfter runs commands, separated by semicolons, on an empty server, and returns the digest of its dataset.
func digestAfter(t *testing.T, c *servertest.Client, script string) string {
	t.Helper()
	for line := range strings.SplitSeq("flushall;function flush;"+script, ";") {
		if reply := servertest.Flat(c.Line(line)); strings.HasPrefix(reply, "-") {
			t.Fatalf("%s: %s", line, reply)
		}
	}
	return servertest.Flat(c.Line("debug digest-state"))
}

const (
	withStream  = "xadd k 1 f v;xadd k 2 f v;xgroup create k g 0;"
	withPending = withStream + "xgroup createconsumer k g d;xreadgroup group g c count 1 streams k >;"
)

// distinctStates are datasets that a client can tell apart.
var distinctStates = []string{
	"ping", "set k 1", "set k 2", "set j 1", "set k 1;move k 1",
	"set k 1 pxat 9000000000000", "set k 1 pxat 9000000000001", "set k 1;bless set k no-evict",
	"rpush k a b", "rpush k b a", "rpush k ab", "sadd k a b", "sadd k ab",
	"sadd k a b;sexpireat k 9000000000 members 1 a", "sadd k a b;sexpireat k 9000000001 members 1 a",
	"hset k a b", "hset k b a", "hset k a b;hexpireat k 9000000000 fields 1 a",
	"hset k a b;hexpireat k 9000000001 fields 1 a", "zadd k 1 a 2 b", "zadd k 2 a 1 b",
	"arset k 0 a", "arset k 1 a", "arinsert k a",
	withStream + "ping", withStream + "xsetid k 3", withStream + "xsetid k 2 entriesadded 5",
	withStream + "xgroup setid k g 1", withStream + "xgroup setid k g 1 entriesread 1",
	withStream + "xgroup createconsumer k g c", withStream + "xcfgset k idmp-maxsize 7",
	withPending + "ping", withPending + "xack k g 1", withPending + "xclaim k g c 0 1",
	withPending + "xclaim k g d 0 1 justid", withPending + "xnack k g fail ids 1 1",
	"xadd k 9000000000000 f v;xidmprecord k p a 9000000000000-0",
	"xadd k 9000000000000 f v;xidmprecord k p b 9000000000000-0",
	"json.set k $ [1]", "json.set k $ [2]", "bf.add k a", "bf.add k b", "cf.add k a", "cf.add k b",
	"cms.initbydim k 9 2", "cms.initbydim k 9 2;cms.incrby k a 1", "topk.reserve k 2", "topk.reserve k 2;topk.add k a",
	"tdigest.create k", "tdigest.create k;tdigest.add k 1 2", "ts.add k 1 1", "ts.add k 1 2", "ts.add k 1 1 labels a b",
	"vadd k values 2 1 0 a", "vadd k values 2 2 0 a", "vadd k values 2 1 0 b", "vadd k values 2 1 0 a setattr {}",
	"ft.sugadd k a 1", "ft.sugadd k a 2", "ft.create i schema f text", "ft.create i schema f tag",
}

func TestDigestCoversVisibleState(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		seen := map[string]string{}
		for _, script := range distinctStates {
			sum := digestAfter(t, c, script)
			if other, ok := seen[sum]; ok {
				t.Errorf("%q and %q have the same digest", other, script)
			}
			seen[sum] = script
			c.Want("debug reload", "OK")
			if got := servertest.Flat(c.Line("debug digest-state")); got != sum {
				t.Errorf("a snapshot changes the digest of %q", script)
			}
		}
	})
}

func TestDigestIgnoresLocalState(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		long := strings.Repeat("x", 10000)
		for _, scripts := range [][2]string{
			{"set k 12", "set k 1;append k 2"},
			{"sadd k 1 2", "sadd k 2 1 " + long + ";srem k " + long},
			{"hset k a 1 b 2", "hset k b 2 a " + long + ";hset k a 1"},
			{"zadd k 1.5 a", "zadd k 1.5 a 2 " + long + ";zpopmax k"},
			{"rpush k 1 b", "rpush k 1 " + long + " b;lrem k 1 " + long},
			{withPending + "ping", withPending + "xclaim k g c 0 1 time 1 justid"},
			{"vadd k values 2 1 0 a;vadd k values 2 0 1 b", "vadd k values 2 0 1 b;vadd k values 2 1 0 a"},
		} {
			if digestAfter(t, c, scripts[0]) != digestAfter(t, c, scripts[1]) {
				t.Errorf("%.60q have different digests", scripts)
			}
		}
	})
}

// Builds with the same digest.Version must compute the same digests, or a mixed group would rebuild its followers.
func TestDigestIsStable(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		var all strings.Builder
		for _, script := range distinctStates {
			all.WriteString(digestAfter(t, c, script))
		}
		c.Want("flushall", "OK")
		c.Do("set", "all", all.String())
		const version, want = 1, "*[+8340e2bb6809dc88 ]"
		if got := servertest.Flat(c.Line("debug digest-state all")); got != want || digest.Version != version {
			t.Errorf("version %d gives %s; if the digests have changed, raise digest.Version", digest.Version, got)
		}
	})
}
