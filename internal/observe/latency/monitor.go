package latency

import (
	"slices"
	"strings"
	"sync"
	"time"
)

// The events that are measured, by their names in Redis.
const (
	Command       = "command"
	FastCommand   = "fast-command"
	ExpireCycle   = "expire-cycle"
	EvictionCycle = "eviction-cycle"
	Unblocking    = "command-unblocking"
)

// Monitor remembers what took latency-monitor-threshold or more.
type Monitor struct {
	mu     sync.Mutex
	events []*Event // in the order in which they were first seen
}

// Event is the history of one event: its name and the worst delay of each of the last seconds that had one.
type Event struct {
	Name    string
	Worst   int64    // ms, ever
	Samples []Sample // oldest first, at least one
}

// Sample is the worst delay of one second.
type Sample struct {
	Unix int64 // seconds
	Ms   int64
}

// samplesKept is how many seconds an event remembers.
const samplesKept = 160

// Note remembers that an event took ns, if that is at least threshold milliseconds; 0 switches the monitor off.
func (m *Monitor) Note(event string, ns, threshold int64) {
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
	e.Worst = max(e.Worst, s.Ms)
	if n := len(e.Samples); n > 0 && e.Samples[n-1].Unix == s.Unix {
		e.Samples[n-1].Ms = max(e.Samples[n-1].Ms, s.Ms)
		return
	}
	if len(e.Samples) == samplesKept {
		e.Samples = slices.Delete(e.Samples, 0, 1)
	}
	e.Samples = append(e.Samples, s)
}

// find is an event by name; under the lock.
func (m *Monitor) find(name string) *Event {
	for _, e := range m.events {
		if e.Name == name {
			return e
		}
	}
	return nil
}

// All are copies of all events.
func (m *Monitor) All() (list []Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.events {
		list = append(list, Event{e.Name, e.Worst, slices.Clone(e.Samples)})
	}
	return list
}

// Event is a copy of one event; ok is false if it was never seen.
func (m *Monitor) Event(name string) (e Event, ok bool) {
	list := m.All()
	i := slices.IndexFunc(list, func(e Event) bool { return e.Name == name })
	if i < 0 {
		return e, false
	}
	return list[i], true
}

// Reset forgets an event, all if name is empty, and returns how many that were.
func (m *Monitor) Reset(name string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := len(m.events)
	m.events = slices.DeleteFunc(m.events, func(e *Event) bool { return name == "" || strings.EqualFold(e.Name, name) })
	return before - len(m.events)
}
