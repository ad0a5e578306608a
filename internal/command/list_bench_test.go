package command

import (
	"fmt"
	"testing"
)

// listLines holds groups of hot-path commands. Each group leaves the length of the list "l" unchanged.
var listLines = [][]string{
	{"LPUSH l element-of-16-by", "LPOP l"}, {"RPUSH l element-of-16-by", "RPOP l"}, {"RPUSH l 12345", "LPOP l"},
	{"RPUSH l a b c", "LPOP l 3"}, {"LMOVE l l LEFT RIGHT"}, {"RPOPLPUSH l l"}, {"LSET l 3 element-of-16-by"}, {"LINDEX l 7"}, {"LINDEX l -7"}, {"LRANGE l 0 99"},
	{"LRANGE l 500 -1"}, {"LLEN l"}, {"LPOS l element:0000008"},
	{"LINSERT l before element:0000008 x", "LREM l 1 x"}, {"LREM l -1 no"},
}

func fillList(r *runner, elements int) {
	r.c.W.Space().Hooks.Notify = nil
	for i := range elements {
		r.do("RPUSH", "l", fmt.Sprintf("element:%07d", i))
	}
}

// runLines returns a function that runs lines.
func runLines(r *runner, lines []string) func() {
	var args [][][]byte
	for _, line := range lines {
		args = append(args, argv(line))
	}
	return func() {
		for _, a := range args {
			r.run(a)
		}
	}
}

func TestListCommandsAllocateNothing(t *testing.T) {
	for _, elements := range []int{10, 1000} {
		r := newRunner(t)
		fillList(r, elements)
		for _, lines := range append(listLines, []string{"LPUSH new a", "LPOP new"},
			[]string{"RPUSH new a", "RPOPLPUSH new other", "RPOP other"}) {
			run := runLines(r, lines)
			run() // grow the reply buffer
			if n := testing.AllocsPerRun(50, run); n != 0 {
				t.Errorf("%q with %d elements: %v allocations", lines, elements, n)
			}
		}
	}
}

func BenchmarkListCommands(b *testing.B) {
	for _, elements := range []int{10, 1000, 1_000_000} {
		r := newRunner(b)
		fillList(r, elements)
		for _, lines := range listLines {
			run := runLines(r, lines)
			b.Run(fmt.Sprintf("%s/elements=%d", lines[0], elements), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					run()
				}
			})
		}
	}
}

// The cost of accessing an element should not depend on its position in a large list.
func BenchmarkListMiddle(b *testing.B) {
	r := newRunner(b)
	fillList(r, 1_000_000)
	for _, line := range []string{"LRANGE l 500000 500009", "LINDEX l 333333", "LSET l 666666 element-of-16-by"} {
		run := runLines(r, []string{line})
		b.Run(line, func(b *testing.B) {
			for b.Loop() {
				run()
			}
		})
	}
}

func BenchmarkSort(b *testing.B) {
	r := newRunner(b)
	r.c.W.Space().Hooks.Notify = nil
	const n = 100_000
	for i := range n {
		r.do("RPUSH", "numbers", fmt.Sprint(i*7919%n))
		r.do("RPUSH", "texts", fmt.Sprintf("element:%07d", i*7919%n))
		r.do("SET", fmt.Sprint("weight_", i), fmt.Sprint(i*31%n))
	}
	for _, line := range []string{
		"SORT numbers", "SORT numbers LIMIT 0 10", "SORT texts ALPHA", "SORT texts ALPHA LIMIT 50000 10", "SORT numbers BY weight_*",
		"SORT numbers BY nosort LIMIT 50000 10", "SORT numbers STORE result",
	} {
		run := runLines(r, []string{line})
		b.Run(line, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				run()
			}
		})
	}
}
