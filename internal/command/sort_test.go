package command

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func TestSort(t *testing.T) {
	r := newRunner(t)
	r.want("RPUSH l 10 9 2 -1.5 2", ":5|")
	r.want("SORT l", "*5|$4|-1.5|$1|2|$1|2|$1|9|$2|10|")
	r.want("SORT l DESC", "*5|$2|10|$1|9|$1|2|$1|2|$4|-1.5|")
	r.want("SORT l ALPHA", "*5|$4|-1.5|$2|10|$1|2|$1|2|$1|9|")
	r.want("SORT l LIMIT 1 2", "*2|$1|2|$1|2|")
	r.want("SORT l LIMIT -3 1", "*1|$4|-1.5|")
	r.want("SORT l LIMIT 4 -1", "*1|$2|10|")
	r.want("SORT l LIMIT 9 9", "*0|")
	r.want("SORT l BY nosort", "*5|$2|10|$1|9|$1|2|$4|-1.5|$1|2|")
	r.want("SORT l BY nosort DESC LIMIT 1 2", "*2|$4|-1.5|$1|2|")
	r.want("SORT_RO l LIMIT 0 1", "*1|$4|-1.5|")
	r.want("SORT_RO l STORE m", "-ERR syntax error|")
	r.want("SORT no", "*0|")
	r.want("SORT l STORE l", ":5|")
	r.want("LRANGE l 0 -1", "*5|$4|-1.5|$1|2|$1|2|$1|9|$2|10|")
	r.want("SORT l LIMIT 9 9 STORE l", ":0|")
	r.want("EXISTS l", ":0|")
	r.want("SADD s b a c", ":3|")
	r.want("SORT s", "-"+errSortNumber+"|")
	r.want("SORT s BY nosort STORE m", ":3|") // a set must be sorted, so that replicas get the same order
	r.want("LRANGE m 0 -1", "*3|$1|a|$1|b|$1|c|")
	r.want("ZADD z 3 a 1 b 2 c", ":3|")
	r.want("SORT z ALPHA DESC", "*3|$1|c|$1|b|$1|a|")
	r.want("SORT z BY nosort", "*3|$1|b|$1|c|$1|a|")
	r.want("SORT z BY nosort DESC LIMIT 0 2", "*2|$1|a|$1|c|")
	r.want("OBJECT ENCODING z", "$8|skiplist|")
	r.c.W.Space().InCluster = true
	r.want("SORT z BY nosort GET #", "*3|$1|b|$1|c|$1|a|")
	r.want("SORT z GET w_*", "-"+errSortGetCluster+"|")
	r.want("SORT {z}1 BY {z}*", "*0|")
	r.want("SORT z BY w_*", "-"+errSortByCluster+"|")
}

func TestSortByOtherKeys(t *testing.T) {
	r := newRunner(t)
	r.want("RPUSH l 1 2 3", ":3|")
	r.want("MSET w_1 30 w_2 10 w_3 20", "+OK|")
	r.want("HSET o_1 name one w 2", ":2|")
	r.want("HSET o_3 name three w 1", ":2|")
	r.want("SORT l BY w_*", "*3|$1|2|$1|3|$1|1|")
	r.want("SORT l BY w_* GET # GET w_* GET o_*->name", "*9|$1|2|$2|10|$-1|$1|3|$2|20|$5|three|$1|1|$2|30|$3|one|")
	r.want("SORT l BY o_*->w", "*3|$1|2|$1|3|$1|1|")
	r.want("SORT l BY o_*->name ALPHA", "*3|$1|2|$1|1|$1|3|")
	r.want("SORT l BY o_*->name ALPHA DESC LIMIT 0 1", "*1|$1|3|")
	r.want("SORT l GET constant GET o_* GET w_*->x", "*9|$-1|$-1|$-1|$-1|$-1|$-1|$-1|$-1|$-1|")
	r.want("SORT l BY w_* GET o_*->name STORE m", ":3|")
	r.want("LRANGE m 0 -1", "*3|$0||$5|three|$3|one|")
	r.want("SET w_2 x", "+OK|")
	r.want("SORT l BY w_*", "-"+errSortNumber+"|")
}

// A partial sort must match the same range of a full sort, including on inputs that defeat the choice of pivots.
func TestPartialSort(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	for _, shape := range []string{"random", "ascending", "descending", "equal", "organ pipe"} {
		for range 40 {
			n := 1 + rng.IntN(2000)
			s := &sorter{sortStrings: make([][]byte, n), desc: rng.IntN(2) == 0}
			for i := range n {
				rank := map[string]int{"random": rng.IntN(n), "ascending": i, "descending": n - i, "equal": 7, "organ pipe": min(i, n-i)}[shape]
				s.items = append(s.items, sortItem{Key: uint64(rank), N: len(s.text)})
				s.text = append(s.text, 0, 0, 0, 0, byte(i), byte(i>>8), 0, 0)
			}
			want := slices.Clone(s.items)
			slices.SortFunc(want, func(x, y sortItem) int {
				return cmp.Or(cmp.Compare(x.Key, y.Key), x.N-y.N)
			})
			from := rng.IntN(n + 1)
			to := from + rng.IntN(n+1-from)
			if rng.IntN(4) == 0 {
				from, to = 0, n
			}
			s.sort(from, to)
			if !slices.Equal(s.items[from:to], want[from:to]) {
				t.Fatalf("%s: positions %d to %d of %d are wrong", shape, from, to, n)
			}
			slices.SortFunc(s.items, func(x, y sortItem) int { return x.N - y.N })
			for i, r := range s.items {
				if s.index(r) != i {
					t.Fatalf("%s: element %d is lost", shape, i)
				}
			}
		}
	}
}

func FuzzSortPattern(f *testing.F) {
	for _, text := range []string{"#", "w_*", "*", "o_*->f", "o_*->", "a->b*c->d->e", "x\x00*", "*\x00->f", "*->\x00f"} {
		f.Add([]byte(text))
	}
	r := newRunner(f)
	r.c.W.CloseGate()
	defer r.c.W.OpenGate()
	f.Fuzz(func(t *testing.T, text []byte) {
		p := newSortPattern(text)
		if p.star < 0 {
			return
		}
		whole := bytes.Clone(p.text)
		if p.field != nil {
			whole = append(append(whole, "->"...), p.field...)
		}
		if !bytes.Equal(whole, text) || p.text[p.star] != '*' || (p.field != nil && len(p.field) == 0) {
			t.Errorf("%q parsed as key pattern %q, star at %d, field %q", text, p.text, p.star, p.field)
		}
		if _, found := p.value(&r.c, []byte("e")); found {
			t.Error("found a value in an empty keyspace")
		}
	})
}

func TestSortManyElements(t *testing.T) {
	r := newRunner(t)
	want := make([]string, 3000)
	for i := range want {
		want[i] = fmt.Sprint(i * i % 2999)
		r.do("RPUSH", "l", want[i])
	}
	slices.SortFunc(want, func(x, y string) int { return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y)) })
	if got := words(r.do("SORT", "l")); !slices.Equal(got, want) {
		t.Error("not in order")
	}
	if got := words(r.do("SORT", "l", "LIMIT", "1000", "200")); !slices.Equal(got, want[1000:1200]) {
		t.Error("SORT with LIMIT returned the wrong elements")
	}
}
