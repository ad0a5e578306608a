package backup

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// Slots reach a new shard before and after its first base, and the only sample before the second move is older than
// that base. Each time is offered, and has each key once.
func TestSlotsMoveBeforeFirstBase(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		d := newDurable(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout})
		first, second := d.NewGroup(t), d.NewGroup(t)
		d.Assemble(t, first)
		d.trackedWriter = newTrackedWriter(t, 2000, first, second)
		d.trackedWriter.fill()
		p := d.follow(first)
		stopWriting := d.trackedWriter.write()
		d.awaitStored(first)
		_, err := second.Launch()
		check(t, err)
		for _, g := range []*grouptest.Group{first, second} {
			g.Must(t, "CONFIG", "SET", "repl-diskless-sync-delay", "3600")
		}
		d.Join(t, second)
		p.awaitLog("taking a base", 2)
		d.Move(t, second, 0, 999)
		awaitSample(t, second)
		first.Must(t, "ACL", "SETUSER", "backup", "-cluster|nodes") // so that no sample follows
		d.trackedWriter.awaitWrites()
		times := []time.Time{time.Now()}
		second.Must(t, "CONFIG", "SET", "repl-diskless-sync-delay", "0")
		d.repo.awaitBase(2)
		times = append(times, time.Now())
		d.Move(t, second, 1000, 1999)
		times = append(times, time.Now())
		first.Must(t, "ACL", "SETUSER", "backup", "+cluster|nodes")
		awaitSample(t, second)
		d.awaitStored(first, second)
		stopWriting()

		d.checkLatest(p)
		d.wantNoGap(2)
		for _, at := range times {
			d.checkRestoreAt(at)
		}
	})
}

// awaitSample waits until the program has asked a shard for its slots.
func awaitSample(t *testing.T, g *grouptest.Group) {
	g.Must(t, "CONFIG", "RESETSTAT")
	tooltest.Eventually(t, "that the program asks", func() bool {
		return regexp.MustCompile(`nodes:calls=([6-9]|\d\d)`).Match(g.Must(t, "INFO", "commandstats").Text)
	})
}

// The keys of the slots 0 and 1, which newGrowthScript moves.
var earlyKey, lateKey = "{" + crc.SlotTag(0) + "}", "{" + crc.SlotTag(1) + "}"

// newGrowthScript returns a repository in which shard a has given the slots 0 and 1 away, each with a key whose value
// is 7. Shard b has no objects yet.
func newGrowthScript(t *testing.T) *script {
	s := newScript(t, "a")
	s.log("a", 1, "MSET "+earlyKey+" 7 "+lateKey+" 7")
	s.sample("a", 1, 0, crc.Slots-1)
	s.log("a", 5, "DEL "+earlyKey+" "+lateKey)
	s.sample("a", 1, 2, crc.Slots-1)
	s.log("a", 60)
	return s
}

// baseAfterSample records a sample in which shard b has slot 0, and adds a later base at second 10.
func (s *script) baseAfterSample(keys ...string) {
	s.tips["b"] = format.TimedOffset{Offset: 1000, Time: s.at(9)}
	s.queueSample("b", 2, 0, 0)
	s.tips["b"] = format.TimedOffset{Offset: 2000}
	s.base("b", 10, keys...)
}

// logUntilSample adds a segment that also has the sample at its end.
func (s *script) logUntilSample(shard string, second int, command string, first, last int) {
	start, size := s.tips[shard], len(oracle.AppendCommand(nil, strings.Fields(command)...))
	s.tips[shard] = format.TimedOffset{Offset: start.Offset + int64(size), Time: s.at(second)}
	s.queueSample(shard, 3, first, last)
	s.tips[shard] = start
	s.log(shard, second, command)
}

// A new shard's last sample before the restored time is older than its first base. It supplies the slots that its log
// shows it to have had. The others come from their old owner, with a warning.
func TestSamplePrecedesFirstBase(t *testing.T) {
	t.Parallel()
	const imported = "REPLCONF capa vermilion:slots-imported:"
	for name, c := range map[string]struct {
		before, after string // the commands on both sides of the time
		first, last   int    // the slots of the next sample
		early, late   int64
	}{
		"a slot arrives later":   {"PING", imported + "1", 0, 1, 1, 7},
		"a slot has arrived":     {imported + "1", "PING", 0, 1, 1, 1},
		"a slot leaves":          {imported + "1", "DEL " + earlyKey, 1, 1, 7, 1},
		"a slot returns":         {"DEL " + earlyKey, imported + "0", 0, 0, 7, 7},
		"it returns in Redis":    {"PING", "CLUSTER SYNCSLOTS CONF ASM-TASK j:a:b:import:completed:0-0", 0, 0, 7, 7},
		"it returns in Valkey":   {"PING", "CLUSTER SYNCSLOTS FINISH STATE success NAME j", 0, 0, 7, 7},
		"the log has no arrival": {"INCR " + lateKey, "PING", 0, 1, 1, 7},
	} {
		tooltest.Case(t, name, func(t *testing.T) {
			s, v := newGrowthScript(t), newViewer(t, tooltest.Ours(t))
			s.baseAfterSample(earlyKey, lateKey)
			s.log("b", 20, c.before)
			s.logUntilSample("b", 40, c.after, c.first, c.last)
			if l := s.list(); !l.offers(s.at(30)) {
				t.Errorf("the time is not offered: %+v", l)
			}
			warnings := strings.Join(s.into(v, timeFlag(s.at(30))...).Warnings, "\n")
			v.wantCounters(t, counters{earlyKey: c.early, lateKey: c.late})
			if strings.Contains(warnings, "changing their owner") != (c.early == 7 || c.late == 7) {
				t.Errorf("got the warnings %q", warnings)
			}
		})
	}
}

