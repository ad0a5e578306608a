package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// forListFills runs f once with single-listpack lists and once with lists that become trees at the second element.
func forListFills(t *testing.T, f func(r *runner)) {
	for _, fill := range []int{-2, 1} {
		t.Run(fmt.Sprintf("list-max-listpack-size=%d", fill), func(t *testing.T) {
			r := newRunner(t)
			r.c.Cfg.ListMaxListpackSize = fill
			f(r)
		})
	}
}

func TestListPushPop(t *testing.T) {
	forListFills(t, func(r *runner) {
		r.want("LPUSHX l a", ":0|")
		r.want("RPUSHX l a", ":0|")
		r.want("RPUSH l b c", ":2|")
		r.want("LPUSH l a 1", ":4|")
		r.want("RPUSHX l d", ":5|")
		r.want("LPUSHX l 0 -1", ":7|")
		r.want("LRANGE l 0 -1", "*7|$2|-1|$1|0|$1|1|$1|a|$1|b|$1|c|$1|d|")
		r.want("LLEN l", ":7|")
		r.want("LLEN no", ":0|")
		r.want("TYPE l", "+list|")
		r.want("LPOP l", "$2|-1|")
		r.want("RPOP l", "$1|d|")
		r.want("LPOP l 2", "*2|$1|0|$1|1|")
		r.want("RPOP l 2", "*2|$1|c|$1|b|")
		r.want("LPOP l 0", "*0|")
		r.want("LPOP l 9", "*1|$1|a|")
		r.want("EXISTS l", ":0|")
		r.want("LPOP l", "$-1|")
		r.want("LPOP l 0", "*-1|")
		r.want("RPOP l 1", "*-1|")
	})
}

func TestListByIndex(t *testing.T) {
	forListFills(t, func(r *runner) {
		r.want("RPUSH l a b c d e", ":5|")
		r.want("LINDEX l 0", "$1|a|")
		r.want("LINDEX l -1", "$1|e|")
		r.want("LINDEX l 5", "$-1|")
		r.want("LINDEX l -6", "$-1|")
		r.want("LINDEX no x", "$-1|")
		r.want("LSET l 1 B", "+OK|")
		r.want("LSET l -1 E", "+OK|")
		r.want("LSET l 5 x", "-ERR index out of range|")
		r.want("LSET l -6 x", "-ERR index out of range|")
		r.want("LSET no x y", "-ERR no such key|")
		r.want("LSET l 4294967297 B", "+OK|") // only the low 32 bits of the index count
		r.want("LRANGE l -100 100", "*5|$1|a|$1|B|$1|c|$1|d|$1|E|")
		r.want("LRANGE l 1 2", "*2|$1|B|$1|c|")
		r.want("LRANGE l 3 1", "*0|")
		r.want("LRANGE l 5 9", "*0|")
		r.want("LRANGE l -9223372036854775808 9223372036854775807", "*5|$1|a|$1|B|$1|c|$1|d|$1|E|")
		r.want("LRANGE no 0 -1", "*0|")
		r.want("LTRIM l 1 -2", "+OK|")
		r.want("LRANGE l 0 -1", "*3|$1|B|$1|c|$1|d|")
		r.want("LTRIM l 0 -1", "+OK|")
		r.want("LTRIM no 0 -1", "+OK|")
		r.want("LTRIM l 2 1", "+OK|")
		r.want("EXISTS l", ":0|")
	})
}

func TestListByValue(t *testing.T) {
	forListFills(t, func(r *runner) {
		r.want("RPUSH l a 1 a 1 b a", ":6|")
		r.want("LINSERT l BEFORE a x", ":7|")
		r.want("LINSERT l after 1 y", ":8|")
		r.want("LINSERT l after zzz y", ":-1|")
		r.want("LINSERT no after a y", ":0|")
		r.want("LRANGE l 0 -1", "*8|$1|x|$1|a|$1|1|$1|y|$1|a|$1|1|$1|b|$1|a|")
		r.want("LREM l -1 a", ":1|")
		r.want("LREM l 1 1", ":1|")
		r.want("LREM l 5 zzz", ":0|")
		r.want("LREM no 1 a", ":0|")
		r.want("LRANGE l 0 -1", "*6|$1|x|$1|a|$1|y|$1|a|$1|1|$1|b|")
		r.want("LREM l -9223372036854775807 a", ":2|")
		r.want("LREM l 0 x", ":1|")
		r.want("LREM l 0 y", ":1|")
		r.want("LREM l 0 01", ":0|")
		r.want("LREM l 0 1", ":1|")
		r.want("LREM l -7 b", ":1|")
		r.want("EXISTS l", ":0|")
	})
}

