package index

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"vermilion/internal/search/segment"
)

func TestSegmentsWaitToBeJoined(t *testing.T) {
	const full, quarter = segment.MaxDocs, maxSearchedBufferDocs
	for _, c := range []struct {
		living []int
		want   int
	}{
		{[]int{quarter, quarter, quarter}, 0},
		{[]int{quarter, quarter, quarter, quarter}, 4},
		{[]int{full, quarter}, 1},
		{[]int{full / 2, quarter, full}, 2}, // no more can come between them
		{[]int{10, 10}, 2},
		{[]int{20_000, 3000, 3000, 3000}, 0}, // the large one would be copied for little
	} {
		var row []*managedSegment
		for _, n := range c.living {
			row = append(row, &managedSegment{Segment: segment.Segment{LiveDocs: n, Size: 300 * n}})
		}
		if got := mergeCount(row, 4*maxBufferBytes); got != c.want {
			t.Errorf("of %v, %d are joined, want %d", c.living, got, c.want)
		}
	}
}

// An index at rest packs what is worth it, and then takes less memory.
func TestTidy(t *testing.T) {
	ix, now := New(testSchema), time.Now()
	defer ix.Close()
	isPacked := func(after time.Duration) bool {
		now = now.Add(after)
		ix.Maintain(now)
		ix.mu.Lock()
		defer ix.mu.Unlock()
		return len(ix.segments) > 1
	}
	for i := range largeBufferDocs {
		if i == 10 && (isPacked(0) || isPacked(time.Hour)) {
			t.Fatal("ten documents were packed")
		}
		putText(t, ix, fmt.Sprint(i), strings.Repeat(fmt.Sprint(" w", i%50), 20))
	}
	before := ix.Stats().Bytes
	if isPacked(time.Hour) || isPacked(idleDelay/2) || !isPacked(idleDelay/2) {
		t.Fatal("the segment was not packed when it had rested")
	}
	ix.ExpungeDeletes()
	if ix.Stats().Bytes > before/2 {
		t.Errorf("%d bytes became %d", before, ix.Stats().Bytes)
	}
}
