package heaplimit

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"testing"

	"vermilion/internal/base/process"
)

func readMetric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// The subtests share one Limiter, because it cannot be stopped.
func TestLimiter(t *testing.T) {
	const live = 64 << 20
	var target atomic.Int64
	l := Start(target.Load)
	ballast := make([]byte, live)
	defer runtime.KeepAlive(ballast)
	// garbageWith returns how much garbage the runtime will allow, if the target is headroom bytes above the current
	// resident memory.
	garbageWith := func(headroom int64) int64 {
		debug.FreeOSMemory()
		resident, _ := process.ResidentMemory()
		target.Store(max(1, resident+headroom))
		l.Update()
		return readMetric("/gc/heap/goal:bytes") - readMetric("/gc/heap/live:bytes")
	}
	t.Run("far below the target", func(t *testing.T) {
		if n := garbageWith(1 << 30); n < live {
			t.Errorf("%d bytes of garbage are allowed, want as many as are live", n)
		}
	})
	t.Run("near the target", func(t *testing.T) {
		if n := garbageWith(live / 2); n < live/4 || n > live*3/4 {
			t.Errorf("%d bytes of garbage are allowed, want about %d", n, live/2)
		}
	})
	t.Run("above the target", func(t *testing.T) {
		if n := garbageWith(-1 << 30); n < live/10 || n > live/4 {
			t.Errorf("%d bytes of garbage are allowed, want about %d", n, live/garbageDivisor)
		}
	})
	t.Run("the limit follows a growing heap", func(t *testing.T) {
		garbageWith(-1 << 30)
		more := make([]byte, live)
		for i := 0; debug.SetMemoryLimit(-1) < 2*live; i++ {
			if i == 10_000 {
				t.Fatal("the limit stays below the live heap")
			}
			runtime.GC()
		}
		runtime.KeepAlive(more)
	})
	t.Run("no target", func(t *testing.T) {
		target.Store(0)
		l.Update()
		if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 {
			t.Errorf("the limit is %d", limit)
		}
	})
}
