//go:build (darwin || freebsd) && !race

package arena

import (
	"math"

	"golang.org/x/sys/unix"
)

const mapNoReserve = 0

// addressesLeft reports no limit on this platform, so Fit has to probe.
func addressesLeft() int64 { return math.MaxInt64 }

func noHugePages([]byte)   {}
func populatePages([]byte) {}

func discardPages(b []byte) { _ = unix.Madvise(b, unix.MADV_FREE) }
