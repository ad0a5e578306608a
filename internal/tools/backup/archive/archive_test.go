package archive

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/remote"
)

func TestMergeClaims(t *testing.T) {
	// Each claim is a name, an epoch and slots.
	parse := func(claims string) map[string]clusterNode {
		nodes := map[string]clusterNode{}
		for claim := range strings.SplitSeq(claims, ";") {
			f := strings.Fields(claim)
			line := fmt.Sprintf("%s ::1:7000@17000,name myself - 0 0 %s connected %s", f[0], f[1], strings.Join(f[2:], " "))
			_, n, err := remote.ParseNodes(line)
			if err != nil {
				t.Fatal(err)
			}
			nodes[f[0]] = clusterNode{Node: *n}
		}
		return nodes
	}
	gossip := parse("a 1 0-9;b 2 10-16383")
	for own, want := range map[string]string{
		"a 1 0-8;b 2 9 10-16383;c 0":              "map[a:[[0 8]] b:[[9 16383]]] [] true",
		"a 1 0-9;b 2 9-16383":                     "map[a:[[0 8]] b:[[9 16383]]] [9] false",
		"a 1 0-8":                                 "map[a:[[0 9]] b:[[10 16383]]] [] false",
		"a 1 0-16383 [5->-c];c 0 [5-<-a] [6-<-a]": "map[a:[[0 16383]] c:[]] [5 6] true",
		"a 1 0-16383 [5->-new]":                   "map[a:[[0 16383]] unreachable:[]] [5] true",
	} {
		m, isSettled := mergeClaims(parse(own), gossip)
		if got := fmt.Sprint(m.Shards, m.Moving, isSettled); got != want {
			t.Errorf("%s: got %s, want %s", own, got, want)
		}
	}
}

func TestResumePoint(t *testing.T) {
	server := &status{id: "new", offset: 900, fields: remote.Fields{
		"role": "master", "master_replid2": "old", "second_repl_offset": "501",
		"repl_backlog_active": "1", "repl_backlog_first_byte_offset": "101",
	}}
	const none = -1
	for _, c := range []struct {
		id                    string
		offset, dbSince, want int64
	}{
		{"new", 900, 0, 900},
		{"new", 901, 0, none},
		{"old", 100, 0, 100},
		{"old", 99, 0, none},
		{"old", 600, 500, 500},
		{"old", 600, 501, none}, // the database at the fork is unknown
		{"other", 300, 0, none},
		{"", 0, 0, none},
	} {
		got := server.resumePoint(tip{repository.Position{ID: c.id, Offset: c.offset}, 3, c.dbSince})
		want := tip{repository.Position{ID: c.id, Offset: c.want}, 3, c.dbSince}
		if c.want == none {
			want = tip{}
		}
		if got != want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

// A server whose snapshots keep failing is asked less and less often, and at once again after a quiet period.
func TestPacer(t *testing.T) {
	var p pacer
	var pauses []time.Duration
	for now := time.Now(); len(pauses) < 7; now = p.until {
		p.note(now, now.Add(time.Minute))
		pauses = append(pauses, p.pause/time.Minute)
	}
	if want := []time.Duration{1, 2, 4, 8, 16, 30, 30}; !slices.Equal(pauses, want) {
		t.Errorf("got pauses of %d minutes, want %d", pauses, want)
	}
	nextDay := p.until.Add(24 * time.Hour)
	p.note(nextDay, nextDay)
	if p.pause != retryInterval {
		t.Errorf("got a pause of %v on the next day", p.pause)
	}
}

// No object is uploaded together with an earlier one of its shard, or with an earlier slot map.
func TestNextBatch(t *testing.T) {
	for queue, want := range map[string]int{"a b c": 3, "a b a c": 2, "a all b": 2, "all all": 1} {
		s := new(spool)
		for shard := range strings.FieldsSeq(queue) {
			kind := repository.KindSegment
			if shard == "all" {
				kind = repository.KindSlots
			}
			s.add(repository.Object{Kind: kind, Shard: shard}, nil)
		}
		if got := len(s.nextBatch()); got != want {
			t.Errorf("%s: got %d objects, want %d", queue, got, want)
		}
	}
}

// A long outage of the store leaves few objects, and segments are short again when they are gone.
func TestSegmentsGrowWhileObjectsWait(t *testing.T) {
	s := new(spool)
	start := time.Now()
	now := start
	for ; now.Sub(start) < 24*time.Hour; now = now.Add(s.interval(now)) {
		s.add(repository.Object{To: now}, nil)
	}
	if n := s.len(); n < 24*60 || n > 25*60 {
		t.Errorf("a day leaves %d objects; want about one for each minute", n)
	}
	s.queue = s.queue[s.len()-1:]
	if got := s.interval(s.queue[0].To.Add(time.Second)); got != time.Second {
		t.Errorf("got %v after the outage", got)
	}
}
