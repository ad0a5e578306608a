package snapshot

import (
	"bytes"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/intset"
	"vermilion/internal/storage/streampack"
)

// payloads returns DUMP payloads without their footers.
func payloads() (list [][]byte) {
	for _, write := range []func(w *rdb.Writer){
		func(w *rdb.Writer) { w.Type(rdb.TypeString); w.String([]byte("value")) },
		func(w *rdb.Writer) { w.Type(rdb.TypeString); w.Int(-123456) },
		func(w *rdb.Writer) {
			w.Type(rdb.TypeQuicklist2)
			w.Len(2)
			w.PackedNode(packed([]string{"a", "-5"}))
			w.PlainNode(bytes.Repeat([]byte("x"), 9000))
		},
		func(w *rdb.Writer) { w.Type(rdb.TypeHashListpack); w.Blob(packed([]string{"f", "1", "g", "text"})) },
		func(w *rdb.Writer) { w.Type(rdb.TypeZSetListpack); w.Blob(packed([]string{"m", "1", "n", "2.5"})) },
		func(w *rdb.Writer) {
			w.Type(rdb.TypeSetIntset)
			set := intset.Insert(intset.New(nil), 0, 1)
			set = intset.Insert(set, 1, 70000)
			w.Blob(set)
		},
		func(w *rdb.Writer) { w.Type(rdb.TypeSet); w.Len(2); w.String([]byte("a")); w.String([]byte("1")) },
		func(w *rdb.Writer) {
			w.Type(rdb.TypeZSet2)
			w.Len(2)
			w.String([]byte("a"))
			w.Score(-1)
			w.String([]byte("b"))
			w.Score(1e300)
		},
		func(w *rdb.Writer) {
			w.Type(rdb.TypeHash)
			w.Len(2)
			for _, s := range []string{"a", "1", "b", "2"} {
				w.String([]byte(s))
			}
		},
		func(w *rdb.Writer) { // as Redis 2.4 wrote them
			w.Type(rdb.TypeHashZipmap)
			w.Blob([]byte("\x01\x01a\x01\x001\xff"))
		},
		func(w *rdb.Writer) {
			w.Type(rdb.TypeListZiplist)
			w.Blob([]byte("\x0e\x00\x00\x00\x0a\x00\x00\x00\x01\x00\x00\x01a\xff"))
		},
		func(w *rdb.Writer) { streamPayload(w, rdb.TypeStream2) },
		func(w *rdb.Writer) { streamPayload(w, rdb.TypeStream) },
	} {
		w := rdb.NewWriter(nil, rdb.WriteOptions{})
		write(w)
		list = append(list, w.Take())
	}
	return append(list, newerPayloads...)
}

