package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/pierrec/lz4/v4"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/streampack"
)

// both runs a test with one worker and with several.
func both(t *testing.T, f func(t *testing.T, workers int)) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d workers", n), func(t *testing.T) { f(t, n) })
	}
}

func text(w *writer, db int, name, value string, expire int64) {
	w.key(db, name, rdb.TypeString, expire, value)
	w.String([]byte(value))
}

func TestLoadSkipsExpired(t *testing.T) {
	both(t, func(t *testing.T, workers int) {
		w := newWriter()
		for i := range 1000 {
			text(w, i%3, fmt.Sprint(i), "v", []int64{-1, 1000, 1 << 50}[i%3])
		}
		file := w.file(t)
		for _, drop := range []bool{true, false} {
			cfg := config.Defaults()
			space, list := newSpace(t, cfg, 4, workers)
			done, err := load(space, file, LoadOptions{Cfg: cfg, Workers: list, DropExpired: drop})
			want := Loaded{Keys: 1000, Size: int64(len(file))}
			if drop {
				want.Keys, want.Expired = 667, 333
			}
			if err != nil || done != want {
				t.Errorf("drop %v: %+v, %v; want %+v", drop, done, err, want)
			}
		}
	})
}

func TestLoadSkipsEmpty(t *testing.T) {
	both(t, func(t *testing.T, workers int) {
		w := newWriter()
		for _, typ := range []rdb.Type{rdb.TypeSet, rdb.TypeHash, rdb.TypeZSet2, rdb.TypeQuicklist2, rdb.TypeList} {
			w.key(0, "empty "+typ.String(), typ, -1)
			w.Len(0)
			text(w, 0, "after "+typ.String(), "v", -1)
		}
		var named atomic.Int64
		cfg := config.Defaults()
		space, list := newSpace(t, cfg, 4, workers)
		done, err := load(space, w.file(t), LoadOptions{Cfg: cfg, Workers: list, Empty: func(key string) {
			if strings.HasPrefix(key, "empty ") {
				named.Add(1)
			}
		}})
		if err != nil || done.Keys != 5 || done.Empty != 5 || named.Load() != 5 {
			t.Errorf("Load = %+v, %v with %d empty keys reported; want 5 keys and 5 empty keys", done, err, named.Load())
		}
	})
}

func TestLoadMergesOrRefusesExistingKeys(t *testing.T) {
	both(t, func(t *testing.T, workers int) {
		first, second := newWriter(), newWriter()
		text(first, 0, "mine", "1", -1)
		text(first, 0, "ours", "1", later)
		text(second, 0, "ours", "2", -1)
		text(second, 0, "theirs", "2", -1)
		cfg := config.Defaults()
		space, list := newSpace(t, cfg, 4, workers)
		if _, err := load(space, first.file(t), LoadOptions{Cfg: cfg, Workers: list}); err != nil {
			t.Fatal(err)
		}
		file := second.file(t)
		if _, err := load(space, file, LoadOptions{Cfg: cfg, Workers: list, Merge: true}); err != nil {
			t.Fatal(err)
		}
		want := data{"0/mine": first.data["0/mine"], "0/ours": second.data["0/ours"], "0/theirs": second.data["0/theirs"]}
		if got, _ := contents(t, save(t, space, list[0], cfg)); difference(got, want) != "" {
			t.Error(difference(got, want))
		}
		if _, err := load(space, file, LoadOptions{Cfg: cfg, Workers: list}); err == nil ||
			!strings.HasPrefix(err.Error(), "RDB has duplicated key '") {
			t.Errorf("second Load = %v, want a duplicate key error", err)
		}
	})
}

func TestLoadSkipsDuplicateKey(t *testing.T) {
	both(t, func(t *testing.T, workers int) {
		w := newWriter()
		text(w, 0, "twice", "1", -1)
		first := w.data["0/twice"]
		text(w, 0, "twice", "2", later)
		text(w, 0, "other", "3", -1)
		cfg := config.Defaults()
		space, list := newSpace(t, cfg, 4, workers)
		var skipped []*KeyError
		o := LoadOptions{Cfg: cfg, Workers: list, Invalid: func(e *KeyError) { skipped = append(skipped, e) }}
		if _, err := load(space, w.file(t), o); err != nil {
			t.Fatal(err)
		}
		if len(skipped) != 1 || skipped[0].Key != "twice" || !errors.Is(skipped[0], ErrDuplicateKey) {
			t.Errorf("skipped keys = %v, want only the duplicate", skipped)
		}
		want := data{"0/twice": first, "0/other": w.data["0/other"]}
		if got, _ := contents(t, save(t, space, list[0], cfg)); difference(got, want) != "" {
			t.Error(difference(got, want))
		}
	})
}

