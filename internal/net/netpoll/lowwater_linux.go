package netpoll

import (
	"slices"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A big argument arrives in many packets, and each would wake the loop. So while much of it is missing, the kernel is
// asked to name the connection only when all of that is there (SO_RCVLOWAT). That saves SET of 500 KB up to 30 %.
const (
	// lowWaterFrom is how many bytes must be missing to make two more system calls worth while.
	lowWaterFrom = 64 << 10

	// lowWaterHolds is after how long a loop that wakes up reads what has arrived, however little: a client that sends
	// slowly must not look idle.
	lowWaterHolds = 20 * time.Millisecond
)

// lowWaters are the connections of a loop whose marks were raised lately. Some are closed or have no mark any more.
type lowWaters struct {
	conns []*fdConn
	since time.Duration // of Poll.began: when the first one was raised
}

// awaitRest sets the connection's mark after its input has been offered.
func (f *fdConn) awaitRest() {
	missing := f.want - f.InputLen()
	if missing < lowWaterFrom || f.again || f.cipher != nil { // again: the socket has more already
		f.setLowWater(0)
		return
	}
	w := &f.loop.waiter.(*epoll).lowWaters
	if len(w.conns) == 0 {
		w.since = time.Duration(f.loop.turned.Load())
	}
	if f.lowWater == 0 {
		w.conns = append(w.conns, f)
	}
	f.setLowWater(int32(min(missing, maxRead)))
}

// setLowWater has the kernel name the connection when so many bytes can be read; 0 stands for any.
func (f *fdConn) setLowWater(bytes int32) {
	if bytes == f.lowWater || f.closed {
		return
	}
	f.lowWater, bytes = bytes, max(1, bytes)
	// If the kernel refuses, the loop only wakes more often. An ordinary call may wake a thread of the runtime.
	syscall.RawSyscall6(unix.SYS_SETSOCKOPT, uintptr(f.fd), unix.SOL_SOCKET, unix.SO_RCVLOWAT,
		uintptr(unsafe.Pointer(&bytes)), unsafe.Sizeof(bytes), 0)
}

// expire takes all marks away if the first one is old, and has their connections read.
func (w *lowWaters) expire(now time.Duration) {
	if now-w.since < lowWaterHolds {
		return
	}
	for _, f := range w.conns {
		if f.lowWater != 0 && !f.closed {
			f.setLowWater(0)
			f.due |= unix.EPOLLIN
			f.later()
		}
	}
	clear(w.conns)
	w.conns = w.conns[:0]
}

// forget is for a connection that changes to another loop.
func (w *lowWaters) forget(f *fdConn) {
	f.setLowWater(0)
	w.conns = slices.DeleteFunc(w.conns, func(other *fdConn) bool { return other == f })
}
