package acl

import (
	"slices"
	"sync"
)

// Context is where a denied command ran: at top level, in a transaction or in a script.
type Context uint8

// Values of the context field in ACL LOG.
const (
	TopLevel Context = iota
	InMulti
	InScript
)

// Entry is an ACL LOG entry. It covers one or more identical denials.
type Entry struct {
	ID      int64 // sequence number since startup
	Count   int64
	Verdict Verdict
	Context Context
	Object  string // the command, key or channel
	User    string
	FirstMs int64  // time of the first denial, in Unix ms
	TimeMs  int64  // time of the latest denial, in Unix ms
	Client  string // the client's CLIENT LIST line at the latest denial
}

// Log is the ACL log, ordered newest first. It is safe for concurrent use.
type Log struct {
	mu      sync.Mutex
	entries []Entry
	nextID  int64
	denials [numVerdicts]int64
}

const (
	logGroupMs     = 60_000 // identical denials within this interval share an entry
	logScanEntries = 10     // number of recent entries searched for an identical denial
)

// Add records a denial and trims the log to limit entries.
func (l *Log) Add(e Entry, limit int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.denials[e.Verdict]++
	e.Count = 1
	same := slices.IndexFunc(l.entries[:min(len(l.entries), logScanEntries)], func(o Entry) bool {
		return o.Verdict == e.Verdict && o.Context == e.Context && o.Object == e.Object && o.User == e.User &&
			max(e.TimeMs-o.TimeMs, o.TimeMs-e.TimeMs) <= logGroupMs
	})
	if same >= 0 {
		old := l.entries[same]
		e.ID = old.ID
		e.FirstMs = old.FirstMs
		e.Count = old.Count + 1
		l.entries = slices.Delete(l.entries, same, same+1)
	} else {
		e.ID, e.FirstMs = l.nextID, e.TimeMs
		l.nextID++
	}
	l.entries = slices.Insert(l.entries, 0, e)
	l.entries = l.entries[:min(len(l.entries), limit)]
}

// Latest returns up to n entries, the latest first.
func (l *Log) Latest(n int64) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries[:max(0, min(n, int64(len(l.entries))))])
}

// Denials returns the number of denials with verdict v since startup.
func (l *Log) Denials(v Verdict) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.denials[v]
}

// Reset removes all entries.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}
