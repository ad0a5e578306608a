package migrate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/test/commandgen"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// site is a standalone server, or the masters of a cluster.
type site []*tooltest.Server

// address returns the address to pass to redis-migrate.
func (s site) address() string { return s[0].Addr }

// values returns, for each key in every database, a digest of its value and whether it has a TTL.
func (s site) values(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, server := range s {
		c := server.Client(t)
		for line := range strings.Lines(string(c.Must(t, "INFO", "keyspace").Text)) {
			db, _, found := strings.Cut(strings.TrimPrefix(line, "db"), ":")
			if !found {
				continue
			}
			c.Must(t, "SELECT", db)
			for _, key := range c.Must(t, "KEYS", "*").Elems {
				name := string(key.Text)
				expires, _ := c.Must(t, "PTTL", name).Int()
				digest := c.Must(t, "DEBUG", "DIGEST-VALUE", name).Elems[0].Text
				if expires != -2 {
					all[db+" "+name] = fmt.Sprintf("%s expires %v", digest, expires >= 0)
				}
			}
		}
	}
	return all
}

// same compares two data sets once the short-lived keys have expired.
func same(t *testing.T, source, target site) {
	t.Helper()
	for _, server := range append(slices.Clone(source), target...) {
		c := server.Client(t)
		tooltest.Eventually(t, "the end of short-lived keys", func() bool {
			return len(c.Must(t, "KEYS", "short*").Elems) == 0
		})
	}
	want, got := source.values(t), target.values(t)
	if len(want) < 100 {
		t.Errorf("the source has only %d keys", len(want))
	}
	wrong := 0
	for key := range want {
		if got[key] != want[key] {
			wrong++
			t.Logf("%.100s: %s, in the target %q", key, want[key], got[key])
		}
		delete(got, key)
	}
	for key := range got {
		wrong++
		t.Logf("%.100s: only in the target", key)
	}
	if wrong > 0 {
		t.Fatalf("%d keys differ", wrong)
	}
}

// writer modifies data until it is stopped, mostly with non-idempotent commands. Its keys have a hash tag, so that they
// can share a slot.
type writer struct {
	stop    atomic.Bool
	stopped chan struct{}
	count   atomic.Int64
}

func write(t *testing.T, s *tooltest.Server, tag string) *writer {
	t.Helper()
	w := &writer{stopped: make(chan struct{})}
	c := s.Client(t)
	rng := rand.New(rand.NewPCG(1, 2))
	var pause time.Duration
	if tooltest.IsSimulated(t) {
		pause = 10 * time.Millisecond // otherwise each simulated second would cost tens of thousands of commands
	}
	go func() {
		defer close(w.stopped)
		for ; !w.stop.Load(); time.Sleep(pause) {
			var out []byte
			n := 0
			add := func(words ...string) { out = oracle.AppendCommand(out, words...); n++ }
			inTx := rng.IntN(4) == 0
			if inTx {
				add("MULTI")
			}
			for range 1 + rng.IntN(20) {
				add(commandgen.CoreWrite(rng, tag)...)
			}
			if inTx {
				add("EXEC")
			}
			if err := c.Write(out); err != nil {
				t.Error(err)
				return
			}
			for range n {
				if r, err := c.Read(); err != nil || r.IsError() {
					t.Errorf("%s: %v", r, err)
					return
				}
			}
			w.count.Add(int64(n))
		}
	}()
	t.Cleanup(w.end)
	return w
}

func (w *writer) end() {
	w.stop.Store(true)
	<-w.stopped
}

// more waits until the writer has made n more changes.
func (w *writer) more(t *testing.T, n int64) {
	t.Helper()
	from := w.count.Load()
	tooltest.Eventually(t, "writing", func() bool { return w.count.Load() >= from+n })
}

// fill writes keys of all types and encodings, enough that copying them takes some time.
func fill(t *testing.T, s *tooltest.Server, keys int) {
	t.Helper()
	c := s.Client(t)
	c.Must(t, "DEBUG", "POPULATE", strconv.Itoa(keys), "key", "40")
	const large, batch = 60000, 1000 // enough elements that the value is transferred in chunks
	for first := 0; first < large; first += batch {
		list, hash := []string{"RPUSH", "large:list"}, []string{"HSET", "large:hash"}
		for i := range batch {
			n := strconv.Itoa(first + i)
			list, hash = append(list, "element of the list "+n), append(hash, "f"+n, "value of the hash "+n)
		}
		c.Must(t, list...)
		c.Must(t, hash...)
	}
	c.Must(t, "XADD", "groups", "1-1", "a", "b")
	c.Must(t, "XADD", "groups", "2-1", "a", "b")
	c.Must(t, "XGROUP", "CREATE", "groups", "g", "0")
	c.Must(t, "XREADGROUP", "GROUP", "g", "me", "COUNT", "1", "STREAMS", "groups", ">")
}
