//go:build unix

package listen

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// unknownFamily reports whether err means that the address family is unsupported, as when IPv6 is disabled.
func unknownFamily(err error) bool {
	for _, errno := range []syscall.Errno{unix.ENOPROTOOPT, unix.EPROTONOSUPPORT, unix.ESOCKTNOSUPPORT,
		unix.EPFNOSUPPORT,
		unix.EAFNOSUPPORT} {
		if errors.Is(err, errno) {
			return true
		}
	}
	return false
}
