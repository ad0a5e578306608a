package listen

import (
	"errors"

	"golang.org/x/sys/windows"
)

// unknownFamily says that the system does not have the address family at all, such as IPv6 switched off.
func unknownFamily(err error) bool {
	return errors.Is(err, windows.WSAEAFNOSUPPORT) || errors.Is(err, windows.WSAEPROTONOSUPPORT)
}
