package netpoll

import (
	"crypto/tls"
	"net"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"vermilion/internal/base/network"
)

// innermost returns the connection beneath any TLS and buffering.
func innermost(nc net.Conn) net.Conn {
	if ahead, ok := nc.(*ReadAhead); ok {
		nc = ahead.Conn
	}
	if secured, ok := nc.(*tls.Conn); ok {
		nc = secured.NetConn()
	}
	if transport, ok := nc.(*tlsTransport); ok {
		nc = transport.Conn
	}
	return nc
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
	state := network.State{
		SinceInput:  time.Duration(info.Last_data_recv) * time.Millisecond,
		SinceOutput: time.Duration(info.Last_data_sent) * time.Millisecond,
		SinceHangup: time.Duration(info.Last_ack_recv) * time.Millisecond, // a FIN carries an acknowledgment
		RoundTrip:   time.Duration(min(info.Rtt, info.Min_rtt)) * time.Microsecond,
	}
	if info.State == unix.BPF_TCP_CLOSE {
		state.SinceHangup = 0 // the time of a reset is not recorded
	}
	return hangupOf(state)
}
