package command

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// elements returns the bulk strings of a reply, including those in nested arrays.
func elements(reply string) (list []string) {
	lines := strings.Split(reply, "\r\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "$") && line != "$-1" {
			list = append(list, lines[i+1])
		}
	}
	return list
}

// scanAll runs a complete SCAN and counts how often each key is returned. It calls meanwhile between SCAN calls.
func (r *runner) scanAll(meanwhile func(), options ...string) map[string]int {
	found, cursor := map[string]int{}, "0"
	for {
		reply := elements(r.do(append([]string{"SCAN", cursor}, options...)...))
		for _, key := range reply[1:] {
			found[key]++
		}
		cursor = reply[0]
		if cursor == "0" {
			return found
		}
		meanwhile()
	}
}

func nothing() {}

func TestScanErrors(t *testing.T) {
	r := newRunner(t)
	r.want("SCAN x", "-ERR invalid cursor|")
	r.want("SCAN x COUNT 0", "-ERR invalid cursor|")
	r.want("SCAN 0 COUNT 0", "-ERR syntax error|")
	r.want("SCAN 0 COUNT x", "-ERR value is not an integer or out of range|")
	r.want("SCAN 0 MATCH", "-ERR syntax error|")
	r.want("SCAN 0 NOVALUES 1", "-ERR NOVALUES option can only be used in HSCAN|")
	r.want("SCAN 0", "*2|$1|0|*0|")
	r.want("SCAN 0 COUNT 9223372036854775807", "*2|$1|0|*0|")
}

func TestScan(t *testing.T) {
	r := newRunner(t)
	want := map[string]int{}
	for i := range 3000 {
		key := fmt.Sprint("key:", i)
		want[key] = 1
		if i%3 == 0 {
			r.do("HSET", key, "f", "v")
		} else {
			r.do("SET", key, "v")
		}
	}
	for _, count := range []string{"1", "10", "1000", "9223372036854775807"} {
		if got := r.scanAll(nothing, "COUNT", count); !maps.Equal(got, want) {
			t.Errorf("COUNT %s: %d keys, want each of %d once", count, len(got), len(want))
		}
	}
	for _, test := range []struct {
		options string
		keys    int
	}{
		{"TYPE hash", 1000}, {"TYPE STRING", 2000}, {"TYPE zset", 0}, {"TYPE nosuchtype", 0}, {"MATCH *", 3000}, {"MATCH key:?", 10},
		{"MATCH KEY:*", 0}, {"MATCH key:1?? TYPE hash COUNT 500", 33},
	} {
		if got := r.scanAll(nothing, strings.Fields(test.options)...); len(got) != test.keys {
			t.Errorf("%s: %d keys, want %d", test.options, len(got), test.keys)
		}
	}
	if got := elements(r.do("SCAN", "0", "COUNT", "3000")); len(got) != 3001 {
		t.Errorf("COUNT of all keys: %d elements", len(got))
	}
}

// Many programs parse a cursor as a signed 32-bit integer.
func TestCursorsFitInt32(t *testing.T) {
	t.Run("single server", func(t *testing.T) { testCursorsFitInt32(t, newRunner(t)) })
	t.Run("leader", func(t *testing.T) {
		r := newRunner(t)
		r.c.W.Space().TagCursorsWithTerm(127)
		testCursorsFitInt32(t, r)
	})
}

func testCursorsFitInt32(t *testing.T, r *runner) {
	for i := range 600 {
		name := fmt.Sprint("name:", i)
		r.do("SET", name, "v")
		r.do("HSET", "h", name, "v")
		r.do("SADD", "s", name)
		r.do("ZADD", "z", "1", name)
	}
	for _, scan := range [][]string{{"SCAN"}, {"HSCAN", "h"}, {"SSCAN", "s"}, {"ZSCAN", "z"}} {
		for cursor, first := "0", true; first || cursor != "0"; first = false {
			cursor = elements(r.do(append(scan, cursor)...))[0]
			if _, err := strconv.ParseInt(cursor, 10, 32); err != nil {
				t.Fatalf("%s: %v", scan[0], err)
			}
		}
	}
}