func TestLpos(t *testing.T) {
	forListFills(t, func(r *runner) {
		r.want("RPUSH l a b c 1 2 3 c c", ":8|")
		r.want("LPOS l c", ":2|")
		r.want("LPOS l no", "$-1|")
		r.want("LPOS l c RANK 2", ":6|")
		r.want("LPOS l c RANK 4", "$-1|")
		r.want("LPOS l c RANK -1", ":7|")
		r.want("LPOS l c COUNT 2", "*2|:2|:6|")
		r.want("LPOS l c COUNT 0", "*3|:2|:6|:7|")
		r.want("LPOS l c COUNT 0 RANK 2", "*2|:6|:7|")
		r.want("LPOS l c RANK -2 COUNT 2", "*2|:6|:2|")
		r.want("LPOS l c MAXLEN 2", "$-1|")
		r.want("LPOS l c COUNT 0 MAXLEN 7", "*2|:2|:6|")
		r.want("LPOS l c RANK -1 COUNT 0 MAXLEN 2", "*2|:7|:6|")
		r.want("LPOS l c MAXLEN 0 COUNT 1", "*1|:2|")
		r.want("LPOS l 1", ":3|")
		r.want("LPOS no c", "$-1|")
		r.want("LPOS no c COUNT 1", "*0|")
		r.want("LPOS l no COUNT 1", "*0|")
	})
}

func TestListMove(t *testing.T) {
	forListFills(t, func(r *runner) {
		r.want("RPUSH l a b c", ":3|")
		r.want("LMOVE l m LEFT right", "$1|a|")
		r.want("RPOPLPUSH l m", "$1|c|")
		r.want("LRANGE m 0 -1", "*2|$1|c|$1|a|")
		r.want("LMOVE m m left left", "$1|c|")
		r.want("LMOVE m m left right", "$1|c|")
		r.want("RPOPLPUSH m m", "$1|c|")
		r.want("LRANGE m 0 -1", "*2|$1|c|$1|a|")
		r.want("RPOPLPUSH l l", "$1|b|") // the only element
		r.want("LMOVE l m RIGHT RIGHT", "$1|b|")
		r.want("EXISTS l", ":0|")
		r.want("LMOVE l m LEFT LEFT", "$-1|")
		r.want("RPOPLPUSH no m", "$-1|")
		r.want("LRANGE m 0 -1", "*3|$1|c|$1|a|$1|b|")
		r.want("LMPOP 2 no m LEFT", "*2|$1|m|*1|$1|c|")
		r.want("LMPOP 1 m RIGHT COUNT 5", "*2|$1|m|*2|$1|b|$1|a|")
		r.want("LMPOP 2 no m LEFT", "*-1|")
		r.c.Proto = 3
		r.want("LMPOP 2 no m LEFT", "_|")
		r.want("LPOP no 1", "_|")
	})
}

func TestListErrors(t *testing.T) {
	r := newRunner(t)
	r.want("SET str 1", "+OK|")
	r.want("RPUSH l a", ":1|")
	for _, command := range []string{
		"LPUSH str a", "RPUSHX str a", "LPOP str", "RPOP str 0", "LLEN str", "LINDEX str x", "LSET str x a", "LRANGE str 0 1",
		"LTRIM str 0 1", "LREM str 0 a", "LINSERT str before a b", "LPOS str a", "LMOVE str l LEFT LEFT", "LMOVE l str LEFT LEFT",
		"RPOPLPUSH str no", "LMPOP 2 str l LEFT", "SORT str BY nosort", "SORT_RO str",
	} {
		r.want(command, "-"+ErrWrongType+"|")
	}
	r.want("RPOPLPUSH no str", "$-1|")
	r.want("LMPOP 2 l str LEFT", "*2|$1|l|*1|$1|a|")
	r.want("RPUSH l a", ":1|")
	for _, c := range []struct{ line, err string }{
		{"LPOP str -1", ErrNotPositive}, {"LPOP str x", ErrNotPositive},
		{"LPOP l 1 2", "ERR wrong number of arguments for 'lpop' command"},
		{"LINDEX l x", ErrNotInteger}, {"LSET l x y", ErrNotInteger}, {"LRANGE str x 1", ErrNotInteger},
		{"LTRIM str 1 x", ErrNotInteger},
		{"LREM str x a", ErrNotInteger}, {"LINSERT str at a b", ErrSyntax},
		{"LMOVE str l up LEFT", ErrSyntax}, {"LMOVE str l LEFT up", ErrSyntax},
		{"LPOS str a RANK 0", errRankZero}, {"LPOS str a RANK x", ErrNotInteger}, {"LPOS str a COUNT -1", errCountNegative},
		{"LPOS str a COUNT x", errCountNegative}, {"LPOS str a MAXLEN -1", errMaxLenNegative}, {"LPOS str a RANK", ErrSyntax},
		{"LPOS str a FIRST 1", ErrSyntax}, {"LMPOP 0 l LEFT", errNumKeys}, {"LMPOP x l LEFT", errNumKeys},
		{"LMPOP 2 l LEFT", ErrSyntax},
		{"LMPOP 9223372036854775807 l LEFT", ErrSyntax}, {"LMPOP 1 l UP", ErrSyntax}, {"LMPOP 1 l LEFT COUNT 0", errPopCounts},
		{"LMPOP 1 l LEFT COUNT x", errPopCounts}, {"LMPOP 1 l LEFT COUNT", ErrSyntax}, {"LMPOP 1 l LEFT COUNT 1 COUNT 1", ErrSyntax},
		{"LMPOP 1 l LEFT COUNT 0 x", errPopCounts},
	} {
		r.want(c.line, "-"+c.err+"|")
	}
	r.want("LRANGE l 0 -1", "*1|$1|a|") // nothing was changed
}

