package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/protocol/layout"
)

// queued feeds commands to a follower and returns the queued changes, by slot in a cluster.
func queued(t *testing.T, scope *Scope, cluster bool, lines ...string) []string {
	t.Helper()
	return queuedFrom(t, shard{}, scope, cluster, lines...)
}

func queuedFrom(t *testing.T, from shard, scope *Scope, cluster bool, lines ...string) []string {
	t.Helper()
	to := &client{capabilities: capabilities{idempotency: true}}
	if cluster {
		to.slots = make([]string, crc.Slots)
	}
	m := &migration{Options: &Options{Scope: *scope}, report: &report{out: io.Discard}}
	f := m.newFollower(&stream{shard: from, target: to, state: "n"})
	f.dbs = map[int]bool{0: true, 1: true, 2: true}
	var text []byte
	for _, line := range lines {
		text = resp.AppendCommand(text, strings.Fields(line)...)
	}
	in := aof.NewReader(bytes.NewReader(text), 0)
	for range lines {
		args, err := in.Next()
		if err == nil {
			err = f.process(args, in.Offset())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if f.inTx == (f.checkpoint.Offset == int64(len(text))) {
		t.Errorf("unexpected checkpoint offset %d", f.checkpoint.Offset)
	}
	var got []string
	for slot, l := range f.queues {
		for in := aof.NewReader(bytes.NewReader(l.text), 0); ; {
			args, err := in.Next()
			if err != nil {
				break
			}
			got = append(got, fmt.Sprintf("%d: %s", slot, bytes.Join(args, []byte(" "))))
		}
	}
	slices.Sort(got)
	return got
}

// An import that has failed must neither write nor delete the keys of another shard.
func TestForeignKeysOfDurableShard(t *testing.T) {
	from := shard{set: new(layout.SlotSet), isDurable: true}
	from.set.Add(crc.Slot([]byte("a")))
	got := queuedFrom(t, from, &Scope{}, false, "INCR a", "INCR b", "UNLINK b", "PUBLISH a 1", "PUBLISH b 1")
	if want := []string{"0: INCR a", "0: PUBLISH a 1"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// The target's Sentinels would take the source for their master.
func TestHelloOfSentinelsIsDropped(t *testing.T) {
	got := queuedFrom(t, shard{}, &Scope{}, false, "PUBLISH __sentinel__:hello x", "PUBLISH a 1")
	if want := []string{"0: PUBLISH a 1"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// In any other cluster, such a key may be the only copy.
func TestForeignKeyEndsTheRun(t *testing.T) {
	m := &migration{Options: &Options{}, report: &report{out: io.Discard}}
	f := m.newFollower(&stream{shard: shard{set: new(layout.SlotSet)}, target: &client{}, state: "n"})
	f.dbs = map[int]bool{0: true}
	if err := f.process([][]byte{[]byte("UNLINK"), []byte("b")}, 1); !errors.Is(err, errMoved) {
		t.Errorf("got %v, want %v", err, errMoved)
	}
}

func TestChanges(t *testing.T) {
	a, b := crc.Slot([]byte("a")), crc.Slot([]byte("b"))
	at := func(slot int, command string) string { return fmt.Sprintf("%d: %s", slot, command) }
	for _, c := range []struct {
		name    string
		scope   Scope
		cluster bool
		in      []string
		want    []string
	}{
		{"as they are, but with a check that the key has not expired", Scope{}, false,
			[]string{"SELECT 1", "MULTI", "INCR a", "RENAME a b", "EXEC", "PING"},
			[]string{"0: INCR a", "0: PTTL a", "0: RENAME a b", "0: SADD n:again 1 a", "0: SADD n:again 1 b"}},
		{"taken apart", Scope{}, true, []string{"DEL a b", "MSET a 1 b 2"}, []string{at(a, "DEL a"), at(a, "MSET a 1"), at(b, "DEL b"), at(b, "MSET b 2")}},
		{"copied again", Scope{}, true, []string{"SMOVE a b m", "SADD a x", "SET {b} 1"}, []string{at(a, "SADD n:again{"+crc.SlotTag(a)+"} 0 a"), at(b, "SADD n:again{"+crc.SlotTag(b)+"} 0 b"), at(b, "SET {b} 1")}},
		{"what reads them, too", Scope{}, true, []string{"LMOVE a b LEFT LEFT", "SUNIONSTORE {a}x {a}y a"}, []string{at(a, "SADD n:again{"+crc.SlotTag(a)+"} 0 a"), at(a, "SADD n:again{"+crc.SlotTag(a)+"} 0 {a}x"), at(b, "SADD n:again{"+crc.SlotTag(b)+"} 0 b")}},
		{"some databases", Scope{DBs: map[int]int{1: 2}}, false, []string{"SET a 0", "SELECT 1", "SET a 1", "SWAPDB 0 1"}, []string{"0: SET a 1"}},
		{"some keys", Scope{Match: "a*"}, false, []string{"SET a 0", "SET b 1", "DEL a b", "RENAME b a"}, []string{"0: DEL a", "0: SADD n:again 0 a", "0: SET a 0"}},
		{"not our notes", Scope{}, false, []string{"SET redis-migrate:x 1", "SET a 1"}, []string{"0: SET a 1"}},
		{"for servers before 6.2", Scope{}, false, []string{"SET a 1 PXAT 0"}, []string{"0: PEXPIREAT a 0", "0: SET a 1"}},
		{"idempotent entries", Scope{}, false,
			[]string{"XADD a MAXLEN = 5 IDMP p 1 1-1 f v", "XADD a IDMP p 1 * f v", "XADD a 2-1 idmp v"},
			[]string{"0: XADD a MAXLEN = 5 1-1 f v", "0: XIDMPRECORD a p 1 1-1", "0: XADD a 2-1 idmp v"}},
		{"subcommands", Scope{}, true, []string{"XGROUP CREATE a g 0", "BLESS SET b NO-EVICT", "CLUSTER SYNCSLOTS EXPORT"},
			[]string{at(a, "XGROUP CREATE a g 0"), at(b, "BLESS SET b NO-EVICT")}},
		{"samples by key", Scope{}, true, []string{"TS.MADD a 1 2 b 3 4"}, []string{at(a, "TS.MADD a 1 2"), at(b, "TS.MADD b 3 4")}},
		{"from other databases", Scope{DBs: map[int]int{1: 2}}, false, []string{"MOVE a 1", "COPY b c DB 1", "SELECT 1", "MOVE d 0"},
			[]string{"0: SADD n:again 1 a", "0: SADD n:again 1 c", "0: SADD n:again 1 d"}},
		{"unknown syntax", Scope{}, true, []string{"HSETEX a 1"}, []string{at(a, "HSETEX a 1")}},
	} {
		t.Run(c.name, func(t *testing.T) {
			slices.Sort(c.want)
			if got := queued(t, &c.scope, c.cluster, c.in...); !slices.Equal(got, c.want) {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

// A relative TTL counts from when the source sent the command.
func TestBackdateTTL(t *testing.T) {
	for line, want := range map[string]string{
		"pexpireat k 5000":        "pexpireat k 5000",
		"expire k 5":              "expire k 2",
		"psetex k 5000 v":         "psetex k 2000 v",
		"set k PX PXAT 5000":      "set k PX PXAT 5000",
		"set k EX ex 5 get":       "set k EX ex 2 get",
		"set k v px 7":            "set k v px 1",
		"set k px 7":              "set k px 7",
		"restore k 0 x":           "restore k 0 x",
		"restore k 5000 x ABSTTL": "restore k 5000 x ABSTTL",
		"restore k 5000 x":        "restore k 2000 x",
	} {
		args := bytes.Fields([]byte(line))
		backdateTTL(string(args[0]), args, 3*time.Second)
		if got := string(bytes.Join(args, []byte(" "))); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestWritesThatMayDivergeAreCopiedAgain(t *testing.T) {
	older := capabilities{deepPaths: "no"}
	newer := capabilities{deepPaths: "no", redis812: true}
	creating := capabilities{deepPaths: "yes", redis812: true}
	for _, test := range []struct {
		source capabilities
		line   string
		want   bool
	}{
		{older, "CMS.INCRBY k a 1", false},
		{newer, "CMS.INCRBY k a 1", true},
		{newer, "JSON.MSET k $.a.b 1", false},
		{capabilities{redis812: true}, "JSON.MSET k $.a.b 1", true},
		{newer.intersect(creating), "JSON.MSET k $.a.b 1", true},
	} {
		m := &migration{Options: &Options{}, source: &client{}, sourceFeatures: test.source}
		f := m.newFollower(&stream{target: &client{capabilities: older}, state: "n"})
		f.dbs[0] = true
		if err := f.process(bytes.Fields([]byte(test.line)), 1); err != nil {
			t.Fatal(err)
		}
		if got := f.dirty[dirtyEntry(0, []byte("k"))]; got != test.want {
			t.Errorf("%s from %+v: dirty is %t, want %t", test.line, test.source, got, test.want)
		}
	}
}

// Every command is either queued as a change to data, or kept from the target.
func TestOnlyDataCommandsAreQueued(t *testing.T) {
	for _, row := range cmdtable.GroupTable().All() {
		for _, r := range append([]*cmdtable.Row{row}, row.Sub...) {
			if r.Replay != cmdtable.ReplayNever && r.Flags&cmdtable.ScriptRunner == 0 {
				continue
			}
			line := strings.ReplaceAll(r.FullName(), "|", " ") + strings.Repeat(" 0", max(r.Arity, -r.Arity))
			args := bytes.Fields([]byte(line))[:max(r.Arity, -r.Arity)]
			m := &migration{Options: &Options{}, report: &report{out: io.Discard}}
			f := m.newFollower(&stream{target: &client{}, state: "n"})
			f.dbs[0] = true
			if err := f.process(args, 1); err != nil || f.count != 0 || m.report.problemCount() != 1 {
				t.Errorf("%q: error %v, %d queued, %d problems", args, err, f.count, m.report.problemCount())
			}
		}
	}
}

func TestKeysOfScriptAreCopiedAgain(t *testing.T) {
	got := queued(t, &Scope{}, false, "EVAL script 1 a b", "INCR a", "INCR b")
	if want := []string{"0: INCR b", "0: SADD n:again 0 a"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
