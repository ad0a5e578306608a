package keyspace

import (
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types"
)

// threadTime returns the CPU time of the calling thread. On a shared machine, wall time would mostly measure other
// processes.
func threadTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		panic(err)
	}
	return time.Duration(t.Nano())
}

// stopwatch is a sink that copies its input, as a file writer does, and records the duration of each step.
type stopwatch struct {
	types.StreamVisitor // unused
	types.ArrayVisitor  // unused
	buf                 []byte
	last                time.Duration
	steps               []time.Duration
}

func (k *stopwatch) Key(*Worker, int, *arena.Arena, entry.Entry) {}
func (k *stopwatch) BeginLarge(int, *types.Frozen)               {}
func (k *stopwatch) QueuedBytes() int                            { return 0 }
func (k *stopwatch) EndLarge()                                   {}
func (k *stopwatch) Element(member []byte, _ int64)              { k.buf = append(k.buf, member...) }
func (k *stopwatch) Field(name, value []byte, _ int64) {
	k.buf = append(append(k.buf, name...), value...)
}
func (k *stopwatch) Member(m []byte, _ float64)                  { k.buf = append(k.buf, m...) }
func (k *stopwatch) Block(pack []byte)                           { k.buf = append(k.buf, pack...) }
func (k *stopwatch) Text(chunk []byte)                           { k.buf = append(k.buf, chunk...) }
func (k *stopwatch) Object(entry.Type, int, func(object.Writer)) {}
func (k *stopwatch) ObjectPart(func(object.Writer))              {}

func (k *stopwatch) ListElement([]byte)       {}
func (k *stopwatch) ArrayText(uint64, []byte) {}

func (k *stopwatch) Direct(visit func()) bool {
	visit()
	return true
}

func (k *stopwatch) Flat(_ entry.Type, content *io.SectionReader) {
	for part := make([]byte, 32<<10); ; k.BetweenSteps() {
		if _, err := content.Read(part); err != nil {
			return
		}
	}
}

func (k *stopwatch) BetweenSteps() bool {
	k.steps = append(k.steps, threadTime()-k.last)
	k.buf = k.buf[:0]
	k.last = threadTime()
	return true
}

// largeValue sets k to a value of ten million elements, or of 512 MiB.
func largeValue(w *Worker, db *DB, k Key, kind entry.Type) {
	const n = 10_000_000
	a := db.Arena(k)
	var name []byte
	switch kind {
	case entry.Set:
		enc, root := types.NewSet(a, []byte("x"), 1, types.SetLimits{})
		s := types.SetOf(a, db.Add(w, k, kind, enc, root))
		for i := range n {
			name = fmt.Appendf(name[:0], "member:%08d", i)
			s.Add(name, types.SetLimits{})
		}
	case entry.ZSet:
		enc, root := types.NewZSet(a, []byte("x"), types.ZSetLimits{})
		z := types.ZSetOf(a, db.Add(w, k, kind, enc, root))
		for i := range n {
			name = fmt.Appendf(name[:0], "member:%08d", i)
			z.Add(name, float64(i), 0, types.ZSetLimits{})
		}
	case entry.Hash:
		h := types.HashOf(a, db.Add(w, k, kind, entry.Listpack, types.NewHash(a)))
		for i := range n {
			name = fmt.Appendf(name[:0], "member:%08d", i)
			h.Set(name, name, limits)
		}
	case entry.List:
		l := types.ListOf(a, db.Add(w, k, kind, entry.QuickList, types.NewList(a)))
		for i := range n {
			name = fmt.Appendf(name[:0], "member:%08d", i)
			l.Push(types.Tail, name, -2)
		}
	case entry.String:
		clear(db.Resize(w, k, entry.Entry{}, 512<<20))
	}
}

// BenchmarkPause measures the CPU time per lock acquisition, for both the snapshot's steps and concurrent writes, on a
// value of ten million elements.
func BenchmarkPause(b *testing.B) {
	for _, kind := range []entry.Type{entry.Set, entry.Hash, entry.ZSet, entry.List, entry.String} {
		b.Run(kind.String(), func(b *testing.B) {
			s, w := newSpace(b, 1, 1)
			w.Rng = rand.New(rand.NewPCG(1, 2))
			db, k := s.DB(0), s.Key([]byte("k"))
			on(w, db, func() { largeValue(w, db, k, kind) }, k)
			report := func(what string, all []time.Duration) {
				slices.Sort(all)
				sum := time.Duration(0)
				for _, d := range all {
					sum += d
				}
				us := func(d time.Duration, unit string) { b.ReportMetric(float64(d.Nanoseconds())/1e3, "us/"+what+unit) }
				us(sum/time.Duration(len(all)), "")
				us(all[len(all)*999/1000], "-p99.9")
				us(all[len(all)-1], "-max")
				b.ReportMetric(float64(len(all)), what+"s")
			}
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			for b.Loop() {
				var stop atomic.Bool
				writes := make(chan []time.Duration)
				go func() {
					var took []time.Duration
					runtime.LockOSThread()
					other := s.NewWorker()
					other.Now = w.Now
					rng := rand.New(rand.NewPCG(3, 4))
					for !stop.Load() {
						start := threadTime()
						on(other, db, func() { changeBig(other, db, k, db.Write(other, k), rng) }, k)
						took = append(took, threadTime()-start)
					}
					writes <- took
				}()
				sink := &stopwatch{}
				var snapshot *Snapshot
				exclusively(w, func() { snapshot = s.BeginSnapshot(sink) })
				sink.last = threadTime()
				snapshot.Walk(w)
				stop.Store(true)
				report("write", <-writes)
				report("step", sink.steps)
				snapshot.End(w)
			}
		})
	}
}
