//go:build invariants

package keyspace

import (
	"testing"

	"vermilion/internal/storage/entry"
)

func TestScope(t *testing.T) {
	s, w := newSpace(t, 4, 2)
	own, other := s.DB(0), s.DB(1)
	key := func(name string) Key { return s.Key([]byte(name)) }
	w.CloseGate()
	defer w.OpenAndLeave()
	scope := new(Scope)
	scope.Reset("test")
	scope.DBs, scope.Prefixes = []int{0}, []string{"p:"}
	scope.AddKey([]byte("k"))
	defer w.SetScope(scope)()
	for _, test := range []struct {
		name     string
		access   func()
		violates bool
	}{
		{"named key", func() { own.SetString(w, key("k"), nil, NoExpiry) }, false},
		{"key with the prefix", func() { own.Read(w, key("p:1")) }, false},
		{"scan", func() { own.Scan(w, 0, 1, func(entry.Entry) {}) }, false},
		{"read of another key", func() { own.Read(w, key("x")) }, true},
		{"peek at another key", func() { own.Peek(key("x")) }, true},
		{"write of another key", func() { own.SetString(w, key("x"), nil, NoExpiry) }, true},
		{"deletion of another key", func() { own.Delete(w, key("x"), false) }, true},
		{"copy to another database", func() { own.Copy(w, key("k"), other, key("k")) }, true},
		{"scan of another database", func() { other.Scan(w, 0, 1, func(entry.Entry) {}) }, true},
		{"swap", func() { s.Swap(w, own, other) }, true},
		{"flush of all databases", func() { s.FlushAll(w, false) }, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			defer func() {
				reason := recover()
				if _, is := reason.(ScopeViolation); is != test.violates || (!is && reason != nil) {
					t.Errorf("panic: %v", reason)
				}
			}()
			test.access()
		})
	}
}
