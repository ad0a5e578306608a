package persistence_test

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/servertest"
)

// listener notes what becomes of whole databases.
type listener struct{ heard []string }

func (l *listener) Changed(*keyspace.Worker, *keyspace.DB, keyspace.Key, bool) {}
func (l *listener) Flushed(*keyspace.Worker, []*keyspace.DB)                   { l.heard = append(l.heard, "emptied") }
func (l *listener) Swapped(*keyspace.Worker, *keyspace.DB, *keyspace.DB) {
	l.heard = append(l.heard, "swapped")
}

func (l *listener) Loaded(w *keyspace.Worker) {
	n := w.Space().DB(0).Len(w)
	l.heard = append(l.heard, strings.Repeat("key ", n)+"loaded")
}

// TestListenersHearOfLoading: keys that come from a file are there when the listeners of the keyspace are told.
func TestListenersHearOfLoading(t *testing.T) {
	_, data := onFaulty(t)
	ts := servertest.Start(t, 2, data)
	l, w := &listener{}, ts.Space.NewWorker()
	w.Exclusively(func() { ts.Space.Listen(l, true) })
	c := ts.Dial()
	c.Want("set a 1", "OK")
	c.Want("set b 2", "OK")
	c.Want("debug reload", "OK")
	w.Exclusively(func() {
		if want := []string{"emptied", "key key loaded"}; !slices.Equal(l.heard, want) {
			t.Errorf("heard %q, want %q", l.heard, want)
		}
	})
}
