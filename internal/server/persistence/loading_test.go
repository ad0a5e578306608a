package persistence_test

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/servertest"
)

// listener records the events that affect whole databases.
type listener struct{ events []string }

func (l *listener) Changed(*keyspace.Worker, *keyspace.DB, keyspace.Key, bool) {}
func (l *listener) Flushed(*keyspace.Worker, []*keyspace.DB)                   { l.events = append(l.events, "emptied") }
func (l *listener) Swapped(*keyspace.Worker, *keyspace.DB, *keyspace.DB) {
	l.events = append(l.events, "swapped")
}

func (l *listener) Loaded(w *keyspace.Worker) {
	n := w.Space().DB(0).Len()
	l.events = append(l.events, strings.Repeat("key ", n)+"loaded")
}

// TestListenersNotifiedAfterLoading checks that the loaded keys are present when keyspace listeners are notified.
func TestListenersNotifiedAfterLoading(t *testing.T) {
	_, data := onFaulty(t)
	ts := servertest.Start(t, 2, data)
	l, w := &listener{}, ts.Space.NewWorker()
	w.Exclusively(func() { ts.Space.Listen(l, true) })
	c := ts.Dial()
	c.Want("set a 1", "OK")
	c.Want("set b 2", "OK")
	c.Want("debug reload", "OK")
	w.Exclusively(func() {
		if want := []string{"emptied", "key key loaded"}; !slices.Equal(l.events, want) {
			t.Errorf("got %q, want %q", l.events, want)
		}
	})
}