// The size of a compressed file is its compressed size, because the commands of an AOF would start at that offset.
func TestLoadCompressed(t *testing.T) {
	w := newWriter()
	for i := range 1000 {
		text(w, 0, fmt.Sprint(i), strings.Repeat("v", 5000), -1)
	}
	plain := w.file(t)
	file := bytes.NewBufferString("VCS\x01\x01\x00\x01")
	packed := lz4.NewWriter(file)
	if _, err := packed.Write(plain); err != nil {
		t.Fatal(err)
	}
	if err := packed.Close(); err != nil {
		t.Fatal(err)
	}
	size := int64(file.Len())
	cfg := config.Defaults()
	space, list := newSpace(t, cfg, 4, 3)
	last := int64(0)
	done, err := load(space, file.Bytes(), LoadOptions{Cfg: cfg, Workers: list, Progress: func(at int64) { last = at }})
	if err != nil || done.Keys != 1000 || last != size {
		t.Errorf("%+v, %v, %d of %d bytes read", done, err, last, size)
	}
}

// An embedded command runs after all preceding keys have been loaded, and before any following key.
func TestLoadRunsCommands(t *testing.T) {
	var file strings.Builder
	file.WriteString("VALKEY081")
	for i := range 1000 {
		fmt.Fprintf(&file, "\x00\x04k%03d\x01x", i)
		if i%300 == 299 {
			file.WriteString("\xf2*1\r\n$4\r\nPING\r\n")
		}
	}
	file.WriteString("\xff" + strings.Repeat("\x00", 8))
	both(t, func(t *testing.T, workers int) {
		cfg := config.Defaults()
		space, list := newSpace(t, cfg, 4, workers)
		var sizes []int
		run := func(db int, args [][]byte) error {
			w, count := list[0], func() { sizes = append(sizes, space.DB(db).Len()) }
			if w.GateClosed() {
				count()
			} else {
				w.Exclusively(count)
			}
			return nil
		}
		data := []byte(file.String())
		_, err := load(space, data, LoadOptions{Cfg: cfg, Workers: list, Command: run})
		if err != nil || !slices.Equal(sizes, []int{300, 600, 900}) {
			t.Errorf("unexpected result: %v, %v", sizes, err)
		}
		space, list = newSpace(t, cfg, 4, workers)
		if _, err := load(space, data, LoadOptions{Cfg: cfg, Workers: list}); !errors.Is(err, ErrUnsupported) {
			t.Errorf("Load without a Command callback = %v, want ErrUnsupported", err)
		}
	})
}

func TestLoadRefuses(t *testing.T) {
	pairs := [][]byte{[]byte("f"), []byte("v")}
	stream := func(w *writer) {
		w.key(0, "s", rdb.TypeStream2, -1)
		w.Len(1)
		w.PackedEntries(rdb.StreamID{Ms: 1}, streampack.Append(streampack.New(nil, pairs), rdb.StreamID{Ms: 1}, rdb.StreamID{Ms: 1}, pairs))
		for range 9 {
			w.Len(0)
		}
	}
	for name, c := range map[string]struct {
		write func(w *writer)
		want  error
	}{
		"databases": {func(w *writer) { text(w, 16, "a", "v", -1) }, ErrDatabases},
		"twice":     {func(w *writer) { text(w, 0, "a", "v", -1); text(w, 0, "a", "v", -1) }, nil},
		"member twice": {func(w *writer) {
			w.key(0, "a", rdb.TypeSet, -1)
			w.Len(2)
			w.String([]byte("m"))
			w.String([]byte("m"))
		}, rdb.ReasonDuplicateMember},
		"field twice in a listpack": {func(w *writer) {
			w.key(0, "a", rdb.TypeHashListpack, -1)
			w.Blob(packed([]string{"f", "1", "f", "2"}))
		}, rdb.ReasonHashListpack},
		"a filter of valkey-bloom": {func(w *writer) {
			w.key(0, "a", rdb.TypeModule2, -1)
			w.BeginModule("bloomfltr", 1)
			w.EndModule()
		}, ErrValkeyBloom},
		"entry twice": {stream, rdb.ReasonStreamListpack},
		"a library":   {func(w *writer) { w.Function([]byte("#!lua name=x\n")) }, ErrUnsupported},
	} {
		t.Run(name, func(t *testing.T) {
			both(t, func(t *testing.T, workers int) {
				w := newWriter()
				text(w, 0, "before", "v", -1)
				c.write(w)
				cfg := config.Defaults()
				space, list := newSpace(t, cfg, 4, workers)
				_, err := load(space, w.file(t), LoadOptions{Cfg: cfg, Workers: list})
				if err == nil || (c.want != nil && !errors.Is(err, c.want)) {
					t.Errorf("%v, want %v", err, c.want)
				}
			})
		})
	}
}

