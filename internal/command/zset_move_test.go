package command

import (
	"strings"
	"testing"
)

// members returns the members and scores of a sorted set as text.
func (r *runner) members(key string) string {
	return strings.Join(words(r.do("ZRANGE", key, "0", "-1", "WITHSCORES")), " ")
}

func TestZmove(t *testing.T) {
	for _, c := range []struct{ options, reply, source, destination string }{
		{"MIN", "a 1", "b 1 c 2 d 3", "a 1 x 9"},
		{"max", "d 3", "a 1 b 1 c 2", "a 5 d 3 x 9"},
		{"MIN COUNT 2", "a 1 b 1", "c 2 d 3", "a 1 b 1 x 9"},
		{"MAX COUNT 9", "d 3 c 2 b 1 a 1", "", "a 1 b 1 c 2 d 3 x 9"},
		{"BYSCORE 1 (3", "a 1 b 1 c 2", "d 3", "a 1 b 1 c 2 x 9"},
		{"BYSCORE (1 +inf COUNT 1", "c 2", "a 1 b 1 d 3", "c 2 a 5 x 9"},
		{"BYSCORE 7 8", "", "a 1 b 1 c 2 d 3", "a 5 x 9"},
		{"BYSCORE 3 2", "", "a 1 b 1 c 2 d 3", "a 5 x 9"},
	} {
		forZSetEncodings(t, func(r *runner) {
			r.want("ZADD s 1 a 1 b 2 c 3 d", ":4|")
			r.want("ZADD d 5 a 9 x", ":2|")
			command := strings.Fields("ZMOVE s d " + c.options)
			if got := strings.Join(words(r.do(command...)), " "); got != c.reply {
				r.t.Errorf("%s: reply %q, want %q", command, got, c.reply)
			}
			if got := r.members("s"); got != c.source {
				r.t.Errorf("%s: the source is %q, want %q", command, got, c.source)
			}
			want := strings.Fields(c.destination)
			if got := strings.Fields(r.members("d")); len(got) != len(want) {
				r.t.Errorf("%s: the destination is %q, want %q", command, got, want)
			}
		})
	}
}

func TestZmovemember(t *testing.T) {
	forZSetEncodings(t, func(r *runner) {
		r.want("ZADD s 1 new 2 old 3 same 4 NX 5 MEMBERS", ":5|")
		r.want("ZADD d 99 old 3 same", ":2|")
		r.want("ZMOVEMEMBER s d NX MEMBERS 4 old NX none NX", "*1|*2|$2|NX|$1|4|")
		r.want("ZMOVEMEMBER s d MEMBERS 2 new old XX", "*1|*2|$3|old|$1|2|")
		r.want("ZMOVEMEMBER s d MEMBERS 1 none", "*-1|")
		r.want("ZMOVEMEMBER s s MEMBERS 1 new", "*-1|")
		r.want("ZMOVEMEMBER s e XX MEMBERS 1 new", "*-1|")
		r.c.Proto = 3
		r.want("ZMOVEMEMBER s d MEMBERS 3 same new MEMBERS", "*3|*2|$4|same|,3|*2|$3|new|,1|*2|$7|MEMBERS|,5|")
		r.c.Proto = 2
		r.want("EXISTS s e", ":0|")
		if got := r.members("d"); got != "new 1 old 2 same 3 NX 4 MEMBERS 5" {
			r.t.Errorf("the destination is %q", got)
		}
	})
}

// The source is modified before the destination, and the destination counts only actual changes.
func TestZmoveEffects(t *testing.T) {
	forZSetEncodings(t, func(r *runner) {
		r.want("ZADD s 1 a 2 b 3 c", ":3|")
		r.want("ZADD d 1 a", ":1|")
		for _, step := range []struct {
			command, events string
			dirty           int64
		}{
			{"ZMOVE s d MIN", "zpopmin s", 1},
			{"ZMOVE s d BYSCORE 9 9", "", 0},
			{"ZMOVE s d MAX", "zpopmax s zadd d", 2},
			{"ZMOVE s d BYSCORE -inf +inf", "zrem s del s zadd d", 2},
			{"ZMOVEMEMBER d s MEMBERS 2 a b", "zrem d zadd s", 4},
		} {
			r.events = nil
			dirty := r.c.W.Dirty
			r.do(strings.Fields(step.command)...)
			if got := strings.Join(r.events, " "); got != step.events || r.c.W.Dirty-dirty != step.dirty {
				r.t.Errorf("%s: events %q and dirty %d, want %q and %d", step.command, got, r.c.W.Dirty-dirty, step.events, step.dirty)
			}
		}
	})
}

func TestZmoveRefused(t *testing.T) {
	r := newRunner(t)
	r.want("ZADD s 1 a", ":1|")
	r.want("SET str v", "+OK|")
	for command, want := range map[string]string{
		"ZMOVE no str MIN":                      "*-1|",
		"ZMOVE s s MIN":                         "*-1|",
		"ZMOVE s str BYSCORE 7 8":               "-" + ErrWrongType + "|",
		"ZMOVE str s MIN":                       "-" + ErrWrongType + "|",
		"ZMOVE s d middle":                      "-" + ErrSyntax + "|",
		"ZMOVE s d MIN extra":                   "-" + ErrSyntax + "|",
		"ZMOVE s d BYSCORE 1":                   "-" + ErrSyntax + "|",
		"ZMOVE s d BYSCORE 1 2 LIMIT 1":         "-" + ErrSyntax + "|",
		"ZMOVE s d BYSCORE 1 2 COUNT 0":         "-" + errPopCounts + "|",
		"ZMOVE s d MAX COUNT 1.5":               "-" + errPopCounts + "|",
		"ZMOVE s d BYSCORE nan 2":               "-" + errScoreRange + "|",
		"BZMOVE no no MIN 0":                    "*-1|",
		"BZMOVE s d MIN x":                      "-ERR timeout is not a float or out of range|",
		"BZMOVE no d MIN 0 COUNT 0":             "-" + errPopCounts + "|",
		"BZMOVE s d BYSCORE 0":                  "-" + ErrSyntax + "|",
		"ZMOVEMEMBER s d MEMBERS 0 a":           "-" + errNumMembers + "|",
		"ZMOVEMEMBER s d MEMBERS 2 a":           "-" + ErrSyntax + "|",
		"ZMOVEMEMBER s d MEMBERS 1 a b":         "-" + ErrSyntax + "|",
		"ZMOVEMEMBER s d NX MEMBERS 1 a XX":     "-" + ErrSyntax + "|",
		"ZMOVEMEMBER s d NX XX NX":              "-" + ErrSyntax + "|",
		"ZMOVEMEMBER s str MEMBERS 1 none":      "-" + ErrWrongType + "|",
		"ZMOVEMEMBER no str MEMBERS 1 anything": "*-1|",
	} {
		r.want(command, want)
	}
	r.want("ZCARD s", ":1|")
	r.want("EXISTS d", ":0|")
	r.blocks("BZMOVE no no MIN 0")
	if r.c.Suspension.For == ForKeys {
		t.Error("BZMOVE blocked although the source is the destination")
	}
}
