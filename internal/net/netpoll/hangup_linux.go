package netpoll

import (
	"crypto/tls"
	"net"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// HasHungUp reports whether the peer has closed or reset a TCP connection, even if there is unread input. nc may use
// TLS, and must not belong to a loop.
func HasHungUp(nc net.Conn) (hungUp bool) {
	withDescriptor(nc, func(fd int) { hungUp = socketHasHungUp(fd) })
	return hungUp
}

// MayHideHangup reports whether so much input is unread that the peer may be unable to send its FIN.
func MayHideHangup(nc net.Conn) bool {
	const limit = 32 << 10 // half of the initial receive window
	unread := 0
	withDescriptor(nc, func(fd int) { unread, _ = unix.IoctlGetInt(fd, unix.SIOCINQ) })
	return unread >= limit
}

// DescribeHangup describes a connection for which HasHungUp has become true, or whose input has ended.
func DescribeHangup(nc net.Conn) Hangup {
	h := untimed
	withDescriptor(nc, func(fd int) { h = describeSocketHangup(fd) })
	return h
}

// withDescriptor calls f with the descriptor of a TCP connection, unless it is closed.
func withDescriptor(nc net.Conn, f func(fd int)) {
	if secured, ok := nc.(*tls.Conn); ok {
		nc = secured.NetConn()
	}
	if transport, ok := nc.(*tlsTransport); ok {
		nc = transport.Conn
	}
	if tcp, ok := nc.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { f(int(fd)) })
		}
	}
}

func (f *fdConn) hungUp() bool { return socketHasHungUp(f.fd) }

func (f *fdConn) hangup() (Hangup, bool) {
	if !f.hungUp() {
		return Hangup{}, false
	}
	return describeSocketHangup(f.fd), true
}

func socketHasHungUp(fd int) bool {
	const hungUp = unix.POLLRDHUP | unix.POLLHUP | unix.POLLERR
	request := unix.PollFd{Fd: int32(fd), Events: unix.POLLRDHUP}
	var zeroTimeout unix.Timespec
	n, _, _ := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&request)), 1,
		uintptr(unsafe.Pointer(&zeroTimeout)), 0, 0, 0)
	return n == 1 && request.Revents&hungUp != 0
}

// describeSocketHangup uses the times that the kernel has recorded, which are right even if this process has stalled.
func describeSocketHangup(fd int) Hangup {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return untimed
	}
	sinceInput := time.Duration(info.Last_data_recv) * time.Millisecond
	sinceOutput := time.Duration(info.Last_data_sent) * time.Millisecond
	sinceHangup := time.Duration(info.Last_ack_recv) * time.Millisecond // a FIN carries an acknowledgment
	if info.State == unix.BPF_TCP_CLOSE {
		sinceHangup = 0 // the time of a reset is not recorded
	}
	// The last acknowledgment may also be for the last output, one round trip later.
	roundTrip := time.Duration(min(info.Rtt, info.Min_rtt)) * time.Microsecond
	unanswered := sinceOutput - sinceHangup - roundTrip
	return Hangup{Idle: min(unanswered, sinceInput-sinceHangup), Unanswered: unanswered, Waited: sinceInput}
}
