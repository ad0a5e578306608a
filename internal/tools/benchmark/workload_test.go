package benchmark

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/net/resp"
)

// requests parses a batch back into command lines.
func requests(t *testing.T, batch []byte) (lines [][]string) {
	t.Helper()
	var p resp.Parser
	lim := resp.DefaultLimits()
	for len(batch) > 0 {
		args, n, ok, err := p.Next(nil, batch, &lim, true)
		if err != nil || !ok {
			t.Fatalf("cannot parse %q as requests: %v", batch, err)
		}
		var line []string
		for _, a := range args {
			line = append(line, string(a))
		}
		lines, batch = append(lines, line), batch[n:]
	}
	return lines
}

func TestGeneratorReplacesKeys(t *testing.T) {
	src := &workload{
		commands: []command{{args: []string{"MSET", "a:__rand_int__", "v", "b:__rand_int__:c", "__data__"}}},
		pipeline: 3, random: true, keys: distribution{}.withSpace(1000), data: []byte("value"), dataMin: 5,
	}
	f, other, seen := src.newGenerator(""), src.newGenerator("").clone(), map[string]bool{}
	rng := seeded()
	for range 20 {
		lines := requests(t, f.next(rng))
		if len(lines) != 3 {
			t.Fatalf("got %d requests in the batch, want 3", len(lines))
		}
		for _, l := range lines {
			for _, k := range []string{l[1], l[3]} {
				var n int
				if _, err := fmt.Sscanf(k[2:14], "%012d", &n); err != nil || n > 999 {
					t.Fatalf("key %q", k)
				}
				seen[k] = true
			}
			if l[4] != "value" {
				t.Errorf("value %q", l[4])
			}
		}
	}
	if len(seen) < 100 {
		t.Errorf("only %d different keys in 120", len(seen))
	}
	if bytes.Contains(other.next(rng), []byte(randInt)) {
		t.Error("a cloned generator did not replace the placeholder")
	}
}

// TestGeneratorCounts checks that connections share the --sequential counters, and that a placeholder keeps its value
// within a command.
func TestGeneratorCounts(t *testing.T) {
	for _, mixed := range []bool{false, true} {
		src := &workload{
			commands: []command{{args: strings.Fields(
				"ZADD __rand_int__ __rand_1st__ __rand_1st__:__rand_int__ __rand_9th__ __rand_0th__")}},
			pipeline: 2, random: true, keys: distribution{}.withSpace(5), mixed: mixed,
			counters: new([len(placeholders)]atomic.Uint64),
		}
		a, b := src.newGenerator("").clone(), src.newGenerator("").clone()
		lines := append(requests(t, a.next(nil)), requests(t, b.next(nil))...)
		var got string
		for _, l := range lines {
			got += strings.ReplaceAll(strings.Join(l[1:], " "), "00000000000", "") + "\n"
		}
		const want = "0 0 0:1 0 __rand_0th__\n2 1 1:3 1 __rand_0th__\n4 2 2:0 2 __rand_0th__\n1 3 3:2 3 __rand_0th__\n"
		if got != want {
			t.Errorf("mixed: %v\n%swant\n%s", mixed, got, want)
		}
	}
}

func TestGeneratorLeavesPlaceholders(t *testing.T) {
	src := &workload{commands: []command{{args: []string{"SET", "k:__rand_int__", "__data__", "{tag}"}}}, pipeline: 1}
	if got := requests(t, src.newGenerator("").next(nil))[0]; strings.Join(got, " ") != "SET k:__rand_int__ __data__ {tag}" {
		t.Errorf("%q", got)
	}
	if got := requests(t, src.newGenerator("{06S}").next(nil))[0]; got[3] != "{06S}" {
		t.Errorf("got %q, want {tag} replaced by {06S}", got)
	}
}

func TestGeneratorMixes(t *testing.T) {
	src := &workload{
		commands: []command{
			{args: []string{"GET", "k:__rand_int__"}, weight: 8},
			{args: []string{"SET", "k:__rand_int__", "__data__"}, weight: 2},
		},
		pipeline: 50, random: true, keys: distribution{}.withSpace(10), data: bytes.Repeat([]byte("x"), 20), dataMin: 5, mixed: true,
	}
	f, rng := src.newGenerator("").clone(), seeded()
	gets, sizes := 0, map[int]int{}
	for range 200 {
		for i, l := range requests(t, f.next(rng)) {
			if (l[0] == "GET") != (f.commandIndexes[i] == 0) {
				t.Fatalf("%q has the wrong command index %d", l, f.commandIndexes[i])
			}
			if l[0] == "GET" {
				gets++
			} else {
				sizes[len(l[2])]++
			}
		}
	}
	if gets < 7800 || gets > 8200 {
		t.Errorf("got %d GETs in 10000 requests, want about 8000", gets)
	}
	if len(sizes) != 16 || sizes[5] == 0 || sizes[20] == 0 {
		t.Errorf("sizes of values: %v", sizes)
	}
}

func TestGeneratorDoesNotAllocate(t *testing.T) {
	src := &workload{
		commands: []command{{args: []string{"GET", "k:__rand_int__"}, weight: 1}, {args: []string{"SET", "k", "__data__"}, weight: 1}},
		pipeline: 16, random: true, keys: distribution{}.withSpace(10), data: []byte("xyz"), dataMin: 3, mixed: true,
	}
	rng := seeded()
	for _, mixed := range []bool{false, true} {
		src.mixed = mixed
		f := src.newGenerator("").clone()
		if n := testing.AllocsPerRun(100, func() { f.next(rng) }); n != 0 {
			t.Errorf("mixed %v: %v allocations per batch", mixed, n)
		}
	}
}

func TestSlotTagsLeadToTheirSlots(t *testing.T) {
	seen := map[string]bool{}
	for slot := range 16384 {
		tag := tagOf(slot)
		if len(tag) != len(slotTag) || crc.Slot([]byte("key:"+tag+":000")) != slot || seen[tag] {
			t.Fatalf("slot %d: tag %q", slot, tag)
		}
		seen[tag] = true
	}
}

func BenchmarkFeeder(b *testing.B) {
	keys := distribution{}.withSpace(1_000_000)
	zipfKeys, _ := parseShape("zipf")
	get := []command{{args: []string{"GET", "key:__rand_int__"}, weight: 9}, {args: []string{"SET", "key:__rand_int__", "__data__"}, weight: 1}}
	for name, src := range map[string]*workload{
		"fixed": {commands: get[:1], pipeline: 16},
		"keys":  {commands: get[:1], pipeline: 16, random: true, keys: keys},
		"zipf":  {commands: get[:1], pipeline: 16, random: true, keys: zipfKeys.withSpace(1_000_000)},
		"mix":   {commands: get, pipeline: 16, random: true, keys: keys, data: make([]byte, 100), dataMin: 10, mixed: true},
	} {
		b.Run(name, func(b *testing.B) {
			f, rng := src.newGenerator("").clone(), seeded()
			b.ReportAllocs()
			for b.Loop() {
				f.next(rng)
			}
		})
	}
}
