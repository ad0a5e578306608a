package latency

import (
	"slices"
	"strings"
	"sync"
	"time"
)

// Names of the measured events. They match Redis.
const (
	Command       = "command"
	FastCommand   = "fast-command"
	ExpireCycle   = "expire-cycle"
	EvictionCycle = "eviction-cycle"
	Unblocking    = "command-unblocking"
)

// Names of the events in a Raft group.
const (
	RaftCommit = "raft-commit"
	RaftFsync  = "raft-fsync"
	RaftApply  = "raft-apply"
)

// Monitor records latency spikes by event.
type Monitor struct {
	mu     sync.Mutex
	events []*Event // in the order in which they were first seen
}

// Event is the history of one event type. It has one sample for each recent second with a latency spike.
type Event struct {
	Name    string
	MaxMs   int64    // all-time maximum, in ms
	Samples []Sample // oldest first, at least one
}

// Sample is the highest latency within one second.
type Sample struct {
	Unix int64 // seconds
	Ms   int64
}

// maxSamples is the number of samples kept per event.
const maxSamples = 160

// Record records that an event took ns nanoseconds, if that is at least threshold milliseconds. A threshold of 0
// disables recording.
func (m *Monitor) Record(event string, ns, threshold int64) {
	if ms := ns / 1e6; threshold > 0 && ms >= threshold {
		m.add(event, Sample{time.Now().Unix(), ms})
	}
}

func (m *Monitor) add(event string, s Sample) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.find(event)
	if e == nil {
		e = &Event{Name: event}
		m.events = append(m.events, e)
	}
	e.MaxMs = max(e.MaxMs, s.Ms)
	if n := len(e.Samples); n > 0 && e.Samples[n-1].Unix == s.Unix {
		e.Samples[n-1].Ms = max(e.Samples[n-1].Ms, s.Ms)
		return
	}
	if len(e.Samples) == maxSamples {
		e.Samples = slices.Delete(e.Samples, 0, 1)
	}
	e.Samples = append(e.Samples, s)
}

// find returns the named event, or nil. m.mu must be held.
func (m *Monitor) find(name string) *Event {
	for _, e := range m.events {
		if e.Name == name {
			return e
		}
	}
	return nil
}

// All returns copies of all events.
func (m *Monitor) All() (list []Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.events {
		list = append(list, Event{e.Name, e.MaxMs, slices.Clone(e.Samples)})
	}
	return list
}

// Event returns a copy of the named event. ok is false if it has no samples.
func (m *Monitor) Event(name string) (e Event, ok bool) {
	list := m.All()
	i := slices.IndexFunc(list, func(e Event) bool { return e.Name == name })
	if i < 0 {
		return e, false
	}
	return list[i], true
}

// Reset removes the named event, or all events if name is empty, and returns the number removed.
func (m *Monitor) Reset(name string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := len(m.events)
	m.events = slices.DeleteFunc(m.events, func(e *Event) bool { return name == "" || strings.EqualFold(e.Name, name) })
	return before - len(m.events)
}
