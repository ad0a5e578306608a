package fsys

import (
	"syscall"
	"testing"
)

func TestAvailableSpaceIgnoresTheTransferSize(t *testing.T) {
	if got := availableBytes(&syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Bavail: 10}); got != 40<<10 {
		t.Errorf("10 blocks of 4 KiB are %d bytes", got)
	}
}