func TestListEventsAndLog(t *testing.T) {
	for _, c := range []struct{ line, events, log string }{
		{"LPUSH l x y", "lpush l", "LPUSH l x y"}, {"RPUSH new x", "rpush new", "RPUSH new x"}, {"LPUSHX no x", "", ""},
		{"LPOP l", "lpop l", "LPOP l"}, {"RPOP l 9", "rpop l,del l", "RPOP l 9"}, {"LPOP l 0", "", ""},
		{"LPOP no", "", ""},
		{"LSET l 0 x", "lset l", "LSET l 0 x"}, {"LSET l 9 x", "", ""}, {"LINSERT l after a x", "linsert l", "LINSERT l after a x"},
		{"LINSERT l after no x", "", ""}, {"LREM l 0 a", "lrem l", "LREM l 0 a"}, {"LREM one 1 a", "lrem one,del one", "LREM one 1 a"},
		{"LREM l 0 no", "", ""}, {"LTRIM l 1 1", "ltrim l", "LTRIM l 1 1"}, {"LTRIM l 0 -1", "ltrim l", ""},
		{"LTRIM l 9 9", "ltrim l,del l", "LTRIM l 9 9"}, {"LMOVE l m LEFT RIGHT", "rpush m,lpop l", "LMOVE l m LEFT RIGHT"},
		{"RPOPLPUSH one l", "lpush l,rpop one,del one", "RPOPLPUSH one l"},
		{"RPOPLPUSH one one", "lpush one,rpop one", "RPOPLPUSH one one"},
		{"LMPOP 2 no l RIGHT COUNT 2", "rpop l", "RPOP l 2"}, {"LMPOP 1 one LEFT COUNT 9", "lpop one,del one", "LPOP one 1"},
		{"SORT n STORE m", "sortstore m", "SORT n STORE m"}, {"SORT no STORE one", "del one", "SORT no STORE one"},
		{"SORT no STORE no", "", ""}, {"SORT n", "", ""},
	} {
		r := newRunner(t).logged()
		r.do("RPUSH", "l", "a", "b", "c")
		r.do("RPUSH", "one", "a")
		r.do("RPUSH", "n", "2", "1")
		r.log, r.events = nil, nil
		r.do(strings.Fields(c.line)...)
		events := slices.DeleteFunc(r.events, func(e string) bool { return strings.HasPrefix(e, "keymiss") })
		if got := strings.Join(events, ","); got != c.events {
			t.Errorf("%s: events %q, want %q", c.line, got, c.events)
		}
		if got := strings.Join(r.log, ","); got != c.log {
			t.Errorf("%s: log %q, want %q", c.line, got, c.log)
		}
	}
}

func TestListDirty(t *testing.T) {
	r := newRunner(t)
	for _, c := range []struct {
		line string
		want int64
	}{
		{"RPUSH l a b c d e f g h", 8}, {"LPOP l", 1}, {"RPOP l 2", 2}, {"LSET l 0 x", 1}, {"LREM l 0 c", 1}, {"LTRIM l 1 2", 2},
		{"LMOVE l m LEFT LEFT", 1}, {"LMPOP 1 m LEFT", 1}, {"RPUSH n 3 1 2", 3}, {"SORT n STORE n2", 3}, {"SORT no STORE n2", 1},
		{"LINSERT n after 1 1", 1},
	} {
		before := r.c.W.Dirty
		r.do(strings.Fields(c.line)...)
		if got := r.c.W.Dirty - before; got != c.want {
			t.Errorf("%s: %d changes, want %d", c.line, got, c.want)
		}
	}
}
