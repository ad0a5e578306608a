package netpoll

import (
	"net"

	"golang.org/x/sys/unix"
)

// Delivered returns the number of bytes that the peer of a TCP connection has acknowledged, or 0 if that is unknown.
// Unlike a write, which goes on only when megabytes have left the kernel's buffer, it shows a slow reader's progress.
func Delivered(nc net.Conn) (bytes uint64) {
	withDescriptor(nc, func(fd int) {
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			bytes = info.Bytes_acked
		}
	})
	return bytes
}
