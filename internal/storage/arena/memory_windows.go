//go:build windows && !race

package arena

import (
	"math"
	"unsafe"

	"golang.org/x/sys/windows"
)

// memory is a reserved range of addresses whose pages are committed in steps.
type memory struct {
	addr   uintptr
	length int64
}

func (m *memory) reserve(size int64) (err error) {
	m.addr, err = windows.VirtualAlloc(0, uintptr(size), windows.MEM_RESERVE, windows.PAGE_NOACCESS)
	m.length = size
	return err
}

// addressesLeft returns math.MaxInt64, because the free address space is unknown on this platform. Fit finds the real
// limit by trial reservations.
func addressesLeft() int64 { return math.MaxInt64 }

func (m *memory) base() unsafe.Pointer { return *(*unsafe.Pointer)(unsafe.Pointer(&m.addr)) }
func (m *memory) size() int64          { return m.length }

func (m *memory) commit(from, to int64) error {
	_, err := windows.VirtualAlloc(m.addr+uintptr(from), uintptr(to-from), windows.MEM_COMMIT, windows.PAGE_READWRITE)
	return err
}

// populatePages does nothing on Windows.
func populatePages([]byte) {}

// discard returns memory to the operating system. The contents of the range become undefined.
func (m *memory) discard(from, n int64) {
	at := m.addr + uintptr(from)
	_ = windows.VirtualFree(at, uintptr(n), windows.MEM_DECOMMIT)
	_, _ = windows.VirtualAlloc(at, uintptr(n), windows.MEM_COMMIT, windows.PAGE_READWRITE)
}

func (m *memory) release() error {
	if m.addr == 0 {
		return nil
	}
	at := m.addr
	m.addr = 0
	return windows.VirtualFree(at, 0, windows.MEM_RELEASE)
}
