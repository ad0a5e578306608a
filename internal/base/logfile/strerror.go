package logfile

import (
	"errors"
	"strings"
	"syscall"
)

// Strerror returns the text of a system error as C's strerror does, such as "No such file or directory", without Go's
// operation and path. For other errors it returns err.Error().
func Strerror(err error) string {
	var errno syscall.Errno
	if !errors.As(err, &errno) {
		return err.Error()
	}
	text := errno.Error()
	return strings.ToUpper(text[:1]) + text[1:]
}
