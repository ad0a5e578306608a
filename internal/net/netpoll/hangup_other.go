//go:build !linux

package netpoll

import "net"

// HasHungUp returns false, because only Linux reports a hangup that follows unread input.
func HasHungUp(net.Conn) bool { return false }

// MayHideHangup returns false, because HasHungUp knows of no hangups.
func MayHideHangup(net.Conn) bool { return false }

// DescribeHangup describes a connection whose input has ended.
func DescribeHangup(net.Conn) Hangup { return untimed }
