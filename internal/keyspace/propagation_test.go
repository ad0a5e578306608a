package keyspace

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// recordLog collects the records that s propagates, one line each.
func recordLog(s *Space) *[]string {
	var log []string
	s.Hooks.Log = func(_ *Worker, db int, argv ...[]byte) {
		log = append(log, fmt.Sprintf("%d: %s", db, bytes.Join(argv, []byte(" "))))
	}
	return &log
}

func TestUnitsAreFramed(t *testing.T) {
	word := func(text string) []byte { return []byte(text) }
	for name, test := range map[string]struct {
		run  func(w *Worker)
		want string
	}{
		"outside of a unit": {func(w *Worker) {
			w.Log(1, word("DEL"), word("a"))
			w.Log(2, word("DEL"), word("b"))
		}, "1: DEL a|2: DEL b"},
		"nothing": {func(w *Worker) { w.BeginUnit(); w.EndUnit() }, ""},
		"one":     {func(w *Worker) { w.BeginUnit(); w.Log(3, word("SET"), word("a"), word("")); w.EndUnit() }, "3: SET a "},
		"one that is the last": {func(w *Worker) {
			w.BeginUnit()
			w.LogLast(3, word("INCR"), word("a"))
			w.EndUnit()
		}, "3: INCR a"},
		"two": {func(w *Worker) {
			w.BeginUnit()
			w.Log(1, word("DEL"), word("a"))
			w.LogLast(2, word("SET"), word("a"), word("b"))
			w.EndUnit()
		}, "1: MULTI|1: DEL a|2: SET a b|2: EXEC"},
		"two units": {func(w *Worker) {
			for range 2 {
				w.BeginUnit()
				w.Log(0, word("A"))
				w.Log(0, word("B"), word("1"))
				w.EndUnit()
			}
		}, "0: MULTI|0: A|0: B 1|0: EXEC|0: MULTI|0: A|0: B 1|0: EXEC"},
		"arguments are copied": {func(w *Worker) {
			w.BeginUnit()
			a := word("a")
			w.Log(0, a)
			a[0] = 'x'
			w.EndUnit()
		}, "0: a"},
		"the log ends meanwhile": {func(w *Worker) {
			w.BeginUnit()
			w.Log(0, word("a"))
			w.s.Hooks.Log = nil
			w.EndUnit()
		}, ""},
		"a large one": {func(w *Worker) {
			for range 2 {
				w.BeginUnit()
				w.Log(0, word(strings.Repeat("x", maxRetainedUnitBytes+1)))
				w.EndUnit()
			}
		}, strings.Repeat("0: "+strings.Repeat("x", maxRetainedUnitBytes+1)+"|", 2)},
	} {
		s, w := newSpace(t, 1, 1)
		log := recordLog(s)
		test.run(w)
		if got, want := strings.Join(*log, "|"), strings.TrimSuffix(test.want, "|"); got != want {
			t.Errorf("%s: got %.100s, want %.100s", name, got, want)
		}
		if w.unit.open || len(w.unit.records) != 0 || w.unit.args.Memory() > maxRetainedUnitBytes {
			t.Errorf("%s: the unit is still open, not empty, or retains a large buffer", name)
		}
	}
}

func TestWithoutLogNothingIsKept(t *testing.T) {
	_, w := newSpace(t, 1, 1)
	w.BeginUnit()
	w.Log(0, []byte("A"))
	if len(w.unit.records) != 0 {
		t.Error("a record was buffered although propagation is disabled")
	}
	w.EndUnit()
}

// TestExpiryIsPartOfTheUnit checks that the deletion of a key that a command finds expired is propagated before the
// command.
func TestExpiryIsPartOfTheUnit(t *testing.T) {
	s, w := newSpace(t, 1, 2)
	log := recordLog(s)
	k := s.Key([]byte("k"))
	on(w, s.DB(1), func() {
		s.DB(1).SetInteger(w, k, 1, w.Now-1)
		w.BeginUnit()
		s.DB(1).SetInteger(w, k, 2, NoExpiry)
		w.LogLast(1, []byte("SET"), []byte("k"), []byte("2"))
		w.EndUnit()
		s.DB(1).SetInteger(w, k, 1, w.Now-1)
		s.DB(1).Read(w, k)
	}, k)
	want := "[1: MULTI 1: DEL k 1: SET k 2 1: EXEC 1: DEL k]"
	if got := fmt.Sprint(*log); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSingleRecordsAreNotCopied(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	argv := [][]byte{[]byte("SET"), []byte("k"), []byte("v")}
	seen := 0
	s.Hooks.Log = func(_ *Worker, _ int, got ...[]byte) {
		if &got[0] == &argv[0] {
			seen++
		}
	}
	n := testing.AllocsPerRun(100, func() {
		w.BeginUnit()
		w.LogLast(0, argv...)
		w.EndUnit()
	})
	if n != 0 || seen != 101 {
		t.Errorf("%v allocations, %d of 101 records passed without copying", n, seen)
	}
	n = testing.AllocsPerRun(100, func() {
		w.BeginUnit()
		w.Log(0, argv...)
		w.LogLast(0, argv...)
		w.EndUnit()
	})
	if n != 0 {
		t.Errorf("%v allocations for a unit of two records", n)
	}
}