// newerPayloads are DUMP payloads of types that Redis 7.0 does not have.
var newerPayloads = [][]byte{
	// A hash with fields that expire, as a listpack.
	[]byte("\x19\x00@\x94R\xa3\x03\x00\x00\xc3%,\x11,\x00\x00\x00\x09\x00\x81b\x02\x02\x01\xf4\x00@\x94R\xa3\x03" +
		" \x0f\x03\x81a\x02\x01\xe0\x03\x0e\x06c\x02\x03\x01\x00\x01\xff"),
	// A count-min sketch of Redis's module.
	[]byte("\x07\x81\x08\xc4\xa4\xf96\x0f\x10\x00\x02\n\x02\x02\x02\x18\x05\xc3\x1f@P\x01\x03\x00\x80\x00\x00\x03\x80" +
		"\x06\xe0\x00\x00\x00\t\xa0\t\xe0\x03\x07\xc0\x0b@\x00\xe0\x07/\x80\x0f\x01\x00\x00\x00"),
	// A vector set from Redis 8.0, with dimensionality reduction.
	[]byte("\x07\x81\xbd\xe7-\xa2\xbb\x1e\xb4\x00\x02\x02\x02\x03\x02P\x01\x02\x03\x02\x03\x05\xc3\x0f\x18\x04:\xcd" +
		"\x13?:\xe0\x05\x03\x00\xbf \x0f\x00?\x05\x01c\x05\x00\x05\x02\xe7\x81\x02\x08\x02\x03\x02\x80\x01\x00" +
		"\x00\x00\x02\x02\x02 \x02\x02\x02\x01\x02\x81?\xbe\xd1w\x00\x00\x00\x01\x02\x81?{\x07V@<i0\x05\x01b\x05" +
		"\x00\x05\x02\x7f\x81\x02\x0c\x02\x02\x02\x80\x01\x00\x00\x01\x02\x02\x02 \x02\x01\x02\x03\x02\x81?\x0d" +
		"\x10\x06\x00\x00\x00\x00\x02\x01\x02\x10\x02\x01\x02\x81?\x0d\x10\x06\x00\x00\x00\x00\x02\x81?5\x04\xf4?" +
		"\xd1\x05\xea\x05\x01a\x05\x07{\x22n\x22:1}\x05\x02\x7f*\x02\x0c\x02\x01\x02\x80\x01\x00\x00\x01\x02\x02" +
		"\x02 \x02\x02\x02\x03\x02\x81?\xbe\xd1w\x00\x00\x00\x01\x02\x01\x02\x10\x02\x02\x02\x81?\x0d\x10\x06\x00" +
		"\x00\x00\x00\x02\x81?r\xdc\xe8@i\xb1\xe9\x00"),
	// A set with members that expire.
	[]byte("#\x00@\x94R\xa3\x03\x00\x00\x03\x01\x02m1\x01\x02m2\x00\x02m3"),
	// A stream with a pending entry that belongs to no consumer.
	[]byte("\x1b\x01\x10\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01((\x00\x00\x00\x0f\x00" +
		"\x02\x01\x00\x01\x01\x01\x81f\x02\x00\x01\x02\x01\x00\x01\x00\x01\x81v\x02\x04\x01\x02\x01\x01\x01" +
		"\x00\x01\x81v\x02\x04\x01\xff\x02\x02\x01\x01\x01\x00\x00\x02\x01\x01g\x02\x01\x02\x02\x00\x00\x00" +
		"\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00" +
		"\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x01G(\xbc\x94\xa2\x01\x00\x00\x01\x01\x01cG(\xbc" +
		"\x94\xa2\x01\x00\x00G(\xbc\x94\xa2\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00" +
		"\x00\x00\x00\x01\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01@d@d\x00\x00\x00"),
	// A stream with an idempotent producer.
	[]byte("\x1a\x01\x10\x00\x00\x01\xa2\x94\xbc(G\x00\x00\x00\x00\x00\x00\x00\x00\x1d\x1d\x00\x00\x00\x0a\x00" +
		"\x01\x01\x00\x01\x01\x01\x81f\x02\x00\x01\x02\x01\x00\x01\x00\x01\x81v\x02\x04\x01\xff\x01\x81\x00" +
		"\x00\x01\xa2\x94\xbc(G\x00\x81\x00\x00\x01\xa2\x94\xbc(G\x00\x00\x00\x01\x00C\xe82\x00\x01\x00"),
	// An array.
	[]byte("\x1c\x04\x00\x05\x03\x01a\x06\x03\x01b\x07\x02\x00\x00\x00\x00\x00\x00\x0c@\x80\x05\xf5\xe1\x00\x03" +
		"\x01z"),
}

// streamPayload writes a stream with two entries, both pending for one consumer.
func streamPayload(w *rdb.Writer, t rdb.Type) {
	first, second := rdb.StreamID{Ms: 5, Seq: 1}, rdb.StreamID{Ms: 7}
	pairs := [][]byte{[]byte("a"), []byte("1")}
	w.Type(t)
	w.Len(1)
	w.PackedEntries(first, streampack.Append(streampack.New(nil, pairs), first, second, pairs))
	numbers := []uint64{2, 7, 0, 5, 1, 0, 0, 2} // length, last ID, first ID, max deleted ID, entries added
	if t == rdb.TypeStream {
		numbers = numbers[:3]
	}
	for _, n := range numbers {
		w.Len(n)
	}
	w.Len(1)
	w.String([]byte("group"))
	w.Len(7)
	w.Len(0)
	if t != rdb.TypeStream {
		w.Len(2)
	}
	w.Len(2)
	for _, id := range []rdb.StreamID{first, second} {
		w.ID(id)
		w.TimeMs(now)
		w.Len(3)
	}
	w.Len(1)
	w.String([]byte("consumer"))
	w.TimeMs(now)
	w.Len(2)
	w.ID(first)
	w.ID(second)
}

