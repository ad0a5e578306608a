package snapshot

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/probabilistic"
)

// makeStreams creates a stream in database 4 and an empty stream in database 5.
func makeStreams(space *keyspace.Space, w *keyspace.Worker) {
	db, k := space.DB(4), space.Key([]byte("stream"))
	s := types.StreamOf(db.Arena(k), db.Add(w, k, entry.Stream, entry.Native, types.NewStream(db.Arena(k))))
	for i, text := range []string{"a 1", "x x", "b text"} {
		name, value, _ := strings.Cut(text, " ")
		s.Append(types.StreamID{Ms: uint64(i + 1)}, [][]byte{[]byte(name), []byte(value)}, types.StreamLimits{})
	}
	s.Delete(types.StreamID{Ms: 2})
	s.SetLast(types.StreamID{Ms: 5}, types.StreamID{Ms: 2}, 3)
	s.SetIdempotency(types.IdempotencySettings{Seconds: 100, Entries: 10})
	s.RecordIID([]byte("producer"), []byte("lost"), types.StreamID{Ms: 2})
	s.RecordIID([]byte("producer"), []byte("first"), types.StreamID{Ms: 3})
	g := s.NewGroup([]byte("group"), types.StreamID{Ms: 3}, -1)
	g.NewConsumer([]byte("idle"), 1)
	g.Deliver(types.StreamID{Ms: 1}, g.NewConsumer([]byte("some"), 1), 1_600_000_000_000, 2)
	g.AddReleased(types.StreamID{Ms: 3}, 7)
	g.AddReleased(types.StreamID{Ms: 4}, 7)
	db, k = space.DB(5), space.Key([]byte("empty"))
	e := db.Add(w, k, entry.Stream, entry.Native, types.NewStream(db.Arena(k)))
	types.StreamOf(db.Arena(k), e).SetIdempotency(types.IdempotencySettings{Seconds: 100, Entries: 100})
}

// makeArray creates an array in database 6, with one more element than fits in a command.
func makeArray(space *keyspace.Space, w *keyspace.Worker) {
	db, k, l := space.DB(6), space.Key([]byte("array")), types.ArrayLimits{Slice: 4096, Sparse: 10, Dense: 5}
	e := db.Add(w, k, entry.Array, entry.Native, types.NewArray(db.Arena(k), l))
	x := types.ArrayOf(db.Arena(k), e)
	for i := range uint64(65) {
		x.Set(i*i, []byte("x"), l)
	}
	x.SetLast(9)
}

// TestCommandSaver saves the keys of several databases as commands.
func TestCommandSaver(t *testing.T) {
	cfg := config.Defaults()
	cfg.AofTimestampEnabled = true
	space, workers := newSpace(t, cfg, 1, 1) // a single stripe makes the key order deterministic
	w := workers[0]
	w.CloseGate()
	defer w.OpenAndLeave()
	w.Now = 1_700_000_000_000
	space.DB(0).SetString(w, space.Key([]byte("text")), []byte("some text"), keyspace.NoExpiry)
	space.DB(3).SetInteger(w, space.Key([]byte("number")), -7, 1_800_000_000_000)
	makeStreams(space, w)
	makeArray(space, w)
	sketch := space.Key([]byte("sketch"))
	a := space.DB(7).Arena(sketch)
	e := space.DB(7).Add(w, sketch, entry.CountMin, entry.Native, types.NewObject(a, 28))
	probabilistic.MakeCountMin(types.Object(a, e), 1, 1, probabilistic.DefaultCounterSize)
	s := NewCommandSaver(space, w, cfg, nil)
	if s.Total() != 6 {
		t.Errorf("Total = %d, want 6", s.Total())
	}
	var got strings.Builder
	if err := s.All(w, func(b []byte) error { got.Write(b); return nil }, func() {}); err != nil {
		t.Fatal(err)
	}
	values := strings.Builder{}
	for i := range 64 {
		fmt.Fprint(&values, " ", i*i, " x")
	}
	want := []byte("#TS:1700000000\r\n")
	for _, line := range []string{"SELECT 0", "SET text some_text", "SELECT 3", "SET number -7", "PEXPIREAT number 1800000000000",
		"SELECT 4", "XADD stream 1-0 a 1", "XADD stream 3-0 b text", "XSETID stream 5-0 ENTRIESADDED 3 MAXDELETEDID 2-0",
		"XGROUP CREATE stream group 3-0 ENTRIESREAD -1", "XGROUP CREATECONSUMER stream group idle",
		"XCLAIM stream group some 0 1-0 TIME 1600000000000 RETRYCOUNT 2 JUSTID FORCE",
		"XNACK stream group FAIL IDS 2 3-0 4-0 RETRYCOUNT 7 FORCE",
		"XCFGSET stream IDMP-DURATION 100 IDMP-MAXSIZE 10", "XIDMPRECORD stream producer first 3-0",
		"SELECT 5", "XADD empty MAXLEN 0 0-1 x y", "XSETID empty 0-0 ENTRIESADDED 0 MAXDELETEDID 0-0",
		"SELECT 6", "ARMSET array" + values.String(), "ARSEEK array 10", "ARMSET array 4096 x"} {
		var words []string
		for _, word := range strings.Fields(line) {
			words = append(words, strings.ReplaceAll(word, "_", " "))
		}
		want = resp.AppendCommand(want, words...)
	}
	want = resp.AppendCommand(want, "SELECT", "7")
	want = resp.AppendCommand(want, "RESTORE", "sketch", "0", string(Dump(a, e, rdb.WriteOptions{})))
	if got.String() != string(want) {
		t.Errorf("script %q, want %q", got.String(), want)
	}
	if s.Written() != 6 {
		t.Errorf("Written = %d, want 6", s.Written())
	}
}
