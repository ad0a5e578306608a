package index

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"vermilion/internal/search/segment"
)

func TestMergeCount(t *testing.T) {
	const full, quarter = segment.MaxDocs, maxSearchedBufferDocs
	for _, c := range []struct {
		live []int
		want int
	}{
		{[]int{quarter, quarter, quarter}, 0},
		{[]int{quarter, quarter, quarter, quarter}, 4},
		{[]int{full, quarter}, 1},
		{[]int{full / 2, quarter, full}, 2}, // the third segment does not fit, so waiting is pointless
		{[]int{10, 10}, 2},
		{[]int{20_000, 3000, 3000, 3000}, 0}, // copying the large segment would gain little
	} {
		var segments []*managedSegment
		for _, n := range c.live {
			segments = append(segments, &managedSegment{Segment: segment.Segment{LiveDocs: n, Size: 300 * n}})
		}
		if got := mergeCount(segments, 4*maxBufferBytes); got != c.want {
			t.Errorf("of %v, %d are merged, want %d", c.live, got, c.want)
		}
	}
}

// Maintain flushes an idle write buffer only if it is large, and the flush saves memory.
func TestMaintainFlushesIdleBuffer(t *testing.T) {
	ix, now := New(testSchema), time.Now()
	defer ix.Close()
	isSealed := func(after time.Duration) bool {
		now = now.Add(after)
		ix.Maintain(now)
		ix.mu.Lock()
		defer ix.mu.Unlock()
		return len(ix.segments) > 1
	}
	for i := range largeBufferDocs {
		if i == 10 && (isSealed(0) || isSealed(time.Hour)) {
			t.Fatal("a write buffer of only ten documents was flushed")
		}
		putText(t, ix, fmt.Sprint(i), strings.Repeat(fmt.Sprint(" w", i%50), 20))
	}
	before := ix.Stats().Bytes
	if isSealed(time.Hour) || isSealed(idleDelay/2) || !isSealed(idleDelay/2) {
		t.Fatal("the segment was not sealed exactly after idleDelay")
	}
	ix.ExpungeDeletes()
	if ix.Stats().Bytes > before/2 {
		t.Errorf("%d bytes became %d", before, ix.Stats().Bytes)
	}
}
