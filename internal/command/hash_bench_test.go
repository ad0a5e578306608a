package command

import (
	"fmt"
	"strings"
	"testing"
)

// hashLines holds hot-path commands on the hash "h" that fillHash creates.
var hashLines = []string{
	"HSET h field:00007 value:0123456789", "HSET h field:00007 1", "HGET h field:00007",
	"HMGET h field:00001 field:00002 no", "HINCRBY h counter 1", "HGETALL h", "HSTRLEN h field:00003", "HEXISTS h no", "HSCAN h 0",
}

func fillHash(r *runner, fields int) {
	r.do("HSET", "h", "counter", "0")
	for i := range fields - 1 {
		r.do("HSET", "h", fmt.Sprintf("field:%05d", i), "value:0123456789")
	}
}

func argv(line string) (args [][]byte) {
	for _, word := range strings.Fields(line) {
		args = append(args, []byte(word))
	}
	return args
}

func TestHashCommandsAllocateNothing(t *testing.T) {
	for _, fields := range []int{10, 1000} {
		r := newRunner(t)
		r.c.W.Space().Hooks.Notify = nil
		fillHash(r, fields)
		for _, line := range append(hashLines, "HSET h new 1", "HDEL h new") {
			args := argv(line)
			r.run(args) // grow the reply buffer
			if n := testing.AllocsPerRun(50, func() { r.run(args) }); n != 0 {
				t.Errorf("%s with %d fields: %v allocations", line, fields, n)
			}
		}
	}
}

func BenchmarkHashCommands(b *testing.B) {
	for _, fields := range []int{10, 1000} {
		r := newRunner(b)
		r.c.W.Space().Hooks.Notify = nil
		fillHash(r, fields)
		for _, line := range hashLines {
			args := argv(line)
			b.Run(fmt.Sprintf("%s/fields=%d", args[0], fields), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					r.run(args)
				}
			})
		}
	}
}

// For comparison, Redis 7.0 needs 395 bytes for a 16-byte key with ten 8-byte fields and 16-byte values.
func TestHashBytesPerKey(t *testing.T) {
	r := newRunner(t)
	before, keys := r.c.W.Space().UsedMemory(), 4000
	for i := range keys {
		args := []string{"HSET", fmt.Sprintf("hash:%011d", i)}
		for f := range 10 {
			args = append(args, fmt.Sprintf("field-%02d", f), "value-0123456789")
		}
		r.do(args...)
	}
	for i := range keys / 2 { // built one field at a time
		for f := range 10 {
			r.do("HSET", fmt.Sprintf("grow:%011d", i), fmt.Sprintf("field-%02d", f), "value-0123456789")
		}
	}
	if got := float64(r.c.W.Space().UsedMemory()-before) / float64(keys+keys/2); got > 380 {
		t.Errorf("%.1f bytes per hash, more than 380", got)
	} else {
		t.Logf("%.1f bytes per hash", got)
	}
}
