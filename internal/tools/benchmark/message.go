package benchmark

import "fmt"

// message is an error that is printed verbatim. Most messages use redis-benchmark's capitalized wording, because
// scripts match it.
type message string

// Error returns the message.
func (m message) Error() string { return string(m) }

func messagef(format string, args ...any) error { return message(fmt.Sprintf(format, args...)) }
