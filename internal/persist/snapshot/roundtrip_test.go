package snapshot

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/config"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/intset"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/types"
)

// writer writes a file and records its expected content.
type writer struct {
	*rdb.Writer
	out  *bytes.Buffer
	db   int
	data data
}

func newWriter() *writer {
	out := &bytes.Buffer{}
	w := &writer{rdb.NewWriter(out, rdb.WriteOptions{}), out, -1, data{}}
	w.Header(rdb.Info{Version: "7.0.15"})
	return w
}

// key starts a key. parts is the content that a collector should find in the value.
func (w *writer) key(db int, name string, t rdb.Type, expire int64, parts ...string) {
	if w.db != db {
		w.db = db
		w.SelectDB(db, 0, 0)
	}
	k := rdb.NewKey([]byte(name), t)
	k.Expire = expire
	w.Key(k)
	if t.Kind() != rdb.KindList {
		parts = slices.Clone(parts)
		slices.Sort(parts)
	}
	w.data[fmt.Sprintf("%d/%s", db, name)] = value{t.Kind(), parts, expire}
}

// file ends the file.
func (w *writer) file(t fataler) []byte {
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	return w.out.Bytes()
}

func packed(elements []string) []byte {
	p := listpack.New(nil)
	for _, e := range elements {
		p = listpack.Append(p, []byte(e))
	}
	return p
}

// drawKey writes a key with a random type and value.
func drawKey(t *rapid.T, w *writer, db int, name string) {
	expire := rapid.SampledFrom([]int64{-1, -1, later, later + 1e9}).Draw(t, "expire")
	element := rapid.OneOf(rapid.StringN(0, 20, 80), rapid.StringMatching(`-?[1-9]\d{0,17}`), rapid.SampledFrom([]string{"", "0", "x", strings.Repeat("long", 40)}))
	elements := rapid.SliceOfNDistinct(element, 1, 30, rapid.ID[string]).Draw(t, "elements")
	switch kind := rapid.IntRange(0, 12).Draw(t, "type"); kind {
	case 0:
		w.key(db, name, rdb.TypeString, expire, elements[0])
		w.String([]byte(elements[0]))
	case 1:
		w.key(db, name, rdb.TypeQuicklist2, expire, append([]string{"plain"}, elements[1:]...)...)
		w.Len(2)
		w.PlainNode([]byte("plain")) // never empty
		w.PackedNode(packed(elements[1:]))
	case 2, 3:
		w.key(db, name, []rdb.Type{rdb.TypeList, rdb.TypeSet}[kind-2], expire, elements...)
		w.Len(uint64(len(elements)))
		for _, e := range elements {
			w.String([]byte(e))
		}
	case 4:
		numbers := rapid.SliceOfNDistinct(rapid.Int64(), 1, 30, rapid.ID[int64]).Draw(t, "numbers")
		set, parts := intset.New(nil), []string{}
		for _, n := range numbers {
			i, _ := intset.Search(set, n)
			set = intset.Insert(set, i, n)
			parts = append(parts, strconv.FormatInt(n, 10))
		}
		w.key(db, name, rdb.TypeSetIntset, expire, parts...)
		w.Blob(set)
	case 5, 6:
		drawHash(t, w, db, name, expire, elements, kind == 5)
	case 10, 11:
		drawTimed(t, w, db, name, expire, elements, []rdb.Type{rdb.TypeHashTTL, rdb.TypeSetTTL}[kind-10])
	case 9:
		drawStream(t, w, db, name, expire, elements)
	case 12:
		drawArray(t, w, db, name, expire, elements)
	default:
		drawZSet(t, w, db, name, expire, elements, kind == 7)
	}
}

func drawHash(t *rapid.T, w *writer, db int, name string, expire int64, elements []string, pack bool) {
	var parts, both []string
	for i, e := range elements {
		both = append(both, e, elements[len(elements)-1-i])
		parts = append(parts, fmt.Sprintf("%s=%s@0", e, elements[len(elements)-1-i]))
	}
	if pack {
		w.key(db, name, rdb.TypeHashListpack, expire, parts...)
		w.Blob(packed(both))
		return
	}
	w.key(db, name, rdb.TypeHash, expire, parts...)
	w.Len(uint64(len(elements)))
	for _, e := range both {
		w.String([]byte(e))
	}
}

func drawArray(t *rapid.T, w *writer, db int, name string, expire int64, elements []string) {
	last := rapid.SampledFrom([]uint64{0, 7, rdb.NoIndex}).Draw(t, "last")
	parts := []string{fmt.Sprintf("last %d", last), "1: -7", "3: 2.5"}
	for i, e := range elements {
		parts = append(parts, fmt.Sprintf("%d: %s", 1000*i+4, e))
	}
	w.key(db, name, rdb.TypeArray, expire, parts...)
	w.Len(uint64(len(elements)) + 2)
	w.ArrayLast(last)
	w.ArrayInteger(1, -7)
	w.ArrayFloat(3, 2.5)
	for i, e := range elements {
		w.ArrayText(uint64(1000*i+4), []byte(e))
	}
}

// drawTimed writes a hash or a set in which some elements have an expiry.
func drawTimed(t *rapid.T, w *writer, db int, name string, expire int64, elements []string, as rdb.Type) {
	times, parts := make([]int64, len(elements)), make([]string, len(elements))
	for i, e := range elements {
		if i == 0 || rapid.Bool().Draw(t, "expires") {
			times[i] = later + int64(i%3)
		}
		value := e
		if as == rdb.TypeSetTTL {
			value = ""
		}
		parts[i] = fmt.Sprintf("%s=%s@%d", e, value, times[i])
	}
	w.key(db, name, as, expire, parts...)
	w.TimeMs(later)
	w.Len(uint64(len(elements)))
	v := valueWriter{w: w.Writer, rdbType: as, minExpiry: later}
	for i, e := range elements {
		if as == rdb.TypeSetTTL {
			v.Element([]byte(e), times[i])
		} else {
			v.Field([]byte(e), []byte(e), times[i])
		}
	}
}

