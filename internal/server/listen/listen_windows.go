package listen

import (
	"errors"

	"golang.org/x/sys/windows"
)

// unknownFamily reports whether err means that the address family is unsupported, as when IPv6 is disabled.
func unknownFamily(err error) bool {
	return errors.Is(err, windows.WSAEAFNOSUPPORT) || errors.Is(err, windows.WSAEPROTONOSUPPORT)
}
