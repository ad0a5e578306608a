package compression

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"vermilion/internal/tools/remote"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// dataset describes strings of about 800 bytes whose lengths add up to 1.7 times maxmemory.
type dataset struct {
	maxmemory int64
	// oneDB puts all keys into database 0. Otherwise each kind of value has a database, so that the kinds also follow
	// each other in an RDB file.
	oneDB bool
	// inGroup is set if the servers are nodes of a Raft group, which also keep a part of their log in memory.
	inGroup bool
}

// maxResident returns the most resident memory that a server may need for the dataset, in bytes.
func (d dataset) maxResident() int64 {
	const program = 64 << 20 // the code, the buffers of a load, the encoders, and the training of a dictionary
	if d.inGroup {
		return d.maxmemory*14/10 + program
	}
	return d.maxmemory + program
}

// kinds generate values that have nothing in common with those of the other kind. Without a dictionary, they shrink
// too little to fit.
var kinds = []func(*rand.Rand) string{
	records(1, `"%s":"%s",`, "abcdefghijklmnopqrstuvwxyz"),
	records(2, `<%s>%s</>`, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"),
}

// hashTags has a tag for the keys of each kind. Their slots are 3300 and 7365.
var hashTags = []string{"b", "c"}

// records returns a generator of records with fixed field names. Most fields have one of a few values.
func records(seed uint64, fieldFormat, letters string) func(*rand.Rand) string {
	const fields, choices = 32, 4
	vocabulary := rand.New(rand.NewPCG(seed, 0))
	word := func() string {
		text := make([]byte, 6+vocabulary.IntN(8))
		for i := range text {
			text[i] = letters[vocabulary.IntN(len(letters))]
		}
		return string(text)
	}
	var texts [fields][choices]string
	for i := range texts {
		name := word()
		for j := range choices {
			texts[i][j] = fmt.Sprintf(fieldFormat, name, word())
		}
	}
	return func(rng *rand.Rand) string {
		record := fmt.Appendf(nil, "%016x", rng.Uint64())
		for i := range texts {
			record = append(record, texts[i][rng.IntN(choices)]...)
		}
		return string(record)
	}
}

// args returns the options of a server that has room for the dataset only if it is compressed.
func (d dataset) args(more ...string) []string {
	return slices.Concat([]string{
		"--maxmemory", strconv.FormatInt(d.maxmemory, 10), "--maxmemory-policy", "allkeys-lru",
		"--value-compression", "yes", "--value-compression-idle-seconds", "3600",
		"--io-threads", "2", // each thread has its own encoders
	}, more)
}

// write stores the dataset.
func (d dataset) write(c *oracle.Client) error {
	const batchSize = 200
	rng := rand.New(rand.NewPCG(3, 4))
	for db, generate := range kinds {
		if !d.oneDB {
			if _, err := c.Do("SELECT", strconv.Itoa(db)); err != nil {
				return err
			}
		}
		for written, key := int64(0), 0; written < d.maxmemory*17/10/int64(len(kinds)); {
			var request []byte
			for range batchSize {
				value := generate(rng)
				request = oracle.AppendCommand(request, "SET", fmt.Sprintf("{%s}%d", hashTags[db], key), value)
				written += int64(len(value))
				key++
			}
			if err := c.Write(request); err != nil {
				return err
			}
			for range batchSize {
				if reply, err := c.Read(); err != nil || reply.IsError() {
					return fmt.Errorf("SET: %s, %v", reply, err)
				}
			}
		}
	}
	return nil
}

// fill stores the dataset and returns its digest.
func (d dataset) fill(t *testing.T, s *oracle.Server) string {
	t.Helper()
	c := s.Client(t)
	if err := d.write(c); err != nil {
		t.Fatal(err)
	}
	return digestOf(t, c)
}

func digestOf(t *testing.T, c *oracle.Client) string {
	t.Helper()
	return string(c.Must(t, "DEBUG", "DIGEST").Text)
}

// countedMemory returns the bytes that count toward maxmemory. It reads both fields from one reply, because encoders
// and samples can add or release megabytes between two.
func countedMemory(t *testing.T, c *oracle.Client) int64 {
	t.Helper()
	info := remote.ParseInfo(string(c.Must(t, "INFO", "memory").Text))
	return info.Int("used_memory") - info.Int("mem_not_counted_for_evict")
}

// checkFits checks that a server has all data, that it is within maxmemory, and that it has never needed much more.
func (d dataset) checkFits(t *testing.T, s *oracle.Server, digest string) {
	t.Helper()
	c := s.Client(t)
	used := countedMemory(t, c)
	if used > d.maxmemory {
		t.Errorf("%d bytes are used, and maxmemory is %d", used, d.maxmemory)
	}
	const notCounted = 16 << 20 // encoders and samples, which cause no evictions
	if peak := c.InfoInt(t, "used_memory_peak"); peak > d.maxmemory+notCounted {
		t.Errorf("%d bytes were used at the peak, and maxmemory is %d", peak, d.maxmemory)
	}
	if evicted := c.InfoInt(t, "evicted_keys"); evicted != 0 {
		t.Errorf("%d keys were evicted", evicted)
	}
	resident, err := s.PeakRSS()
	if limit := d.maxResident(); err == nil && resident > limit {
		t.Errorf("%d bytes were resident, want at most %d", resident, limit)
	}
	t.Logf("used %.2f, peak resident %.2f of maxmemory",
		float64(used)/float64(d.maxmemory), float64(resident)/float64(d.maxmemory))
	if got := digestOf(t, c); got != digest {
		t.Errorf("the digest is %s, want %s", got, digest)
	}
}
