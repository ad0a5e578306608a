//go:build linux && !race

package arena

import (
	"fmt"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

const mapNoReserve = unix.MAP_NORESERVE

// addressesLeft returns the number of bytes of address space that the process may still reserve.
func addressesLeft() int64 {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_AS, &limit); err != nil || limit.Cur > math.MaxInt64 {
		return math.MaxInt64
	}
	pages := int64(0)
	if b, err := os.ReadFile("/proc/self/statm"); err == nil {
		// If parsing fails, pages stays 0, and the result is somewhat too high.
		_, _ = fmt.Sscan(string(b), &pages)
	}
	return int64(limit.Cur) - pages*int64(os.Getpagesize())
}

// noHugePages disables transparent huge pages, which would waste memory on sparse slabs. An error is ignored, because
// its only consequence is higher memory use.
func noHugePages(b []byte) { _ = unix.Madvise(b, unix.MADV_NOHUGEPAGE) }

// populatePages pre-faults pages in one system call, which is much cheaper than individual page faults. It has no
// effect before Linux 5.14.
func populatePages(b []byte) { _ = unix.Madvise(b, unix.MADV_POPULATE_WRITE) }

func discardPages(b []byte) { _ = unix.Madvise(b, unix.MADV_DONTNEED) }
