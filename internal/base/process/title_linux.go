package process

import (
	"bytes"
	"os"
	"strings"
	"sync"
	"unsafe"
)

// titleMemory is the memory of the command line and the environment; empty until ReserveTitle.
var titleMemory struct {
	sync.Mutex
	bytes []byte
	args  int // length of the command line within bytes
}

// ReserveTitle prepares for SetTitle, which overwrites the memory of the command line and the environment. The strings
// in os.Args point into that memory, so ReserveTitle replaces them with copies. The Go runtime has already copied the
// environment. ReserveTitle must run before any code retains a string from os.Args. Further calls do nothing.
func ReserveTitle() {
	m := &titleMemory
	m.Lock()
	defer m.Unlock()
	if m.bytes != nil || len(os.Args) == 0 {
		return
	}
	start := unsafe.StringData(os.Args[0])
	m.args = contiguousLen(start, os.Args)
	if m.args == 0 {
		return
	}
	for i, a := range os.Args {
		os.Args[i] = strings.Clone(a)
	}
	// The kernel places the environment directly after the command line. Verify that by comparing the memory with
	// /proc/self/environ.
	end := m.args
	if env, err := os.ReadFile("/proc/self/environ"); err == nil {
		following := unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(start), end)), len(env))
		if bytes.Equal(env, following) {
			end += len(env)
		}
	}
	m.bytes = unsafe.Slice(start, end)
}

// contiguousLen returns the total size of the leading strings of list that are stored contiguously from start, each
// with a terminating zero byte.
func contiguousLen(start *byte, list []string) (length int) {
	for _, s := range list {
		next := (*byte)(unsafe.Add(unsafe.Pointer(start), length))
		// The pointer of an empty string is unspecified, so check for its zero byte instead.
		if (s == "" && *next != 0) || (s != "" && unsafe.StringData(s) != next) {
			break
		}
		length += len(s) + 1
	}
	return length
}

// SetTitle sets the title that ps shows, truncated to the size of the original command line and environment. It does
// nothing unless ReserveTitle has been called.
func SetTitle(title string) {
	m := &titleMemory
	m.Lock()
	defer m.Unlock()
	if len(m.bytes) < 2 {
		return
	}
	n := copy(m.bytes[:len(m.bytes)-1], title)
	clear(m.bytes[n:])
	// The kernel treats the memory as a zero-terminated title only if the last byte of the original command line is
	// nonzero.
	switch last := m.args - 1; {
	case n < last:
		m.bytes[last] = '.'
	case n == last && n+1 < len(m.bytes):
		m.bytes[last] = ' ' // the title's terminator would fall on this byte, so extend the title with a space
	}
}
