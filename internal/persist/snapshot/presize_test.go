package snapshot

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"testing"
	"testing/iotest"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/table"
)

// fileWithHint returns a file that has the given number of keys, all with an expiry, but announces hint.
func fileWithHint(t *testing.T, keys int, hint uint64) []byte {
	w := newWriter()
	w.db = 0
	w.SelectDB(0, hint, hint)
	for i := range keys {
		text(w, 0, fmt.Sprint(i), "v", 1<<50)
	}
	return w.file(t)
}

// tableBytes returns the size of the tables of database 0.
func tableBytes(space *keyspace.Space) (n int) {
	space.DB(0).Tables(func(keys, expires *table.Table, _ *arena.Arena) {
		n += keys.BucketBytes() + expires.BucketBytes()
	})
	return n
}

// TestSizeHints checks that tables are sized in advance, that a wrong hint allocates only in proportion to the keys
// that follow it, and that the excess is freed after the load, even a failed one.
func TestSizeHints(t *testing.T) {
	const keys = 20_000
	for _, hint := range []uint64{0, keys, 10 * keys, 1 << 40, math.MaxInt64} {
		for _, fails := range []bool{false, true} {
			cfg := config.Defaults()
			space, workers := newSpace(t, cfg, 4, 1)
			file := fileWithHint(t, keys, hint)
			var in io.Reader = bytes.NewReader(file)
			if fails {
				in = io.MultiReader(bytes.NewReader(file[:len(file)-9]), iotest.ErrReader(io.ErrClosedPipe))
			}
			peak, atHalf := 0, 0
			cfg.LoadingProcessEventsIntervalBytes = 1024
			progress := func(int64) {
				peak = max(peak, tableBytes(space))
				if space.DB(0).Len() < keys/2 {
					atHalf = peak
				}
			}
			_, err := Load(space, in, LoadOptions{Cfg: cfg, Workers: workers, Progress: progress})
			if (err != nil) != fails || space.DB(0).Len() != keys {
				t.Fatalf("hint %d: loaded %d keys: %v", hint, space.DB(0).Len(), err)
			}
			if presized := atHalf > 12*keys; presized != (hint != 0) {
				t.Errorf("hint %d: the tables had %d bytes after half of the keys", hint, atHalf)
			}
			if final := tableBytes(space); peak > 260*keys || final > 36*keys {
				t.Errorf("hint %d: the tables had up to %d bytes, and %d at the end", hint, peak, final)
			}
		}
	}
}
