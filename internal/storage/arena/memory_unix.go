//go:build (linux || darwin || freebsd) && !race

package arena

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// memory is the backing store of an arena: an address range mapped with PROT_NONE. The kernel does not count the range
// as used memory, even with overcommit disabled, until commit makes it accessible.
type memory struct{ b []byte }

func (m *memory) reserve(size int64) (err error) {
	m.b, err = unix.Mmap(-1, 0, int(size), unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON|mapNoReserve)
	if err == nil {
		noHugePages(m.b)
	}
	return err
}

func (m *memory) base() unsafe.Pointer { return unsafe.Pointer(&m.b[0]) }
func (m *memory) size() int64          { return int64(len(m.b)) }

func (m *memory) commit(from, to int64) error {
	return unix.Mprotect(m.b[from:to], unix.PROT_READ|unix.PROT_WRITE)
}

// discard returns memory to the operating system. The contents of the range become undefined.
func (m *memory) discard(from, n int64) { discardPages(m.b[from : from+n]) }

func (m *memory) release() error {
	if m.b == nil {
		return nil
	}
	b := m.b
	m.b = nil
	return unix.Munmap(b)
}
