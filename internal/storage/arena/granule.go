package arena

import (
	"fmt"
	"sync"
)

// A Ref is an offset in granules. A granule is 8 bytes, unless the process needs arenas larger than MaxSize. In that
// case it is 16 bytes or more, and rounding wastes half a granule per block on average. Because the granule size is
// variable, converting a ref to a pointer takes a multiplication instead of a shift, but the difference is not
// measurable.

// MaxSize is the maximum size of an arena in bytes, unless Widen was called.
const MaxSize = 32 << 30

const (
	minGranule = 8
	maxGranule = 128
)

var (
	granule  uintptr = minGranule // in bytes
	refShift uint8   = 13         // log2 of the number of granules in a 64 KiB unit

	liveArenas struct { // arenas that have not been released
		sync.Mutex
		n int
	}
)

// Widen sets the process-wide granule size so that an arena can have the given size in bytes, up to 512 GiB. The
// granule size cannot change while arenas exist. If any do, Widen returns an error if the current granules are too
// small, and otherwise does nothing.
func Widen(size int64) error {
	g, shift := uintptr(minGranule), uint8(13)
	for ; int64(g)<<32 < size && g < maxGranule; g *= 2 {
		shift--
	}
	liveArenas.Lock()
	defer liveArenas.Unlock()
	switch {
	case g == granule, g < granule && liveArenas.n != 0:
		return nil
	case liveArenas.n != 0:
		return fmt.Errorf("existing arenas limit all arenas of this process to %d GiB", maxArenaSize()>>30)
	}
	granule = g
	refShift = shift
	classes = makeClasses(int(g))
	return nil
}

// addLiveArenas adds n to the number of live arenas.
func addLiveArenas(n int) {
	liveArenas.Lock()
	liveArenas.n += n
	liveArenas.Unlock()
}

// maxArenaSize returns the maximum size of an arena in bytes, for the current granule size.
func maxArenaSize() int64 { return int64(granule) << 32 }

// unitOf returns the unit in which block r starts.
func unitOf(r Ref) uint32 { return uint32(r >> (refShift & 31)) }

// refOf returns the ref of the start of unit u.
func refOf(u uint32) Ref { return Ref(u) << (refShift & 31) }