// list names the first base of an added shard, and does not suggest a partial restore just because one log ends first.
func TestListOfGrownCluster(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s := newGrowthScript(t)
		s.baseAfterSample(earlyKey, lateKey)
		s.logUntilSample("b", 59, "PING", 0, 1)
		out := s.must("list")
		want := regexp.MustCompile(`The last 1s, .*\nShard \S+ is recorded from .*\n\d+ objects`)
		if !want.Match(out) || strings.Contains(string(out), "--allow-partial") {
			t.Errorf("list prints:\n%s", out)
		}
	})
}

// The log of the old owner is recent, but that does not make the slots recent that it has given to an unrecorded shard.
func TestSlotsAtUnrecordedShard(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		const want = "the slots [0-1] are recorded only up to"
		s := newGrowthScript(t)
		s.log("a", 3600)
		if out := s.must("list"); !strings.Contains(string(out), want) {
			t.Errorf("list prints:\n%s", out)
		}
		for maxAge, isTooOld := range map[string]bool{"30m": true, "1d": false} {
			out, err := s.do("verify", "--json", "--max-age", maxAge)
			if isRefusal(err) != isTooOld || !strings.Contains(string(out), want) {
				t.Errorf("verify --max-age %s: %v\n%s", maxAge, err, out)
			}
		}
	})
}

// After a gap, the old owner's state is not the last recorded one. The restore is refused, and list says so.
func TestSampleInGap(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newGrowthScript(t), newViewer(t, tooltest.Ours(t))
		s.base("b", 6, earlyKey)
		s.sample("b", 2, 0, 0)
		s.baseAfterSample()
		s.logUntilSample("b", 40, "REPLCONF capa vermilion:slots-imported:0", 0, 0)
		wantRefusalWith(t, v.restore(s.repository, timeFlag(s.at(30))...), "cannot be restored")
		if l := s.list(); l.offers(s.at(30)) {
			t.Errorf("the time is offered: %+v", l)
		}
	})
}

// A slot leaves key by key, loses its key at its new owner, and returns empty, all between two samples. Only the log of
// the other shard tells that from a client's DEL.
func TestSlotReturnsEmpty(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		elsewhere string // the command in the log of shard b before the restored time
		want      counters
	}{
		"the key has moved":   {"SET " + earlyKey + " 7", counters{earlyKey: 7, lateKey: 7}},
		"the key was deleted": {"PING", counters{lateKey: 7}},
	} {
		tooltest.Case(t, name, func(t *testing.T) {
			s, v := newScript(t, "a", "b"), newViewer(t, tooltest.Ours(t))
			s.log("a", 1, "MSET "+earlyKey+" 7 "+lateKey+" 7")
			s.sample("a", 1, 0, 1)
			s.sample("b", 2, 2, crc.Slots-1)
			s.log("b", 5, c.elsewhere)
			s.log("a", 5, "DEL "+earlyKey)
			s.logUntilSample("b", 40, "DEL "+earlyKey, 2, crc.Slots-1)
			s.logUntilSample("a", 40, "PING", 0, 1)
			s.into(v, timeFlag(s.at(30))...)
			v.wantCounters(t, c.want)
		})
	}
}

// A slot is emptied by mistake and then moves. A sample of its new owner has it at an offset from before the mistake.
func TestPositionsBeforeASlotIsEmptiedAndMoves(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newClusterScript(t, 2), newViewer(t, tooltest.Ours(t))
		s.log("a", 5, "MSET "+earlyKey+" 7 "+lateKey+" 7")
		s.log("b", 5, "PING")
		var flags []string
		for _, shard := range []string{"a", "b"} {
			flags = append(flags, "--before", position{idOf(shard), s.tips[shard].Offset}.String())
		}
		s.sample("b", 4, 1, crc.Slots-1)
		s.log("b", 40, "PING")
		s.logUntilSample("a", 40, "DEL "+lateKey, 0, 0)
		s.into(v, flags...)
		v.wantCounters(t, counters{earlyKey: 7, lateKey: 7})
	})
}
