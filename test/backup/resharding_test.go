package backup

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// Redis's own redis-cli moves many slots key by key, back and forth, after the program's clock has been ahead. Every
// restore of the latest state, and of a time that list offers, has each key once.
func TestResharding(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	for _, server := range []string{"ours", oracletest.Redis8, oracletest.Valkey9} {
		t.Run(server, func(t *testing.T) {
			t.Parallel()
			testResharding(t, oracle.Named(t, server))
		})
	}
}

func testResharding(t *testing.T, bin oracle.Binary) {
	const keys = 20_000
	r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
	from, to := startMember(t, bin), startMember(t, bin)
	tooltest.FormCluster(t, []string{from.Addr, to.Addr}, nil)
	var fill [][]string
	for i := range keys {
		key := fmt.Sprint("key:", i)
		if i%4 == 0 { // one slot takes long enough to be restored from both shards
			key += "{" + crc.SlotTag(5) + "}"
		}
		fill = append(fill, []string{"SET", key, "1"})
	}
	for _, m := range []*member{from, to} {
		_, err := pipeline(m.c, fill...)
		check(t, err)
	}
	wantAll := func(flags ...string) {
		t.Helper()
		check(t, v.restore(r, flags...))
		oracle.Want(t, v.c, strconv.Itoa(keys), "DBSIZE")
	}
	out, err := r.once("base", from.Addr)
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	r.shiftTimes(func(time.Time) time.Duration { return time.Hour })
	p := r.follow(from.Addr, busyFlags...)
	p.awaitLog("following", 2)
	began := time.Now()
	for range 2 {
		for done := from.reshard(t, to, campaign.Size(t, 1000)); len(done) == 0; time.Sleep(200 * time.Millisecond) {
			wantAll()
		}
		from, to = to, from
	}
	lasted := time.Since(began)
	p.stop()
	wantAll()
	l, rng, restored := r.list(), rand.New(rand.NewPCG(campaign.Seed(t), 0)), 0
	for range max(campaign.Size(t, 50), 5) {
		if at := began.Add(time.Duration(rng.Int64N(int64(lasted)))); l.offers(at) {
			wantAll(timeFlag(at)...)
			restored++
		}
	}
	if restored == 0 {
		t.Errorf("the resharding is a gap: %+v", l)
	}
}

// reshard starts to move slots with Redis's redis-cli. The channel receives when that has ended.
func (m *member) reshard(t *testing.T, to *member, slots int) <-chan struct{} {
	tooltest.AwaitClusterAgreement(t, m.Server, to.Server)
	cmd := exec.CommandContext(t.Context(), oracletest.Program(t, "redis-cli"), "--cluster", "reshard", m.Addr,
		"--cluster-from", m.id, "--cluster-to", to.id, "--cluster-slots", strconv.Itoa(slots), "--cluster-yes",
		"--cluster-pipeline", "2")
	done := make(chan struct{}, 1)
	go func() {
		if out, err := cmd.CombinedOutput(); err != nil && t.Context().Err() == nil {
			t.Errorf("redis-cli: %v\n%s", err, out[max(0, len(out)-1000):])
		}
		done <- struct{}{}
	}()
	t.Cleanup(func() { <-done })
	return done
}

// The latest state of a cluster is whole, wherever the logs of the shards end during the migration of a slot.
func TestLogsEndInMigration(t *testing.T) {
	t.Parallel()
	const last = crc.Slots - 1
	x, y := "{"+crc.SlotTag(99)+"}x", "{"+crc.SlotTag(99)+"}y"
	for name, c := range map[string]struct {
		ending func(*script)
		want   counters
	}{
		"deletions follow the source's last sample": {func(s *script) {
			s.log("a", 10, "INCR "+y, "DEL "+x, "INCR "+y)
		}, counters{x: 1, y: 2}},
		"they were a client's": {func(s *script) {
			s.log("a", 10, "DEL "+x)
			s.sample("a", 1, 0, 99)
		}, counters{y: 1}},
		"the target's log ends early": {func(s *script) {
			s.log("b", 10, "RESTORE "+x+" 0 1")
			s.log("a", 10, "TRIMSLOTS RANGES 1 99 99")
			s.sample("a", 1, 0, 98)
		}, counters{x: 1, y: 1}},
		"a base is ahead of the source's log": {func(s *script) {
			s.log("a", 10, "DEL "+x+" "+y)
			s.sample("a", 1, 0, 98)
			base := format.Base{Shard: "a", Position: format.Position{ID: idOf("a"), Offset: 1000}, Time: s.at(12)}
			_, err := s.writer.PutBase(t.Context(), base, strings.NewReader("unread"))
			check(t, err)
		}, counters{x: 1, y: 1}},
		"the source's log ends early": {func(s *script) {
			s.log("b", 10, "RESTORE "+x+" 0 1", "RESTORE "+y+" 0 1", "DEL "+y)
			s.sample("b", 2, 99, last)
		}, counters{x: 1}},
		"the clock was set back before the slot moved": {func(s *script) {
			s.log("a", 50)
			s.sample("a", 1, 0, 99)
			s.log("a", 51, "DEL "+x+" "+y)
			s.sample("a", 1, 0, 98)
			s.log("b", 10, "RESTORE "+x+" 0 1", "RESTORE "+y+" 0 1", "INCR "+x)
			s.sample("b", 2, 99, last)
			s.sample("b", 2, 100, last) // the slot is leaving again
			s.log("b", 52)
		}, counters{x: 2, y: 1}},
		"the slot is divided": {func(s *script) {
			imp := format.Import{Slots: format.SlotRanges{{99, 99}}, Source: idOf("a"), SourceStart: s.tips["a"].Offset}
			s.log("a", 10, "DEL "+x)
			s.sample("a", 1, 0, 98)
			s.log("b", 10, "RESTORE-ASKING "+x+" 0 1", "INCR "+x, "RESTORE-ASKING "+y+" 0 1", "MSET "+x+" 9 "+y+" 9")
			imp.SourceEnd, imp.TargetEnd = s.tips["a"].Offset, s.tips["b"].Offset
			s.sample("b", 2, 100, last, imp)
		}, counters{x: 2, y: 1}},
	} {
		tooltest.Case(t, name, func(t *testing.T) {
			v := newViewer(t, tooltest.Ours(t))
			s := newClusterScript(t, 100)
			s.log("a", 5, "MSET "+x+" 1 "+y+" 1")
			s.sample("a", 1, 0, 99)
			c.ending(s)
			check(t, v.restore(s.repository))
			v.wantCounters(t, c.want)
		})
	}
}

