package datadir

import (
	"errors"
	"testing"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/aof"
	"vermilion/internal/testutil/faulty"
)

// The simulated disk locks files as NFS does.
func TestSecondServerDoesNotGetTheRecord(t *testing.T) {
	location := aof.Options{
		FS: faulty.New(1), Dir: "/", DirName: "appendonlydir", FileName: "appendonly.aof",
		Logf: func(_ logfile.Level, format string, args ...any) { t.Errorf(format, args...) },
	}
	first, second := At(location, "dump.rdb"), At(location, "dump.rdb")
	if err := errors.Join(first.Claim(), first.Store(1)); err != nil {
		t.Fatal(err)
	}
	if _, err := second.Open(Settings{}); err != nil {
		t.Fatal(err)
	}
	if err := second.Claim(); !errors.Is(err, fsys.ErrLocked) {
		t.Errorf("the second claim gives %v", err)
	}
}
