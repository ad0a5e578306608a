//go:build (darwin || freebsd) && !race

package arena

import (
	"math"

	"golang.org/x/sys/unix"
)

const mapNoReserve = 0

// addressesLeft returns math.MaxInt64, because the free address space is unknown on this platform. Fit finds the real
// limit by trial reservations.
func addressesLeft() int64 { return math.MaxInt64 }

func noHugePages([]byte)   {}
func populatePages([]byte) {}

func discardPages(b []byte) { _ = unix.Madvise(b, unix.MADV_FREE) }
