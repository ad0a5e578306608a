package fsys_test

import (
	"os"
	"runtime/debug"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOtherBusErrorsStillReachTheRuntime(t *testing.T) {
	_, path := mapFile(t)
	f, err := os.OpenFile(path, os.O_RDWR|os.O_TRUNC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	memory, err := unix.Mmap(int(f.Fd()), 0, mappedSize, unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(memory)
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() == nil {
			t.Error("the store did not panic")
		}
	}()
	memory[0] = 1
}
