package slowlog

import (
	"fmt"
	"slices"
	"sync"

	"vermilion/internal/cmdtable"
)

// Log is one of the logs of commands that were slow or large.
type Log struct {
	mu     sync.Mutex
	list   []Entry // oldest first
	nextID int64
}

// Entry is a command that was slow or large.
type Entry struct {
	ID    int64    // ascending from 0, also after a reset; Add sets it
	Unix  int64    // seconds, when it was done
	Value int64    // the microseconds that it took, or the bytes of its request or reply
	CPU   int64    // the microseconds of Value in which the command had a CPU, at most; 0: not known
	Args  []string // see Shown
	Argc  int      // arguments before they were cut
	Addr  string   // the client's, as its name
	Name  string
}

// Add appends an entry and drops the oldest ones beyond most. A log that keeps none does not count either.
func (l *Log) Add(e Entry, most int) {
	if most == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e.ID = l.nextID
	l.nextID++
	l.list = append(l.list, e)
	l.trim(most)
}

// Resize drops the oldest entries beyond most.
func (l *Log) Resize(most int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trim(most)
}

func (l *Log) trim(most int) {
	if drop := len(l.list) - most; drop > 0 {
		clear(l.list[:drop])
		l.list = l.list[drop:]
	}
}

// Len is the number of entries.
func (l *Log) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.list)
}

// Latest are the n newest entries, or all if there are fewer, newest first.
func (l *Log) Latest(n int) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := slices.Clone(l.list[max(0, len(l.list)-n):])
	slices.Reverse(list)
	return list
}

// Shown copies what an entry keeps of a command line: no secrets, up to so many arguments, and so many bytes of each.
func Shown(row *cmdtable.Row, args [][]byte, most, bytes int) []string {
	args = Redacted(row, args)
	shown := make([]string, 0, min(len(args), most)+1)
	for i, a := range args {
		switch {
		case i == most-1 && len(args) > most:
			return append(shown, fmt.Sprintf("... (%d more arguments)", len(args)-i))
		case len(a) > bytes:
			shown = append(shown, fmt.Sprintf("%s... (%d more bytes)", a[:bytes], len(a)-bytes))
		default:
			shown = append(shown, string(a))
		}
	}
	return shown
}
