package command

import (
	"fmt"
	"testing"
)

// setLines holds hot-path commands on the set "s" that fillSet creates and on the set "other".
var setLines = []string{
	"SADD s 7", "SISMEMBER s 7", "SMISMEMBER s 7 8 no", "SCARD s", "SMEMBERS s", "SRANDMEMBER s", "SSCAN s 0",
	"SINTER s other", "SINTERCARD 2 s other", "SUNION s other", "SDIFF s other", "SINTERSTORE d s other",
}

var setSizes = []struct {
	name    string
	members int
	format  string
}{{"intset=10", 10, "%d"}, {"intset=500", 500, "%d"}, {"hashtable=10", 10, "m%d"}, {"hashtable=1000", 1000, "m%d"}}

func TestSetCommandsAllocateNothing(t *testing.T) {
	for _, c := range setSizes {
		r := newRunner(t)
		r.c.W.Space().Hooks.Notify = nil
		fillSet(r, c.members, c.format)
		r.do("SADD", "other", "3", "m3", "4711")
		for _, lines := range append([][]string{{"SADD s new", "SREM s new"}, {"SADD new 1 a", "SPOP new", "SPOP new"}}, setLines) {
			for _, line := range lines {
				r.run(argv(line)) // grow the reply buffer
			}
			args := make([][][]byte, len(lines))
			for i, line := range lines {
				args[i] = argv(line)
			}
			if n := testing.AllocsPerRun(50, func() {
				for _, a := range args {
					r.run(a)
				}
			}); n != 0 {
				t.Errorf("%q with %s: %v allocations", lines, c.name, n)
			}
		}
	}
}

func BenchmarkSetCommands(b *testing.B) {
	for _, c := range setSizes {
		r := newRunner(b)
		r.c.W.Space().Hooks.Notify = nil
		fillSet(r, c.members, c.format)
		r.do("SADD", "other", "3", "m3", "4711")
		for _, line := range setLines {
			args := argv(line)
			b.Run(fmt.Sprintf("%s/%s", args[0], c.name), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					r.run(args)
				}
			})
		}
	}
}