// TestScanGuarantee grows and shrinks the database by orders of magnitude during a scan.
func TestScanGuarantee(t *testing.T) {
	for name, change := range map[string]func(r *runner, key string){
		"grow":   func(r *runner, key string) { r.do("SET", key, "v") },
		"shrink": func(r *runner, key string) { r.do("DEL", key) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRunner(t)
			r.c.W.Space().Hooks.Notify = nil
			for i := range 500 {
				r.do("SET", fmt.Sprint("stays:", i), "v")
			}
			if name == "shrink" {
				for i := range 20_000 {
					r.do("SET", fmt.Sprint("other:", i), "v")
				}
			}
			next := 0
			got := r.scanAll(func() {
				for range 100 {
					change(r, fmt.Sprint("other:", next))
					next++
				}
			}, "COUNT", "20")
			for i := range 500 {
				if got[fmt.Sprint("stays:", i)] == 0 {
					t.Fatalf("key %d existed throughout the scan but was not returned", i)
				}
			}
		})
	}
}

// TestScanRemovesExpired checks that SCAN deletes only the expired keys that match the pattern, as Redis does.
func TestScanRemovesExpired(t *testing.T) {
	r := newRunner(t).logged()
	r.do("SET", "stays", "v")
	for _, key := range []string{"e1", "e2", "f1"} {
		r.do("SET", key, "v", "PX", "5")
	}
	r.sleep(6)
	r.events, r.log = nil, nil
	r.want("KEYS *", "*1|$5|stays|")
	r.want("DBSIZE", ":4|")
	r.want("SCAN 0 MATCH e* TYPE hash", "*2|$1|0|*0|")
	r.want("DBSIZE", ":2|")
	slices.Sort(r.events)
	if got, want := strings.Join(r.events, ", "), "expired e1, expired e2, keymiss e1, keymiss e2"; got != want {
		t.Errorf("events %s, want %s", got, want)
	}
	r.events, r.log = nil, nil
	r.want("SCAN 0", "*2|$1|0|*1|$5|stays|")
	r.want("DBSIZE", ":1|")
	r.wantLog("DEL f1")
	if got := strings.Join(r.events, ", "); got != "expired f1" {
		t.Errorf("events %s", got)
	}
}

func TestKeys(t *testing.T) {
	r := newRunner(t)
	r.want("KEYS *", "*0|")
	for i := range 1000 {
		r.do("SET", fmt.Sprint("key:", i), "v")
	}
	for pattern, want := range map[string]int{"*": 1000, "key:?": 10, "key:[1-3]9*": 33, "": 0, "x*": 0, "key:7": 1} {
		if got := elements(r.do("KEYS", pattern)); len(got) != want {
			t.Errorf("KEYS %q: %d keys, want %d", pattern, len(got), want)
		}
	}
	r.selectDB(1)
	r.want("KEYS *", "*0|")
}

func TestRandomKey(t *testing.T) {
	r := newRunner(t)
	r.want("RANDOMKEY", "$-1|")
	long := strings.Repeat("long", 20)
	names := []string{"a", "b", "c", "d", "e", "f", long}
	for _, key := range names {
		r.do("SET", key, "v")
	}
	seen := map[string]int{}
	r.c.W.Rng = rand.New(rand.NewPCG(1, 2))
	const draws = 7000
	for range draws {
		seen[elements(r.do("RANDOMKEY"))[0]]++
	}
	for _, key := range names {
		if n := seen[key]; n < draws/14 || n > draws/7*2 {
			t.Errorf("%s was sampled %d times out of %d", key, n, draws)
		}
	}
	r.do(append([]string{"DEL"}, names...)...)
	r.do("SET", "gone", "v", "PX", "5")
	r.sleep(6)
	r.want("RANDOMKEY", "$-1|")
	r.want("DBSIZE", ":0|")
}
