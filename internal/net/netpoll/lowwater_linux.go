package netpoll

import (
	"slices"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A large command argument arrives in many packets, each of which would wake the event loop. While much of the argument
// is missing, the loop raises the socket's low-water mark (SO_RCVLOWAT), so that the socket becomes readable only when
// the rest has arrived. This makes a SET of 500 KB up to 30% cheaper.
const (
	// minLowWater is the minimum number of missing bytes for which the mark is raised. For fewer bytes, setting and
	// resetting the mark is not worth the two system calls.
	minLowWater = 64 << 10

	// lowWaterTimeout is the time after which the loop resets the mark and reads whatever has arrived. Otherwise the
	// server would read nothing from a slow client for a long time, and would wrongly consider that client idle.
	lowWaterTimeout = 20 * time.Millisecond
)

// lowWaters lists the connections whose low-water marks were raised recently. Some of these connections may have been
// closed, or had their marks reset, since then.
type lowWaters struct {
	conns []*fdConn
	since time.Duration // when the first mark was raised, relative to Poll.began
}

// awaitRest is called after input has been passed to the handler. It raises the low-water mark if the handler still
// needs many more bytes (see Conn.Want), and otherwise resets the mark.
func (f *fdConn) awaitRest() {
	missing := f.want - f.InputLen()
	if missing < minLowWater || f.pending || f.cipher != nil { // if f.pending is set, the socket already has more data
		f.setLowWater(0)
		return
	}
	w := &f.loop.waiter.(*epoll).lowWaters
	if len(w.conns) == 0 {
		w.since = time.Duration(f.loop.lastTurn.Load())
	}
	if f.lowWater == 0 {
		w.conns = append(w.conns, f)
	}
	f.setLowWater(int32(min(missing, maxRead)))
}

// setLowWater sets SO_RCVLOWAT. 0 restores the default.
func (f *fdConn) setLowWater(bytes int32) {
	if bytes == f.lowWater || f.closed {
		return
	}
	f.lowWater, bytes = bytes, max(1, bytes)
	// A failure only causes extra wakeups. Use a raw system call, because a normal one may wake a runtime thread.
	_, _, _ = syscall.RawSyscall6(unix.SYS_SETSOCKOPT, uintptr(f.fd), unix.SOL_SOCKET, unix.SO_RCVLOWAT,
		uintptr(unsafe.Pointer(&bytes)), unsafe.Sizeof(bytes), 0)
}

// expire checks whether the oldest mark has timed out. If so, it resets all marks and schedules a read on each affected
// connection.
func (w *lowWaters) expire(now time.Duration) {
	if now-w.since < lowWaterTimeout {
		return
	}
	for _, f := range w.conns {
		if f.lowWater != 0 && !f.closed {
			f.setLowWater(0)
			f.unhandled |= unix.EPOLLIN
			f.requeue()
		}
	}
	clear(w.conns)
	w.conns = w.conns[:0]
}

// unregister resets the mark of a connection that migrates to another loop.
func (w *lowWaters) unregister(f *fdConn) {
	f.setLowWater(0)
	w.conns = slices.DeleteFunc(w.conns, func(other *fdConn) bool { return other == f })
}