// A shard without a backup of some time blocks only its own keys, also those that it got from another shard.
func TestGapInOneShard(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newClusterScript(t, 100), newViewer(t, tooltest.Ours(t))
		stays, moves := "{"+crc.SlotTag(0)+"}", "{"+crc.SlotTag(99)+"}"
		s.log("a", 2, "SET "+stays+" 1", "SET "+moves+" 1")
		s.sample("a", 1, 0, 99)
		s.log("a", 5, "DEL "+moves)
		s.sample("a", 1, 0, 98)
		s.log("b", 5, "RESTORE "+moves+" 0 1")
		s.sample("b", 2, 99, crc.Slots-1)
		s.log("a", 60)
		at := timeFlag(s.at(30))
		wantRefusalWith(t, v.restore(s.repository, at...), "99-16383")
		for _, flags := range [][]string{{"--allow-partial"}, {"--match", stays + "*"}} {
			check(t, v.restore(s.repository, append(flags, at...)...))
			v.wantCounters(t, counters{stays: 1})
		}
		if l := s.list(); l.offers(s.at(30)) || !l.offers(s.at(4)) {
			t.Errorf("got %+v", l)
		}
	})
}

// A shard that has failed and was replaced is not passed over because of its epoch.
func TestReplacedShard(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, "a", "failed"), newViewer(t, tooltest.Ours(t))
		s.log("failed", 1, "SET a 1")
		s.sample("failed", 1, 8192, crc.Slots-1)
		s.log("a", 60, "SET b 1")
		s.sample("a", 2, 0, crc.Slots-1)
		wantRefusalWith(t, v.restore(s.repository), idOf("failed"))
		check(t, v.restore(s.repository, "--timeline", idOf("failed")))
		v.wantCounters(t, counters{"a": 1, "b": 1})
	})
}

// moveByKey moves the slot of an account that has only its first key.
func (m *member) moveByKey(t *testing.T, account int, to *member) {
	key := tagOf(account) + "a"
	slot := strconv.Itoa(crc.Slot([]byte(key)))
	tooltest.AwaitClusterAgreement(t, m.Server, to.Server)
	to.do(t, "CLUSTER SETSLOT", slot, "IMPORTING", m.id)
	m.do(t, "CLUSTER SETSLOT", slot, "MIGRATING", to.id)
	m.do(t, "MIGRATE", to.HostPort(), key, "0 60000")
	to.do(t, "CLUSTER SETSLOT", slot, "NODE", to.id)
	m.do(t, "CLUSTER SETSLOT", slot, "NODE", to.id)
}

// The epoch changes while the program is away. Only a slot that has left and returned comes from an earlier position.
func TestEpochChangesUnobserved(t *testing.T) {
	t.Parallel()
	tooltest.Case(t, "by key", func(t *testing.T) { testEpochChangesUnobserved(t, (*member).moveByKey) })
	tooltest.Case(t, "atomic", func(t *testing.T) { testEpochChangesUnobserved(t, (*member).moveAtomically) })
}

func testEpochChangesUnobserved(t *testing.T, move func(from *member, t *testing.T, account int, to *member)) {
	r, v := inDirectory(t), newViewer(t, tooltest.Ours(t))
	a, b := startMember(t, tooltest.Ours(t)), startMember(t, tooltest.Ours(t))
	tooltest.FormCluster(t, []string{a.Addr, b.Addr}, nil)
	stays, travels := tagOf(0)+"a", tagOf(1)+"a"
	p := r.follow(a.Addr)
	p.awaitLog("following", 2)
	a.do(t, "SET", stays, "7")
	overwrite := positionOf(t, a.c)
	a.do(t, "SET", travels, "1")
	p.stop()
	a.do(t, "DEL", stays)
	move(a, t, 1, b)
	a.do(t, "INCR", stays)
	away := positionOf(t, a.c)
	move(b, t, 1, a)
	p.start()
	p.awaitLog("following", 4)
	move(a, t, 1, b)
	p.stop()
	check(t, v.restore(r, "--before", away.String()))
	v.wantCounters(t, counters{stays: 1, travels: 1})
	wantRefusalWith(t, v.restore(r, "--skip", overwrite.String()), "have changed their owner")
}
