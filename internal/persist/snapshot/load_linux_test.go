package snapshot

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"runtime"
	"strings"
	"testing"

	"vermilion/internal/base/invariants"
	"vermilion/internal/base/race"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types"
)

type valueFunc = func(w *rdb.Writer, key func(rdb.Type), long []byte)

// objectValue returns a function that writes an object with the given fields.
func objectValue(t entry.Type, fields func(long []byte) []any) valueFunc {
	return func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeModule2)
		w.Module(t.String(), types.ObjectVersion(t), func(to object.Writer) {
			for _, field := range fields(long) {
				switch field := field.(type) {
				case int:
					to.Uint(uint64(field))
				case float64:
					to.Float(field)
				case []byte:
					to.Text(field)
				}
			}
		})
	}
}

// expiringValue returns a function that writes a hash or set of one element, which expires.
func expiringValue(t rdb.Type, texts func(long []byte) [][]byte) valueFunc {
	return func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(t)
		w.TimeMs(1 << 45)
		w.Len(1)
		writeStrings(w, 1, texts(long)...)
	}
}

// moreLongValues complements longValues.
var moreLongValues = map[string]valueFunc{
	"hash with a long field": func(w *rdb.Writer, key func(rdb.Type), long []byte) {
		key(rdb.TypeHash)
		writeStrings(w, 1, long, []byte("value"))
	},
	"expiring field":  expiringValue(rdb.TypeHashTTL, func(long []byte) [][]byte { return [][]byte{{'f'}, long} }),
	"expiring member": expiringValue(rdb.TypeSetTTL, func(long []byte) [][]byte { return [][]byte{long} }),
	"Bloom filter": objectValue(entry.Bloom, func(long []byte) []any {
		return []any{0, 1, 5, 2, 1000, 0.01, 7, 9.6, 8 * len(long), 0, long, 0}
	}),
	"cuckoo filter": objectValue(entry.Cuckoo, func(long []byte) []any {
		return []any{1, len(long) / 2, 0, 0, 2, 20, 1, len(long) / 2, long}
	}),
	"Top-K": objectValue(entry.TopK, func(long []byte) []any {
		return []any{1, len(long) / 8, 1, 0.9, long, make([]byte, 24), []byte("item\x00")}
	}),
	"suggestion": objectValue(entry.Suggestions, func(long []byte) []any {
		return []any{1, []byte("text\x00"), 1.0, append(bytes.Clone(long), 0)}
	}),
	"vector attributes": objectValue(entry.VectorSet, func(long []byte) []any {
		return []any{1, 1, 16 << 8, 2, []byte("name"), long, make([]byte, 4), 6, 1, 1 << 24, 0, 32, 0, 0}
	}),
}

// largeValues holds values that consist of many small elements.
var largeValues = map[string]valueFunc{
	"large sorted set": func(w *rdb.Writer, key func(rdb.Type), _ []byte) {
		const members = 400_000
		key(rdb.TypeZSet2)
		w.Len(members)
		for i := range members {
			w.String(fmt.Appendf(nil, "%032d", i))
			w.Score(float64(i))
		}
	},
	"large JSON object": objectValue(entry.JSON, func([]byte) []any {
		text := []byte("{")
		for i := range 300_000 {
			text = fmt.Appendf(text, `"%064d":[0.12345678901234566,true,false,null,false,false,false],`, i)
		}
		return []any{append(text, `"last":0}`...)}
	}),
}

// Loading needs little more memory than the loaded value, both on the Go heap and in total.
func TestLoadingLargeValuesNeedsLittleMemory(t *testing.T) {
	if race.Enabled || invariants.Enabled {
		t.Skip("this build keeps values or their metadata on the Go heap")
	}
	long := longText(16 << 20)
	values := maps.Clone(longValues)
	maps.Copy(values, moreLongValues)
	maps.Copy(values, largeValues)
	values["compressed string"], values["compressed JSON"] = values["string"], values["JSON"]
	for kind, write := range values {
		t.Run(kind, func(t *testing.T) {
			w := rdb.NewWriter(nil, rdb.WriteOptions{Compress: strings.HasPrefix(kind, "compressed")})
			w.Header(rdb.Info{})
			write(w, func(typ rdb.Type) { w.Key(rdb.NewKey([]byte("k"), typ)) }, long)
			if err := w.End(); err != nil {
				t.Fatal(err)
			}
			file := w.Take()
			copy(file, "REDIS0015") // a version that has all types
			clear(file[len(file)-8:])

			var f *longFixture
			heap, peak := measureMemory(t, func() { f = loadLongFixture(t, file) })
			var size int64
			f.locked(func(_ *keyspace.DB, a *arena.Arena, _ entry.Entry) { size = a.Used() })
			if heap > size/2 || peak > size*7/4 {
				t.Errorf("loading %d bytes allocated %d on the Go heap, and needed %d in total", size, heap, peak)
			}
			if largeValues[kind] == nil && !bytes.Contains(f.dump(), long) {
				t.Error("the loaded value does not contain the long string")
			}
		})
	}
}

// measureMemory returns the bytes that run allocates on the Go heap, and by how much it raises the resident memory at
// its peak.
func measureMemory(t *testing.T, run func()) (heap, peak int64) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	const resetPeak = "5"
	if err := os.WriteFile("/proc/self/clear_refs", []byte(resetPeak), 0); err != nil {
		t.Skip(err)
	}
	start := peakResident(t)
	run()
	peak = peakResident(t) - start
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc), peak
}

func peakResident(t *testing.T) int64 {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	var kilobytes int64
	if _, err := fmt.Sscan(line, &kilobytes); err != nil {
		t.Fatal(err)
	}
	return kilobytes << 10
}
