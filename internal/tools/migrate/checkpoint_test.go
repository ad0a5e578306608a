package migrate

import "testing"

// A migration that an earlier release has begun can be resumed.
func TestEarlierCheckpoint(t *testing.T) {
	want := checkpoint{Owner: "o", Copy: "c", ID: "i", Offset: 1, DB: 2, Copied: true, Evicted: 3, Seq: 4}
	for _, text := range []string{"o c i 1 2 true false false 3 4", want.String()} {
		if got, ok := parseCheckpoint(text); !ok || got != want {
			t.Errorf("%q: got %v, %t", text, got, ok)
		}
	}
}
