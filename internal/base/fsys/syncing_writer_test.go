package fsys_test

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"testing/synctest"

	"vermilion/internal/base/fsys"
	"vermilion/internal/testutil/faulty"
)

// TestSyncingWriter checks that writes go on during a sync, but only for one interval, and that a failed sync is
// reported even though later ones would succeed.
func TestSyncingWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := faulty.New(1)
		f, err := disk.OpenFile("f", os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		syncResults := make(chan error)
		disk.SetHook(func(op faulty.Op, _ string) error {
			if op == faulty.Sync {
				return <-syncResults
			}
			return nil
		})
		w := fsys.NewSyncingWriter(f)
		var writeErr error
		go func() {
			for block := make([]byte, 1<<20); writeErr == nil; {
				_, writeErr = w.Write(block)
			}
		}()
		for i, result := range []error{nil, syscall.EIO} {
			synctest.Wait()
			if info, _ := f.Stat(); info.Size() != int64(8+4*i)<<20 {
				t.Errorf("%d bytes were written during sync %d", info.Size(), i)
			}
			syncResults <- result
		}
		synctest.Wait()
		if !errors.Is(writeErr, syscall.EIO) || !errors.Is(w.Wait(), syscall.EIO) {
			t.Errorf("Write returned %v and Wait %v, want EIO", writeErr, w.Wait())
		}
	})
}
