//go:build linux && !race

package arena

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// minLazyZero is the size in bytes from which Zero discards pages instead of writing to them.
const minLazyZero = 1 << 20

// Zero clears b, which must be part of a block. For a large b it discards the pages, which Linux replaces with zero
// pages when they are next touched. That takes almost no time, whereas writing takes up to a second per gigabyte.
func Zero(b []byte) {
	if len(b) < minLazyZero {
		clear(b)
		return
	}
	page := os.Getpagesize()
	from := int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) % uintptr(page)) // offset of the first whole page
	to := from + (len(b)-from)/page*page
	if unix.Madvise(b[from:to], unix.MADV_DONTNEED) != nil {
		clear(b[from:to])
	}
	clear(b[:from])
	clear(b[to:])
}