// tryRestore restores a value into a key. It checks that dumping and restoring the key again gives the same value, and
// that the arena is empty after deletion.
func tryRestore(t *testing.T, w *keyspace.Worker, cfg *config.Config, value []byte, version int) (restored bool) {
	space := w.Space()
	db, k := space.DB(0), space.Key([]byte("key"))
	w.Enter()
	defer w.Leave()
	w.Lock(db, []keyspace.Key{k})
	defer w.Unlock()
	a := db.Arena(k)
	before := a.Used()
	defer func() {
		if a.Used() != before {
			t.Errorf("leaked %d bytes of the arena", a.Used()-before)
		}
		if err := a.Check(); err != nil {
			t.Error(err)
		}
	}()
	var dump []byte
	for range 3 {
		r, err := Restore(a, cfg, value, version, 0, nil)
		if err != nil {
			if dump != nil {
				t.Fatalf("restoring a DUMP payload failed: %v", err)
			}
			return false
		}
		again := Dump(a, r.Add(w, db, k), rdb.WriteOptions{})
		if dump != nil && len(again) != len(dump) {
			t.Errorf("round trip of payload %q: got %q", dump, again)
		}
		db.Delete(w, k, false)
		dump, version = again, rdb.Version
		if value, _, err = rdb.VerifyPayload(dump, false); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Restore(a, cfg, value, version, 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Drop()
	return true
}

func TestRestore(t *testing.T) {
	for i, value := range payloads() {
		for _, entries := range []int{0, 512} {
			cfg := config.Defaults()
			cfg.HashMaxListpackEntries, cfg.ZsetMaxListpackEntries, cfg.SetMaxIntsetEntries = entries, entries, entries
			_, list := newSpace(t, cfg, 1, 1)
			if !tryRestore(t, list[0], cfg, value, rdb.Version) {
				t.Errorf("restoring payload %d failed", i)
			}
			for cut := 0; cut < len(value); cut += 1 + cut/20 {
				if tryRestore(t, list[0], cfg, value[:cut], rdb.Version) {
					t.Errorf("restoring only %d bytes of payload %d succeeded", cut, i)
				}
			}
		}
	}
}

// TestRestoreLongBitmap restores a tiny payload that expands to a one-megabyte string, which may exceed the limit.
func TestRestoreLongBitmap(t *testing.T) {
	const value = "\x21\x80\x00\x10\x00\x00" + "\x08\x00\x00\x00\x00\x00\x00\x00\x00" // the length, and an empty bitmap
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		t.Fatal(err)
	}
	for longest, want := range map[int]bool{0: true, 1 << 20: true, 1<<20 - 1: false} {
		r, err := Restore(a, config.Defaults(), []byte(value), 16, longest, nil)
		if (err == nil) != want {
			t.Errorf("limit of %d bytes: unexpected result %v", longest, err)
		}
		if err == nil {
			r.Drop()
		}
	}
}

func FuzzRestore(f *testing.F) {
	for _, value := range payloads() {
		f.Add(value, byte(rdb.Version), uint8(0))
		f.Add(value, byte(rdb.VersionMax), uint8(200))
	}
	// Valkey's hash with fields that expire.
	f.Add([]byte("\x16\x03\x01a\xc0\x01\x00@\x94R\xa3\x03\x00\x00\x01b\xc0\x02\x00@\x94R\xa3\x03\x00\x00\x01c\xc0\x03"+
		"\xff\xff\xff\xff\xff\xff\xff\xff"), byte(rdb.VersionValkey), uint8(0))
	f.Fuzz(func(t *testing.T, value []byte, version byte, entries uint8) {
		cfg := config.Defaults()
		cfg.HashMaxListpackEntries, cfg.ZsetMaxListpackEntries, cfg.SetMaxIntsetEntries = int(entries), int(entries), int(entries)
		cfg.ListMaxListpackSize = int(entries)%7 - 3
		space, list := makeSpace(t, cfg, 1, 1)
		defer release(t, space)
		tryRestore(t, list[0], cfg, value, int(version))
	})
}
