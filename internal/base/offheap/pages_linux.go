package offheap

import "golang.org/x/sys/unix"

// mapPages enlarges the mapping old, which may be nil, to size bytes. Pages use no memory until they are written.
func mapPages(old []byte, size int) ([]byte, error) {
	if old != nil {
		return unix.Mremap(old, size, unix.MREMAP_MAYMOVE)
	}
	return unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
}

// releasePages and unmapPages ignore errors, whose only consequence is higher memory use.
func releasePages(b []byte) { _ = unix.Madvise(b, unix.MADV_DONTNEED) }
func unmapPages(b []byte)   { _ = unix.Munmap(b) }
