package command

import (
	"fmt"
	"testing"
)

// zsetLines holds groups of hot-path commands on the sorted set "z" that fillZSet creates. Each group leaves the sorted
// set unchanged.
var zsetLines = [][]string{
	{"ZADD z 5.5 member:00007", "ZADD z 7 member:00007"},  // changes the rank and restores it
	{"ZADD z 7.25 member:00007", "ZADD z 7 member:00007"}, // keeps the rank
	{"ZADD z 7 member:00007"},
	{"ZADD z 3.5 new", "ZREM z new"},
	{"ZADD z 3.5 new 4.5 newer 5.5 newest", "ZREM z new newer newest"},
	{"ZINCRBY z 1 member:00003", "ZINCRBY z -1 member:00003"},
	{"ZADD z -1 first", "ZPOPMIN z"},
	{"ZADD z 1e9 last", "ZPOPMAX z"},
	{"ZADD z -1 first -2 second", "ZPOPMIN z 2"},
	{"ZADD z -1 first -2 second", "ZREMRANGEBYSCORE z -inf (0"},
	{"ZADD fresh 1 a", "ZREM fresh a"},
	{"ZSCORE z member:00007"},
	{"ZMSCORE z member:00001 member:00002 no"},
	{"ZRANK z member:00005"},
	{"ZCARD z"},
	{"ZCOUNT z 2 6"},
	{"ZRANGE z 0 -1"},
	{"ZRANGE z 0 9 WITHSCORES"},
	{"ZREVRANGE z 0 9"},
	{"ZRANGEBYSCORE z 2 6 LIMIT 1 2"},
	{"ZRANGEBYLEX z - + LIMIT 1 2"},
	{"ZSCAN z 0"},
}

func fillZSet(r *runner, members int) {
	for i := range members {
		r.do("ZADD", "z", fmt.Sprint(i), fmt.Sprintf("member:%05d", i))
	}
}

func TestZSetCommandsAllocateNothing(t *testing.T) {
	for _, members := range []int{10, 3000} {
		r := newRunner(t)
		r.c.W.Space().Hooks.Notify = nil
		fillZSet(r, members)
		for _, lines := range zsetLines {
			group := make([][][]byte, len(lines))
			for i, line := range lines {
				group[i] = argv(line)
				r.run(group[i]) // grow the reply buffer
			}
			if n := testing.AllocsPerRun(50, func() {
				for _, args := range group {
					r.run(args)
				}
			}); n != 0 {
				t.Errorf("%q with %d members: %v allocations", lines, members, n)
			}
		}
	}
}

func BenchmarkZSetCommands(b *testing.B) {
	for _, members := range []int{10, 100, 100_000} {
		r := newRunner(b)
		r.c.W.Space().Hooks.Notify = nil
		fillZSet(r, members)
		for _, lines := range zsetLines {
			group := make([][][]byte, len(lines))
			for i, line := range lines {
				group[i] = argv(line)
			}
			b.Run(fmt.Sprintf("%s/members=%d", lines[0], members), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					for _, args := range group {
						r.run(args)
					}
				}
			})
		}
	}
}

// BenchmarkZUnionStore unites two sorted sets of 500,000 members each that share half of their members.
func BenchmarkZUnionStore(b *testing.B) {
	r := newRunner(b)
	r.c.W.Space().Hooks.Notify = nil
	const half = 500_000
	for i := range half {
		r.do("ZADD", "a", fmt.Sprint(i*7919%half), fmt.Sprint("member:", i))
		r.do("ZADD", "b", fmt.Sprint(i*7907%half), fmt.Sprint("member:", i+half/2))
	}
	for _, line := range []string{
		"ZUNIONSTORE d 2 a b", "ZINTERSTORE d 2 a b", "ZDIFFSTORE d 2 a b", "ZRANGESTORE d a 0 -1", "ZRANGE a 0 99999",
	} {
		args := argv(line)
		b.Run(line, func(b *testing.B) {
			for b.Loop() {
				r.run(args)
			}
		})
	}
}

// For comparison, Redis 7.0 needs 126 bytes for a 16-byte member in a large sorted set.
func TestZSetBytesPerMember(t *testing.T) {
	r := newRunner(t)
	before, members := r.c.W.Space().UsedMemory(), 60_000
	for i := range members {
		r.do("ZADD", "z", fmt.Sprint(i*7919%members), fmt.Sprintf("member:%09d", i))
	}
	if got := float64(r.c.W.Space().UsedMemory()-before) / float64(members); got > 50 {
		t.Errorf("%.1f bytes per member, more than 50", got)
	} else {
		t.Logf("%.1f bytes per member", got)
	}
}
