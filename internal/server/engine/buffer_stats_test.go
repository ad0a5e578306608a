package engine

import (
	"testing"
)

func TestReplyBufferFollowsThePeak(t *testing.T) {
	l := &Loop{Engine: &Engine{}}
	l.Engine.Debug.PeakResetMs = 100
	r := newReplyBuffer(0)
	tick := func(nowMs int64) int {
		r.resize(l, nowMs, 0)
		return r.size
	}
	if tick(50) != maxReplyBuffer || tick(101) != maxReplyBuffer || tick(102) != minReplyBuffer {
		t.Errorf("an idle client's buffer size = %d", r.size)
	}
	r.record(1 << 20)
	for want := 2 * minReplyBuffer; want <= maxReplyBuffer; want *= 2 {
		if got := tick(110); got != want {
			t.Errorf("growing: %d, want %d", got, want)
		}
		r.record(1 << 20)
	}
	r.record(100)
	r.resize(l, 300, 3000)
	if r.peak != 3000 {
		t.Errorf("peak = %d, want the number of unsent bytes", r.peak)
	}
	if got := tick(310); got != 3001 {
		t.Errorf("buffer size = %d, want just above the peak", got)
	}
	l.Engine.Debug.NoReplyBufferResize = true
	if got := tick(1000); got != 3001 {
		t.Errorf("buffer size %d changed", got)
	}
	if l.Count.ReplyShrinks != 2 || l.Count.ReplyExpands != 4 {
		t.Errorf("%d shrinks, %d expands", l.Count.ReplyShrinks, l.Count.ReplyExpands)
	}
}

func TestQueryBuffer(t *testing.T) {
	var r queryBuffer
	for i, step := range []struct {
		record, idle, unread, want int
		size                       int
	}{
		{record: 30, size: minQueryBuffer},
		{record: 400_000, size: 400_000},
		{record: 400_000, size: 400_000}, // the peak covers the time since the last resize
		{record: 100, size: 100},
		{record: 200, size: minQueryBuffer},
		{record: 200, unread: 10, want: 90_000, size: minQueryBuffer},
		{record: 90_000, idle: 1000, size: 90_000},
		{idle: queryIdleMs + 1, unread: 17, size: 17},
		{idle: queryIdleMs + 1, unread: 17, size: 17}, // nothing to reclaim
	} {
		if step.record > 0 {
			r.record(step.record)
		}
		r.resize(int64(step.idle), step.unread, step.want)
		if r.size != step.size {
			t.Errorf("step %d: size %d, want %d", i, r.size, step.size)
		}
	}
}
