package fsys

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A store into a shared mapping takes a page fault whenever the kernel has written the page back. That fault has two
// dangers, which a plain copy would turn into a hang and a crash of the whole process:
//
//   - It may wait for the disk, as on a frozen file system. The runtime cannot preempt a goroutine in a fault, so the
//     next garbage collection would stop all others. The copy therefore runs as if it were a system call.
//   - It may raise SIGBUS, as on a full copy-on-write file system, or after another program has truncated the file. The
//     runtime cannot recover from that during a system call, so a handler in front of its own ends the copy.

// sharedMapping is a Mapping without system calls.
type sharedMapping struct {
	file   *os.File
	memory []byte
}

func mapShared(f *os.File, size int64) (Mapping, error) {
	if !canMap() {
		return nil, errors.ErrUnsupported
	}
	memory, err := unix.Mmap(int(f.Fd()), 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	// A fault on a page that is not in memory locks the address space in any kernel; see faultsLockOnlyTheMapping.
	if err := unix.Mlock(memory); err != nil {
		return nil, errors.Join(err, unix.Munmap(memory))
	}
	return &sharedMapping{f, memory}, nil
}

func (m *sharedMapping) Store(offset int64, p []byte) error {
	dst := m.memory[offset:][:len(p)]
	left := copyAsSyscall(unsafe.SliceData(dst), unsafe.SliceData(p), len(p))
	runtime.KeepAlive(p)
	if left != 0 {
		return &os.PathError{Op: "store", Path: m.file.Name(), Err: unix.EIO}
	}
	return nil
}

func (m *sharedMapping) Close() error { return errors.Join(unix.Munmap(m.memory), m.file.Close()) }

var canMap = sync.OnceValue(func() bool { return faultsLockOnlyTheMapping() && handleBusErrors() })

// faultsLockOnlyTheMapping reports whether the kernel is Linux 6.7 or later. In earlier ones, a fault on a shared page
// locks the address space, so while it waits, no thread can allocate memory.
func faultsLockOnlyTheMapping() bool {
	var name unix.Utsname
	var major, minor int
	if unix.Uname(&name) != nil {
		return false
	}
	_, err := fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &major, &minor)
	return err == nil && (major > 6 || (major == 6 && minor >= 7))
}

// nextBusHandler is the handler to which the one in assembly passes all signals that copyBytes has not caused.
var nextBusHandler uintptr //nolint:unused // the assembly reads it

// handleBusErrors installs the handler of SIGBUS, and reports whether it could.
func handleBusErrors() bool {
	var action struct{ handler, flags, restorer, mask uintptr }
	const maskSize = unsafe.Sizeof(action.mask)
	const signal = uintptr(unix.SIGBUS)
	_, _, errno := unix.RawSyscall6(unix.SYS_RT_SIGACTION, signal, 0, uintptr(unsafe.Pointer(&action)), maskSize, 0, 0)
	const withContext = 4 // SA_SIGINFO
	if errno != 0 || action.flags&withContext == 0 {
		return false
	}
	nextBusHandler, action.handler = action.handler, busHandler()
	_, _, errno = unix.RawSyscall6(unix.SYS_RT_SIGACTION, signal, uintptr(unsafe.Pointer(&action)), 0, maskSize, 0, 0)
	return errno == 0
}

// copyAsSyscall is copyBytes, during which the runtime does not wait for the goroutine.
//
//go:nosplit
//go:norace
func copyAsSyscall(dst, src *byte, n int) (left int) {
	entersyscall()
	left = copyBytes(dst, src, n)
	exitsyscall()
	return left
}

// copyBytes copies n bytes. It returns the number that it has not copied because of SIGBUS.
//
//go:noescape
func copyBytes(dst, src *byte, n int) (left int)

// busHandler returns the address of the signal handler.
func busHandler() uintptr

// entersyscall is like entersyscallblock, for a call that is expected to return at once.
//
//go:linkname entersyscall runtime.entersyscall
func entersyscall()
