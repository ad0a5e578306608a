package hotkeys

import (
	"fmt"
	"testing"
)

// TestRateTracker counts in windows of a second, on two loops.
func TestRateTracker(t *testing.T) {
	const began = 1_700_000_000_000
	u := NewRateTracker(2, 100, 1, began, 7, []KeyRate{{Name: "a"}, {Name: "b"}, {Name: "c"}})
	loops := []*RateTally{u.NewTally(), u.NewTally()}
	flushes := int64(7)
	use := func(ms int64, db int, key string, times int) {
		for i := range times {
			if loop := loops[i%2]; loop.ShouldSample() {
				loop.Add(began+ms, flushes, db, []byte(key))
			}
		}
	}
	check := func(ms int64, want string) {
		t.Helper()
		if got := fmt.Sprint(u.Result(began+ms, flushes)); got != want {
			t.Errorf("after %d ms: %v, want %v", ms, got, want)
		}
	}
	use(0, 0, "hot", 9)
	use(10, 3, "hot", 5)
	use(20, 0, "cold", 1)
	check(999, "[{a 0 0} {b 0 0}]")
	check(1000, "[{hot 0 9} {hot 3 5}]")
	use(1500, 0, "later", 2)
	check(1999, "[{hot 0 9} {hot 3 5}]")
	check(2000, "[{later 0 2}]")
	check(3000, "[]")
	use(3100, 0, "gone", 2)
	flushes++
	check(4000, "[]")
	use(5000, 0, "x", 4)
	check(7000, "[]")

	u = NewRateTracker(5, 10, 2, began, 0, nil)
	loops = []*RateTally{u.NewTally(), u.NewTally()}
	flushes = 0
	loops[0].Add(began, 0, 0, []byte("x"))
	check(2000, "[{x 0 5}]") // one of ten in two seconds
}