func drawZSet(t *rapid.T, w *writer, db int, name string, expire int64, elements []string, pack bool) {
	var parts, both []string
	for i, e := range elements {
		score := float64(i/3) + 0.5
		both = append(both, e, strconv.FormatFloat(score, 'g', -1, 64))
		parts = append(parts, fmt.Sprintf("%s=%v", e, score))
	}
	if pack {
		w.key(db, name, rdb.TypeZSetListpack, expire, parts...)
		w.Blob(packed(both))
		return
	}
	w.key(db, name, rdb.TypeZSet2, expire, parts...)
	w.Len(uint64(len(elements)))
	for i, e := range elements {
		w.String([]byte(e))
		w.Score(float64(i/3) + 0.5)
	}
}

// drawStream writes a stream with two listpacks and a group that has read their entries.
func drawStream(t *rapid.T, w *writer, db int, name string, expire int64, elements []string) {
	c := &collector{}
	info := types.StreamInfo{Length: uint64(len(elements)) + 1, First: rdb.StreamID{Ms: 1}, Added: 99}
	var packs [2][]byte
	masters := [2]rdb.StreamID{info.First, {Ms: 1000}}
	packs[1] = streampack.New(nil, [][]byte{[]byte("f"), []byte("last")})
	var all []types.Delivery
	for i, e := range elements {
		id, pairs := rdb.StreamID{Ms: uint64(i + 1)}, [][]byte{[]byte("f"), []byte(e)}
		if i == 0 {
			packs[0] = streampack.New(nil, pairs)
		} else {
			packs[0] = streampack.Append(packs[0], masters[0], id, pairs)
		}
		all = append(all, types.Delivery{ID: id, DeliveredMs: now, Count: uint64(i)})
	}
	info.Last = rdb.StreamID{Ms: 1000, Seq: rapid.Uint64().Draw(t, "last")}
	for i, pack := range packs {
		c.StreamPack(masters[i], pack)
	}
	c.StreamInfo(rdb.StreamInfo{Length: info.Length, Last: info.Last, First: info.First, Added: info.Added})
	groups := elements[:rapid.IntRange(0, len(elements)).Draw(t, "groups")]
	for i, g := range groups {
		c.StreamGroup(rdb.StreamGroup{Name: []byte(g), Last: masters[1], Read: uint64(i - 1)})
		c.StreamConsumer(rdb.StreamConsumer{Name: []byte("some"), SeenMs: now})
		for _, d := range all {
			c.StreamPending(d.ID, d.DeliveredMs, d.Count)
			c.StreamOwned(d.ID)
		}
	}
	w.key(db, name, rdb.TypeStream2, expire, c.parts...)
	w.Len(2)
	v := valueWriter{w: w.Writer, rdbType: rdb.TypeStream2}
	for i, pack := range packs {
		v.StreamPack(masters[i], pack)
	}
	v.StreamInfo(info, len(groups))
	for i, g := range groups {
		v.StreamGroup(types.GroupInfo{Name: []byte(g), Last: masters[1], EntriesRead: int64(i - 1), Pending: len(all)})
		for _, d := range all {
			v.StreamPending(d)
		}
		v.StreamConsumers(1)
		v.StreamConsumer(types.ConsumerInfo{Name: []byte("some"), SeenMs: now, Pending: len(all)})
		for _, d := range all {
			v.StreamOwned(d)
		}
	}
}

// TestRoundTrip loads random files under random encoding limits, with one worker and with several. It then saves the
// data and repeats the cycle.
func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := newWriter()
		names := rapid.SliceOfNDistinct(rapid.StringN(0, 10, 40), 1, 30, rapid.ID[string]).Draw(rt, "names")
		for i, name := range names {
			drawKey(rt, w, i*3/len(names), name)
		}
		file := w.file(rt)
		for _, workers := range []int{1, 3} {
			cfg := config.Defaults()
			cfg.HashMaxListpackEntries = rapid.SampledFrom([]int{0, 5, 512}).Draw(rt, "entries")
			cfg.ZsetMaxListpackEntries, cfg.SetMaxIntsetEntries = cfg.HashMaxListpackEntries, cfg.HashMaxListpackEntries
			cfg.HashMaxListpackValue = rapid.SampledFrom([]int{0, 8, 64}).Draw(rt, "value")
			cfg.ZsetMaxListpackValue = cfg.HashMaxListpackValue
			cfg.ListMaxListpackSize = rapid.SampledFrom([]int{-2, 1, 3}).Draw(rt, "node")
			cfg.Rdbcompression = rapid.Bool().Draw(rt, "compression")
			space, list := makeSpace(rt, cfg, rapid.SampledFrom([]int{1, 4}).Draw(rt, "stripes"), workers)
			done, err := load(space, file, LoadOptions{Cfg: cfg, Workers: list, DropExpired: true})
			if err != nil || done.Keys != int64(len(w.data)) || done.Expired != 0 || done.Empty != 0 {
				rt.Fatalf("%d workers: %+v, %v; %d keys", workers, done, err, len(w.data))
			}
			file = save(t, space, list[0], cfg)
			release(rt, space)
			got, _ := contents(t, file)
			if d := difference(got, w.data); d != "" {
				rt.Fatalf("%d workers: %s", workers, d)
			}
		}
	})
}
