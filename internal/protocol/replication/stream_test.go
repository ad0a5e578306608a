package replication

import (
	"bytes"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// TestStream compares a Stream with a model that retains all data.
func TestStream(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		backlogSize := int64(rapid.IntRange(0, 5*blockSize).Draw(t, "keep"))
		s := NewStream(backlogSize)
		s.CreateBacklog()
		var all []byte
		var trimmed int64            // the start of the backlog after the last truncation
		readers := map[*Reader]int{} // expected offsets
		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) {
				p := bytes.Repeat([]byte{byte(len(all))}, rapid.IntRange(0, 3*blockSize).Draw(t, "bytes"))
				all = append(all, p...)
				if got := s.Append(p); got != int64(len(all)) {
					t.Fatalf("the offset is %d, want %d", got, len(all))
				}
			},
			"truncate": func(t *rapid.T) {
				for r := range readers {
					r.Close()
				}
				clear(readers)
				all = all[:rapid.IntRange(0, len(all)).Draw(t, "offset")]
				trimmed = min(s.State().First, int64(len(all)))
				s.Truncate(int64(len(all)))
			},
			"follow": func(t *rapid.T) {
				at := rapid.IntRange(0, len(all)+1).Draw(t, "offset")
				r, ok := s.ReaderAt(s.State().ID, int64(at))
				if want := at <= len(all) && int64(at) >= s.State().First; ok != want {
					t.Fatalf("ReaderAt offset %d of %d: ok = %v, want %v", at, len(all), ok, want)
				}
				if ok {
					readers[r] = at
				}
			},
			"read": func(t *rapid.T) {
				limit := rapid.IntRange(0, 2*blockSize).Draw(t, "limit")
				for r, at := range readers {
					got := r.AppendTo(nil, limit)
					if want := all[at:min(len(all), at+limit)]; !bytes.Equal(got, want) {
						t.Fatalf("%d bytes from %d differ from the %d that were appended", len(got), at, len(want))
					}
					readers[r] = at + len(got)
				}
			},
			"close": func(*rapid.T) {
				for r := range readers {
					r.Close()
					delete(readers, r)
					break
				}
			},
			"": func(t *rapid.T) {
				st, need := s.State(), int64(len(all))-backlogSize
				for r, at := range readers {
					need = min(need, int64(at))
					if r.Offset() != int64(at) || r.Unread() != int64(len(all)-at) {
						t.Fatalf("reader at %d: Offset = %d, Unread = %d", at, r.Offset(), r.Unread())
					}
				}
				if st.First > max(trimmed, need) || st.Memory > int64(len(all))-st.First+2*blockSize {
					t.Fatalf("backlog starts at %d and uses %d bytes, but must start at %d", st.First, st.Memory, need)
				}
			},
		})
	})
}

func TestHistory(t *testing.T) {
	s := NewStream(1 << 20)
	old := s.State().ID
	if _, ok := s.ReaderAt(old, 0); ok {
		t.Error("ReaderAt succeeded without a backlog")
	}
	s.CreateBacklog()
	s.Append([]byte("12345"))
	s.ShiftID(NewID())
	s.Append([]byte("678"))
	for _, c := range []struct {
		id     string
		offset int64
		want   bool
	}{
		{old, 5, true}, {old, 0, true}, {old, 6, false}, {strings.ToUpper(old), 5, true}, {s.State().ID, 8, true},
		{s.State().ID, 9, false}, {NewID(), 0, false}, {NoID, 0, false}, {"", 0, false},
	} {
		if _, ok := s.ReaderAt(c.id, c.offset); ok != c.want {
			t.Errorf("ReaderAt(%s, %d): unexpected ok = %v", c.id, c.offset, ok)
		}
	}
}

func TestResetHistory(t *testing.T) {
	s := NewStream(1 << 20)
	s.CreateBacklog()
	s.Append([]byte("123"))
	old := s.State()
	s.ResetHistory()
	if st := s.State(); st.ID == old.ID || st.PrevID != NoID || st.Offset != 3 {
		t.Errorf("state changed from %+v to %+v, want a new history at offset 3", old, st)
	}
	if _, ok := s.ReaderAt(old.ID, 3); ok {
		t.Error("ReaderAt succeeded with the old replication ID")
	}
}

func TestRestart(t *testing.T) {
	s := NewStream(1 << 20)
	r := s.ReaderAtEnd()
	s.Append([]byte("123"))
	if got := string(r.AppendTo(nil, 2)); got != "12" {
		t.Errorf("read %q, want 12", got)
	}
	r.Close()
	r.Close()
	h := NewHistory()
	s.Restart(h, 1000)
	s.Append([]byte("abc"))
	if st := s.State(); st.Offset != 1003 || st.First != 1000 || st.ID != h.ID {
		t.Errorf("unexpected state after Restart at offset 1000: %+v", st)
	}
	again, ok := s.ReaderAt(h.ID, 1001)
	if !ok || string(again.AppendTo(nil, 100)) != "bc" {
		t.Error("failed to read the restarted stream")
	}
}
