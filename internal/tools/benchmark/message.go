package benchmark

import "fmt"

// message is an error that is printed verbatim. Unlike ordinary Go errors, most messages are capitalized: they copy the
// wording of Redis's redis-benchmark, because scripts search the output for it.
type message string

// Error returns the message.
func (m message) Error() string { return string(m) }

func messagef(format string, args ...any) error { return message(fmt.Sprintf(format, args...)) }
