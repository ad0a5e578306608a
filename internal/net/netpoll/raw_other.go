//go:build !linux

package netpoll

import "net"

// WithRawIO returns nc, because this package makes raw system calls only on Linux.
func WithRawIO(nc net.Conn) net.Conn { return nc }

// canMove returns false, because only the descriptors of Linux migrate.
func (*Conn) canMove() bool { return false }
