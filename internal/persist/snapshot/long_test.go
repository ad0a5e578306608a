package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"vermilion/internal/base/race"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/commands"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/types"
)

// longText returns size bytes that are valid in a JSON string and compress to about two thirds.
func longText(size int) []byte {
	rng := rand.New(rand.NewPCG(1, 2))
	text := make([]byte, 0, size+100)
	for len(text) < size {
		text = fmt.Appendf(text, "%x%x and text", rng.Uint64(), rng.Uint64())
	}
	return text[:size]
}

// longValues has a function for each kind of value with a long string. It writes the value's RDB type, key and content.
var longValues = map[string]func(w *rdb.Writer, key func(rdb.Type), long []byte){
	"string": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeString)
		w.String(long)
	},
	"list of one": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeList)
		writeStrings(w, 1, long)
	},
	"list": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeList)
		writeStrings(w, 4, []byte("a"), long, []byte("b"), long[1:])
	},
	"set": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeSet)
		writeStrings(w, 1, long)
	},
	"hash": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeHash)
		writeStrings(w, 1, []byte("field"), long)
	},
	"sorted set": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeZSet2)
		writeStrings(w, 1, long)
		w.Score(1.5)
	},
	"array": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeArray)
		w.Len(1)
		w.ArrayLast(7)
		w.ArrayText(7, long)
	},
	"stream": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeStream)
		short, pairs := [][]byte{[]byte("f"), []byte("v")}, [][]byte{[]byte("f"), long}
		first, last := streampack.ID{Ms: 1}, streampack.ID{Ms: 2}
		pack := streampack.New(make([]byte, 0, len(long)+1000), short)
		w.Len(1)
		w.PackedEntries(first, streampack.Append(pack, first, last, pairs))
		for _, n := range []uint64{2, last.Ms, last.Seq, 0} { // length, last ID, number of groups
			w.Len(n)
		}
	},
	"sketch": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeModule2)
		w.Module(entry.CountMin.String(), 0, func(to object.Writer) {
			to.Uint(uint64(len(long) / 4))
			to.Uint(1)
			to.Uint(7)
			to.Text(long)
		})
	},
	"sketch with small counters": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeModule2)
		w.Module(entry.CountMin.String(), 1, func(to object.Writer) {
			for _, n := range []uint64{uint64(len(long)), 1, 7, 1} { // width, depth, total count, counter size
				to.Uint(n)
			}
			to.Text(long)
		})
	},
	"JSON": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeModule2)
		var members []string
		for i := range 5000 {
			members = append(members, fmt.Sprintf(`"key %d":[%d,1.5,null,{}]`, i, i))
		}
		escapes := strings.Repeat(`\n\"`, 20_000)
		document := fmt.Appendf(nil, `[{%s},{"%s":["%s"]},true]`, strings.Join(members, ","), escapes, long)
		w.Module(entry.JSON.String(), 3, func(to object.Writer) { to.Text(document) })
	},
}

func writeStrings(w *rdb.Writer, length uint64, all ...[]byte) {
	w.Len(length)
	for _, s := range all {
		w.String(s)
	}
}

// longFixture is a keyspace with one key, which has one of the longValues.
type longFixture struct {
	t             *testing.T
	cfg           *config.Config
	space         *keyspace.Space
	walker, other *keyspace.Worker
	key           keyspace.Key
}

func newLongFixture(t *testing.T, kind string, long []byte) *longFixture {
	w := rdb.NewWriter(nil, rdb.WriteOptions{})
	w.Header(rdb.Info{})
	longValues[kind](w, func(typ rdb.Type) { w.Key(rdb.NewKey([]byte("k"), typ)) }, long)
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	return loadLongFixture(t, w.Take())
}

func loadLongFixture(t *testing.T, file []byte) *longFixture {
	cfg := config.Defaults()
	space, workers := newSpace(t, cfg, 1, 2)
	if _, err := load(space, file, LoadOptions{Cfg: cfg, Workers: workers}); err != nil {
		t.Fatal(err)
	}
	return &longFixture{t, cfg, space, workers[0], workers[1], space.Key([]byte("k"))}
}

