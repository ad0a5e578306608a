package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// fillSet creates the set s from the integers below n, formatted with format.
func fillSet(r *runner, n int, format string) (members []string) {
	for i := range n {
		members = append(members, fmt.Sprintf(format, i))
	}
	r.do(append([]string{"SADD", "s"}, members...)...)
	slices.Sort(members)
	return members
}

func TestSrandmember(t *testing.T) {
	r := newRunner(t)
	r.want("SADD one 5", ":1|")
	r.want("SRANDMEMBER one", "$1|5|")
	r.want("SRANDMEMBER one 1", "*1|$1|5|")
	r.want("SRANDMEMBER one 9223372036854775807", "*1|$1|5|")
	r.want("SRANDMEMBER one -2", "*2|$1|5|$1|5|")
	r.want("SRANDMEMBER one 0", "*0|")
	r.want("SRANDMEMBER no", "$-1|")
	r.want("SRANDMEMBER no -3", "*0|")
	r.c.Proto = 3
	r.want("SRANDMEMBER one 1", "*1|$1|5|") // an array, not a set, even though the members are distinct
	r.want("SRANDMEMBER no", "_|")
	r.want("SRANDMEMBER no 1", "*0|")
	r.c.Proto = 2
	for _, format := range []string{"%d", "m%d"} {
		r := newRunner(t)
		all := fillSet(r, 100, format)
		for _, count := range []int{1, 2, 10, 25, 26, 50, 99, 100, 1000, -1, -10, -500} {
			got := words(r.do("SRANDMEMBER", "s", fmt.Sprint(count)))
			want := max(-count, min(count, 100))
			if len(got) != want {
				t.Errorf("count %d: %d members", count, len(got))
			}
			slices.Sort(got)
			got = slices.Compact(got)
			if count > 0 && len(got) != want {
				t.Errorf("count %d: %d different members", count, len(got))
			}
			for _, member := range got {
				if _, found := slices.BinarySearch(all, member); !found {
					t.Errorf("count %d: %q is not a member", count, member)
				}
			}
		}
		r.want("SCARD s", ":100|")
	}
}

func TestSpopForms(t *testing.T) {
	r := newRunner(t)
	r.want("SADD s 5", ":1|")
	r.want("SPOP s", "$1|5|")
	r.want("SPOP s", "$-1|")
	r.want("SPOP s 1", "*0|")
	r.want("SADD s 5", ":1|")
	r.want("SPOP s 0", "*0|")
	r.want("SPOP s 9223372036854775807", "*1|$1|5|")
	r.want("EXISTS s", ":0|")
	r.c.Proto = 3
	r.want("SPOP s", "_|")
	r.want("SPOP s 1", "~0|")
	r.want("SADD s 5 6", ":2|")
	r.want("SPOP s 0", "~0|")
	if got := r.do("SPOP", "s", "1"); !strings.HasPrefix(got, "~1\r\n$1\r\n") {
		t.Errorf("SPOP with a count is %q, want a set", got)
	}
}

// The returned members, the removed members and the propagated members must be the same.
func TestSpopCounts(t *testing.T) {
	for _, format := range []string{"%d", "m%d"} {
		for _, count := range []int{-1, 1, 10, 83, 84, 99, 100} { // without a count; few; most; all
			r := newRunner(t).logged()
			all := fillSet(r, 100, format)
			r.do("PEXPIRE", "s", "1000")
			r.log, r.events = nil, nil
			args := []string{"SPOP", "s"}
			if count > 0 {
				args = append(args, fmt.Sprint(count))
			}
			dirty := r.c.W.Dirty
			popped := words(r.do(args...))
			if n := max(count, 1); len(popped) != n || r.c.W.Dirty-dirty != int64(n) {
				t.Errorf("count %d: %d members and dirty %d", count, len(popped), r.c.W.Dirty-dirty)
			}
			log := []string{"SREM s " + strings.Join(popped, " ")}
			if count == 100 {
				log = []string{"DEL s"}
			}
			if !slices.Equal(r.log, log) {
				t.Errorf("count %d: log %q, want %q", count, r.log, log)
			}
			rest := words(r.do("SMEMBERS", "s"))
			if got := slices.Sorted(slices.Values(append(rest, popped...))); !slices.Equal(got, all) {
				t.Errorf("count %d: popped and remaining members = %q", count, got)
			}
			if count < 100 {
				r.want("PTTL s", ":1000|")
			}
		}
	}
}

// A large SPOP is propagated as several SREM commands of bounded size.
func TestSpopLog(t *testing.T) {
	r := newRunner(t).logged()
	fillSet(r, 3000, "%d")
	r.log = nil
	r.do("SPOP", "s", "1025")
	if len(r.log) != 2 || strings.Count(r.log[0], " ") != 1+1024 || strings.Count(r.log[1], " ") != 1+1 {
		t.Errorf("%d commands are logged", len(r.log))
	}
}

// If most members are popped, the rest is re-encoded as a new set. Otherwise the encoding is unchanged.
func TestSpopEncoding(t *testing.T) {
	for count, want := range map[string]string{"83": "hashtable", "84": "listpack"} {
		r := newRunner(t)
		r.c.Cfg.SetMaxListpackEntries = 50
		fillSet(r, 100, "%d")
		r.do("SADD", "s", "text")
		r.do("SREM", "s", "text")
		r.do("SPOP", "s", count)
		if got := r.encoding("s"); got != want {
			t.Errorf("SPOP s %s: %s, want %s", count, got, want)
		}
	}
}