// Truncation or a corrupt byte at any offset makes loading fail.
func TestLoadDamaged(t *testing.T) {
	w := newWriter()
	for i := range 50 {
		text(w, 0, fmt.Sprint("key ", i), strings.Repeat("value", i), -1)
	}
	w.key(0, "hash", rdb.TypeHashListpack, -1)
	w.Blob(packed([]string{"a", "1", "b", "2"}))
	file := w.file(t)
	both(t, func(t *testing.T, workers int) {
		cfg := config.Defaults()
		space, list := newSpace(t, cfg, 4, workers)
		for cut := 0; cut < len(file); cut += 1 + cut/50 {
			if _, err := load(space, file[:cut], LoadOptions{Cfg: cfg, Workers: list, Merge: true}); err == nil {
				t.Errorf("Load succeeded with only %d of %d bytes", cut, len(file))
			}
			bad := bytes.Clone(file)
			bad[cut] ^= 0x55
			if _, err := load(space, bad, LoadOptions{Cfg: cfg, Workers: list, Merge: true}); err == nil {
				t.Errorf("corruption of byte %d was not detected", cut)
			}
		}
	})
}

func TestLoadReportsProgressAndAux(t *testing.T) {
	w := newWriter()
	for i := range 2000 {
		text(w, 0, fmt.Sprint(i), strings.Repeat("v", 100), -1)
	}
	file := w.file(t)
	both(t, func(t *testing.T, workers int) {
		cfg := config.Defaults()
		cfg.LoadingProcessEventsIntervalBytes = 10000
		space, list := newSpace(t, cfg, 4, workers)
		var seen []int64
		aux := map[string]string{}
		_, err := load(space, file, LoadOptions{Cfg: cfg, Workers: list,
			Progress: func(at int64) { seen = append(seen, at) },
			Aux: func(name, value string) error {
				aux[name] = value
				return nil
			}})
		if err != nil || !slices.IsSorted(seen) || len(seen) < 10 || seen[len(seen)-1] != int64(len(file)) {
			t.Errorf("Load = %v with unexpected progress reports %v for %d bytes", err, seen, len(file))
		}
		if aux["redis-ver"] != "7.0.15" || aux["redis-bits"] != "64" {
			t.Errorf("%v", aux)
		}
	})
}

// gateCloser is a reader that acquires the gate exclusively on each call. A worker that reads from it inside the gate
// deadlocks.
type gateCloser struct {
	in io.Reader
	w  *keyspace.Worker
}

func (g *gateCloser) Read(p []byte) (int, error) {
	g.w.Exclusively(func() {})
	return g.in.Read(p)
}

// Slow input in the middle of a large value does not block other workers.
func TestReadingLargeValuesDoesNotBlockWorkers(t *testing.T) {
	both(t, func(t *testing.T, workers int) {
		w := newWriter()
		text(w, 0, "before", "v", -1)
		text(w, 0, "large", strings.Repeat("x", 3<<20), -1)
		text(w, 0, "after", "v", -1)
		cfg := config.Defaults()
		space, list := newSpace(t, cfg, 4, workers)
		done, err := Load(space, &gateCloser{bytes.NewReader(w.file(t)), space.NewWorker()}, LoadOptions{Cfg: cfg, Workers: list})
		if err != nil || done.Keys != 3 {
			t.Errorf("Load = %+v, %v; want 3 keys", done, err)
		}
	})
}

// TestAges checks that the LRU or LFU data of keys survives a save and load, depending on the eviction policy.
func TestAges(t *testing.T) {
	for policy, want := range map[config.EvictionPolicy][2]int64{
		config.NoEviction: {-1, -1}, config.AllKeysLRU: {70, -1}, config.AllKeysLFU: {-1, 33},
	} {
		w := newWriter()
		w.SelectDB(0, 1, 0)
		k := rdb.NewKey([]byte("a"), rdb.TypeString)
		k.Idle, k.Freq = 70, -1
		if policy == config.AllKeysLFU {
			k.Idle, k.Freq = -1, 33
		}
		w.Writer.Key(k)
		w.String([]byte("v"))
		cfg := config.Defaults()
		cfg.MaxmemoryPolicy = policy
		space, list := newSpace(t, cfg, 4, 1)
		if _, err := load(space, w.file(t), LoadOptions{Cfg: cfg, Workers: list}); err != nil {
			t.Fatal(err)
		}
		_, ages := contents(t, save(t, space, list[0], cfg))
		if got := ages["0/a"]; got[1] != want[1] || (got[0] != want[0] && got[0] != want[0]+1) {
			t.Errorf("%v: %v, want %v", policy, got, want)
		}
	}
}