// locked calls do with the key locked.
func (f *longFixture) locked(do func(db *keyspace.DB, a *arena.Arena, e entry.Entry)) {
	db := f.space.DB(0)
	f.other.Enter()
	defer f.other.Leave()
	f.other.Lock(db, []keyspace.Key{f.key})
	defer f.other.Unlock()
	do(db, db.Arena(f.key), db.Peek(f.key))
}

func (f *longFixture) dump() (payload []byte) {
	f.locked(func(_ *keyspace.DB, a *arena.Arena, e entry.Entry) { payload = Dump(a, e, rdb.WriteOptions{}) })
	return payload
}

// longSink connects an encoder to a snapshot.
type longSink struct {
	longEncoder
	write func([]byte) error
}

type longEncoder interface {
	encoder
	types.LongVisitor
	BeginLarge(db int, f *types.Frozen)
	EndLarge()
}

func (s longSink) QueuedBytes() int         { return 0 }
func (s longSink) BetweenSteps() bool       { return s.Drain(s.write) == nil }
func (s longSink) Direct(visit func()) bool { return s.WriteDirect(s.write, visit) == nil }

// saveMode is one of the ways to save a keyspace.
type saveMode struct{ background, commands, compress bool }

var saveModes = []saveMode{
	{}, {compress: true}, {commands: true},
	{background: true}, {background: true, compress: true}, {background: true, commands: true},
}

// save passes the keyspace to write, and reports whether it was saved completely.
func (f *longFixture) save(mode saveMode, write func([]byte) error) bool {
	f.walker.CloseGate()
	var enc longEncoder = NewSaver(f.space, f.walker, f.cfg, rdb.Info{},
		rdb.WriteOptions{Version: rdb.Version, Compress: mode.compress})
	if mode.commands {
		enc = NewCommandSaver(f.space, f.walker, f.cfg, nil)
	}
	if !mode.background {
		defer f.walker.OpenAndLeave()
		return writeAll(enc, f.space, f.walker, write, func() {}) == nil
	}
	walk := f.space.BeginSnapshot(longSink{enc, write})
	f.walker.OpenAndLeave()
	complete := walk.Walk(f.walker)
	walk.End(f.walker)
	return complete && enc.End(write) == nil
}

func (f *longFixture) expectNoPins() {
	f.locked(func(_ *keyspace.DB, a *arena.Arena, e entry.Entry) {
		if a.PinCount() != 0 {
			f.t.Errorf("%d pins are left", a.PinCount())
		}
		if !e.IsNil() && e.Frozen() && types.TransferToSnapshot(a, e) {
			f.t.Error("the value is still frozen")
		}
	})
}

