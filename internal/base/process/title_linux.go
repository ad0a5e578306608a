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
	args  int // how much of it is the command line
}

// ReserveTitle makes SetTitle possible. It must run before anything keeps a part of os.Args, which is replaced
// by a copy; Go's environment is a copy anyway. Further calls do nothing.
func ReserveTitle() {
	m := &titleMemory
	m.Lock()
	defer m.Unlock()
	if m.bytes != nil || len(os.Args) == 0 {
		return
	}
	start := unsafe.StringData(os.Args[0])
	m.args = adjoining(start, os.Args)
	if m.args == 0 {
		return
	}
	for i, a := range os.Args {
		os.Args[i] = strings.Clone(a)
	}
	// The kernel puts the environment right behind the command line and tells how long it is. It is still as
	// it was at the start, so comparing tells whether this is the place.
	end := m.args
	if env, err := os.ReadFile("/proc/self/environ"); err == nil {
		behind := unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(start), end)), len(env))
		if bytes.Equal(env, behind) {
			end += len(env)
		}
	}
	m.bytes = unsafe.Slice(start, end)
}

// adjoining returns the length of those strings that lie one after the other from start on, each with a zero
// byte at its end.
func adjoining(start *byte, list []string) (length int) {
	for _, s := range list {
		next := (*byte)(unsafe.Add(unsafe.Pointer(start), length))
		// An empty string's pointer may be anything; its zero byte must be there.
		if s == "" && *next != 0 || s != "" && unsafe.StringData(s) != next {
			break
		}
		length += len(s) + 1
	}
	return length
}

// SetTitle shows title in ps. A title longer than the command line and environment were is cut. Without
// ReserveTitle, and outside Linux, it does nothing.
func SetTitle(title string) {
	m := &titleMemory
	m.Lock()
	defer m.Unlock()
	if len(m.bytes) < 2 {
		return
	}
	n := copy(m.bytes[:len(m.bytes)-1], title)
	clear(m.bytes[n:])
	// The kernel takes it for a title, and shows it up to its zero byte only, if the command line's last byte
	// is not zero.
	switch last := m.args - 1; {
	case n < last:
		m.bytes[last] = '.'
	case n == last && n+1 < len(m.bytes):
		m.bytes[last] = ' ' // part of the title, for want of room
	}
}
