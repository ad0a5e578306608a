//go:build !linux

package netpoll

import "net"

// Delivered returns 0, because only Linux reports how many bytes the peer has acknowledged.
func Delivered(net.Conn) uint64 { return 0 }