// TestLongValuesAreStreamed checks that saving allocates much less than the size of a long string.
func TestLongValuesAreStreamed(t *testing.T) {
	long := longText(4 << 20)
	for kind := range longValues {
		f := newLongFixture(t, kind, long)
		for _, mode := range saveModes {
			limit := uint64(len(long) / 2)
			if mode.compress {
				if race.Enabled { // sync.Pool then drops the compressor's tables at random
					continue
				}
				limit += 5 << 20 // the fixed buffers of the compressor
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			f.save(mode, func([]byte) error { return nil })
			runtime.ReadMemStats(&after)
			if allocated := after.TotalAlloc - before.TotalAlloc; allocated > limit {
				t.Errorf("%s, %+v: allocated %d bytes, want at most %d", kind, mode, allocated, limit)
			}
		}
	}
}

// TestLongValuesSurviveWrites overwrites a key while its long string is being written. The output must have the old
// value.
func TestLongValuesSurviveWrites(t *testing.T) {
	long := longText(1200 << 10)
	for kind := range longValues {
		for _, mode := range saveModes {
			f := newLongFixture(t, kind, long)
			want := f.dump()
			var commands, file []byte
			f.locked(func(_ *keyspace.DB, a *arena.Arena, e entry.Entry) { commands = appendCommands(nil, f.cfg, a, e) })
			complete := f.save(mode, func(b []byte) error {
				file = append(file, b...)
				if mode.background && len(file) > 1000 {
					f.locked(func(db *keyspace.DB, _ *arena.Arena, _ entry.Entry) {
						db.SetString(f.other, f.key, long[len(file)%100:], keyspace.NoExpiry)
					})
				}
				return nil
			})
			f.expectNoPins()
			switch {
			case !complete:
				t.Errorf("%s, %+v: the save failed", kind, mode)
			case !mode.commands && !bytes.Equal(loadLongFixture(t, file).dump(), want):
				t.Errorf("%s, %+v: the loaded value differs", kind, mode)
			case mode.commands && kind != "list" && !bytes.HasSuffix(file, commands): // a list is split differently
				t.Errorf("%s, %+v: the commands differ", kind, mode)
			}
		}
	}
}

// TestLongStreamPackSurvivesDelete deletes an entry from a listpack while that listpack is being written.
func TestLongStreamPackSurvivesDelete(t *testing.T) {
	f := newLongFixture(t, "stream", longText(1200<<10))
	want := f.dump()
	var file []byte
	f.save(saveMode{background: true}, func(b []byte) error {
		file = append(file, b...)
		if len(file) > 1000 {
			f.locked(func(db *keyspace.DB, a *arena.Arena, _ entry.Entry) {
				types.StreamOf(a, db.Write(f.other, f.key)).Delete(streampack.ID{Ms: 2})
			})
		}
		return nil
	})
	f.expectNoPins()
	if bytes.Equal(f.dump(), want) || !bytes.Equal(loadLongFixture(t, file).dump(), want) {
		t.Error("the deletion must change the stream, but not the file")
	}
}

// TestLongValuesAfterWriteError checks that a failed save stops writing and releases the value.
func TestLongValuesAfterWriteError(t *testing.T) {
	long := longText(1200 << 10)
	for kind := range longValues {
		f := newLongFixture(t, kind, long)
		for _, mode := range saveModes {
			written, failures := 0, 0
			complete := f.save(mode, func(b []byte) error {
				written += len(b)
				if written < 100_000 {
					return nil
				}
				failures++
				return errors.New("disk full")
			})
			if complete || failures != 1 {
				t.Errorf("%s, %+v: complete = %v after %d failed writes", kind, mode, complete, failures)
			}
			f.expectNoPins()
		}
	}
}

// TestLongStringCompression covers the strings that are compressed twice, and those that do not compress.
func TestLongStringCompression(t *testing.T) {
	random := make([]byte, 5<<20)
	rand.NewChaCha8([32]byte{}).Read(random)
	for _, c := range []struct {
		text    []byte
		shrinks bool
	}{{longText(8 << 20), true}, {random, false}} {
		f := newLongFixture(t, "string", c.text)
		var file []byte
		f.save(saveMode{background: true, compress: true}, func(b []byte) error {
			file = append(file, b...)
			return nil
		})
		if len(file) < 4<<20 || len(file) > len(c.text)+1000 || len(file) < len(c.text) != c.shrinks {
			t.Errorf("the file has %d bytes for a string of %d", len(file), len(c.text))
		}
		if !bytes.Equal(loadLongFixture(t, file).dump(), f.dump()) {
			t.Error("the loaded string differs")
		}
	}
}

// appendCommands appends to dst the commands that recreate the value of e. The commands assume that the key does not
// exist, and do not set its expiry.
func appendCommands(dst []byte, cfg *config.Config, a *arena.Arena, e entry.Entry) []byte {
	script := commands.Buffer{Buf: dst}
	value := valueCommands{&commands.Value{}, defaultIdempotency(cfg)}
	value.Begin(&script, e.Key(), formatOf(e.Type()).kind)
	types.Visit(a, e, value)
	value.End()
	return script.Buf
}
