package ft_test

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/race"
	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/testclock"
	"vermilion/internal/vector/hnsw"
)

// numVectors is large enough for searches to traverse the HNSW graph.
var numVectors = func() int {
	if race.Enabled {
		return 1000
	}
	return 2000
}()

func vectorText(r *rand.Rand) string {
	v := make([]float32, 8)
	for i := range v {
		v[i] = float32(r.NormFloat64())
	}
	return string(hnsw.Float32Bytes(v))
}

// putVectors writes new vectors to the hashes from d:from up to d:to.
func putVectors(c *servertest.Client, from, to int) {
	c.T.Helper()
	r := rand.New(rand.NewPCG(uint64(from), uint64(to)))
	for i := from; i < to; i++ {
		c.Send("HSET", fmt.Sprint("d:", i), "v", vectorText(r))
	}
	for range to - from {
		c.Receive()
	}
}

// makeVectors fills an HNSW index and waits until all vectors are in the graph. It also creates an index without a
// graph.
func makeVectors(c *servertest.Client) {
	c.T.Helper()
	others := hnsw.TotalPending() // left over from the servers of earlier tests
	const schema = " prefix 1 d: schema v vector "
	c.Want("ft.create i"+schema+"hnsw 6 type float32 dim 8 distance_metric l2", "OK")
	c.Want("ft.create flat"+schema+"flat 6 type float32 dim 8 distance_metric l2", "OK")
	putVectors(c, 0, numVectors)
	c.Await("all vectors are linked", func() bool { return hnsw.TotalPending() <= others })
}

// nearest returns the keys found for several query vectors.
func nearest(c *servertest.Client, index string) (keys []string) {
	c.T.Helper()
	found(c, index, "*")
	r := rand.New(rand.NewPCG(7, 7))
	for range 50 {
		got := c.Do("FT.SEARCH", index, "*=>[KNN 5 @v $q]", "PARAMS", "2", "q", vectorText(r), "NOCONTENT", "DIALECT", "2")
		from := len(keys)
		for _, e := range got.Elems[1:] {
			keys = append(keys, e.Str)
		}
		slices.Sort(keys[from:]) // the order of the reply depends on the indexing order
	}
	return keys
}

// restoredVectors returns the number of vectors whose HNSW links were restored from a file since the server started.
func restoredVectors(c *servertest.Client) int {
	c.T.Helper()
	n, err := strconv.Atoi(c.InfoField("search_vectors_linked_by_file"))
	if err != nil {
		c.T.Fatal(err)
	}
	return n
}

// missed counts the keys of want that are missing from got, query by query.
func missed(want, got []string) (n int) {
	for i, k := range want {
		if !slices.Contains(got[i/5*5:i/5*5+5], k) {
			n++
		}
	}
	return n
}

// After a reload, an index returns the same results without having rebuilt its HNSW graph.
func TestGraphSurvivesReload(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		makeVectors(c)
		before := nearest(c, "i")
		for turn := 1; turn <= 2; turn++ {
			c.Want("debug reload", "OK")
			if after := nearest(c, "i"); !slices.Equal(after, before) {
				t.Errorf("reload %d: %d of %d nearest neighbors differ", turn, missed(before, after), len(before))
			}
			if n := restoredVectors(c); n != turn*numVectors {
				t.Errorf("reload %d: restored the links of %d vectors, want %d", turn, n, turn*numVectors)
			}
		}
	})
}

// Documents are restored from persisted segments, except those that changed later in the file.
func TestSegmentsSurviveRestart(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		c := ts.Dial()
		c.Want("config set search-timeout 0", "OK")
		c.Want("ft.create i schema t text n numeric", "OK")
		c.Want("ft.synupdate i 1 same alike", "OK")
		// Any pause can flush the write buffer, and small segments are not persisted. Each document is therefore large
		// enough to be persisted in a segment of its own.
		const put = `redis.call('hset', i, 't', string.rep('same ', 180000) .. 'w' .. i, 'n', i)`
		c.Want(`eval "for i = 1, 12 do `+put+` end" 0`, "null")
		c.Want("del 12", "1")
		c.Want("_ft.debug gc_forceinvoke i", "DONE") // flushes the write buffer to a segment
		c.Line("bgrewriteaof")
		c.AwaitField("aof_rewrite_in_progress", "0")
		c.Want("hset 1 t other", "0")
		c.Want("del 2", "1")
		ts.StopAfterAOFWrite()
		c = servertest.StartWithAOF(t, disk, func(cfg *config.Config) { cfg.SearchTimeout = 0 }).Dial()
		for query, want := range map[string]int{"alike": 9, "other": 1, "w1": 0, "w2": 0, "w3": 1, "@n:[1,10]": 9} {
			c.Want("ft.search i "+query+" limit 0 0 dialect 2", fmt.Sprintf("*[:%d ]", want))
		}
		if n := c.InfoField("search_documents_indexed_by_file"); n != "9" {
			t.Errorf("got %s documents restored from persisted segments", n)
		}
	})
}

// TestGraphWithChangedVectors restarts a server whose AOF begins with an HNSW graph. Vectors were replaced and deleted
// both while the graph was being written and afterwards.
func TestGraphWithChangedVectors(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	disk := faulty.New(1)
	ts := servertest.StartWithAOF(t, disk)
	c := ts.Dial()
	makeVectors(c)
	c.Line("bgrewriteaof")
	third := numVectors / 3
	putVectors(c, 0, third/2)
	c.AwaitField("aof_rewrite_in_progress", "0")
	putVectors(c, third/2, third)
	const deleted = 100
	for i := third; i < third+deleted; i++ {
		c.Want(fmt.Sprint("del d:", i), "1")
	}
	before := nearest(c, "flat")
	ts.StopAfterAOFWrite()
	c = servertest.StartWithAOF(t, disk).Dial()
	if n := missed(before, nearest(c, "i")); n > len(before)/10 {
		t.Errorf("%d of %d nearest vectors were not found", n, len(before))
	}
	// The rewrite may or may not include the links of vectors that were replaced while it ran. It cannot include those
	// of vectors that were replaced or deleted after it ended.
	changedLater := third - third/2 + deleted
	if n := restoredVectors(c); n < third || n > numVectors-changedLater {
		t.Errorf("restored the links of %d of %d vectors", n, numVectors)
	}
}

// TestCorruptGraph corrupts the HNSW graph in a file without a checksum. The data still loads, and every vector is
// found.
func TestCorruptGraph(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		c := servertest.StartWithAOF(t, disk, func(cfg *config.Config) { cfg.Rdbchecksum, cfg.Rdbcompression = false, false }).Dial()
		makeVectors(c)
		c.Want("save", "OK")
		f, err := disk.OpenFile("/dump.rdb", os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		text, err := io.ReadAll(f)
		if err != nil {
			t.Fatal(err)
		}
		from := bytes.Index(text, []byte("search-links")) + 50
		r := rand.New(rand.NewPCG(1, 2))
		for range 30 {
			text[from+r.IntN(len(text)-from-50)]++
		}
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write(text); err != nil {
			t.Fatal(err)
		}
		before := nearest(c, "flat")
		c.Want("debug reload nosave", "OK")
		if n := missed(before, nearest(c, "i")); n > len(before)/10 {
			t.Errorf("%d of %d nearest vectors were not found", n, len(before))
		}
		if n := restoredVectors(c); n >= numVectors {
			t.Errorf("restored the links of %d vectors from a corrupt file", n)
		}
		if n := len(strings.Fields(found(c, "i", "*"))); n != numVectors {
			t.Errorf("got %d documents, want all", n)
		}
	})
}
