package benchmark

import "fmt"

// message is an error that is shown to the user as it is. Most are worded as redis-benchmark words them, beginning with
// a capital letter, because scripts look for them.
type message string

// Error returns the message.
func (m message) Error() string { return string(m) }

func sayf(format string, args ...any) error { return message(fmt.Sprintf(format, args...)) }
