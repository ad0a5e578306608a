package logfile

import (
	"errors"
	"strings"
	"syscall"
)

// Strerror is the text of a system error as C programs print it ("No such file or directory"): the bare
// reason, without the operation and path that Go puts before it. Other errors keep their text.
func Strerror(err error) string {
	var no syscall.Errno
	if !errors.As(err, &no) {
		return err.Error()
	}
	text := no.Error()
	return strings.ToUpper(text[:1]) + text[1:]
}
