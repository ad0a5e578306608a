package ft_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft"
	"vermilion/internal/server/servertest"
	"vermilion/internal/vector/hnsw"
)

// cacheKinds lists indexes for a cache, each with a function that generates values for the field f.
var cacheKinds = []struct {
	name, field string
	value       func(r *rand.Rand) string
}{
	{"FLAT", "VECTOR FLAT 6 TYPE FLOAT32 DIM 128 DISTANCE_METRIC L2", cachedVector},
	{"HNSW", "VECTOR HNSW 10 TYPE FLOAT32 DIM 128 DISTANCE_METRIC L2 M 4 EF_CONSTRUCTION 8", cachedVector},
	{"unique terms", "TEXT", func(r *rand.Rand) string {
		var text []byte
		for range 20 {
			text = fmt.Appendf(text, "%x ", r.Uint64()>>16)
		}
		return string(text)
	}},
}

func cachedVector(r *rand.Rand) string {
	v := make([]float32, 128)
	for i := range v {
		v[i] = r.Float32()
	}
	return string(hnsw.Float32Bytes(v))
}

func infoNumber(c *servertest.Client, name string) int64 {
	n, err := strconv.ParseInt(c.InfoField(name), 10, 64)
	if err != nil {
		c.T.Fatal(err)
	}
	return n
}

// TestCacheReachesSteadyState writes five times maxmemory to an indexed cache, and then halves the limit. No write is
// rejected, and eviction removes about as many keys as necessary.
func TestCacheReachesSteadyState(t *testing.T) {
	const capacity, batch = 1 << 20, 50 // bytes in addition to an empty server; writes per batch
	for _, kind := range cacheKinds {
		t.Run(kind.name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				c, r := servertest.Start(t, 1).Dial(), rand.New(rand.NewPCG(1, 1))
				c.Want("FT.CREATE i SCHEMA f "+kind.field, "OK")
				empty := infoNumber(c, "used_memory")
				c.Want(fmt.Sprint("CONFIG SET maxmemory-policy allkeys-lru maxmemory-eviction-tenacity 100 maxmemory ",
					empty+capacity), "OK")
				var sizes []int64 // numbers of keys since the first eviction
				for written, keys := 0, int64(0); written < 5*capacity; {
					var commands []byte
					for range batch {
						value := kind.value(r)
						commands = resp.AppendCommand(commands, "HSET", fmt.Sprint(keys), "f", value)
						written += len(value)
						keys++
					}
					if _, err := c.Conn.Write(commands); err != nil {
						t.Fatal(err)
					}
					for range batch {
						if reply := c.Receive(); reply.Type == resp.TypeError {
							t.Fatalf("after %d bytes: %s", written, reply.Str)
						}
					}
					if size := c.Do("DBSIZE").Int; size < keys {
						sizes = append(sizes, size)
					}
				}
				if len(sizes) == 0 {
					t.Fatal("nothing was evicted")
				}
				slices.Sort(sizes)
				minKeys, steady := sizes[0], sizes[len(sizes)/2]
				t.Logf("keys: min %d, median %d, max %d", minKeys, steady, sizes[len(sizes)-1])
				if minKeys < steady/2 || steady < capacity/3000 {
					t.Errorf("unsteady cache size: median %d keys, minimum %d", steady, minKeys)
				}

				c.Want(fmt.Sprint("CONFIG SET maxmemory ", empty+capacity/2), "OK")
				c.Want("SET x 1", "OK")
				c.Await("the memory is released", func() bool {
					return infoNumber(c, "used_memory") < empty+capacity*6/10
				})
				if size := c.Do("DBSIZE").Int; size < steady/5 {
					t.Errorf("with half of the memory %d of %d keys are left", size, steady)
				}
			})
		})
	}
}

// A backfill at maxmemory evicts keys, even if no command triggers eviction.
func TestBackfillOfFullCache(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const keys = 2500
		ts, r := servertest.Start(t, 1), rand.New(rand.NewPCG(1, 1))
		c := ts.Dial()
		for i := range keys {
			c.Do("HSET", fmt.Sprint(i), "f", cachedVector(r))
		}
		c.Want(fmt.Sprint("CONFIG SET maxmemory-policy allkeys-lru maxmemory ", infoNumber(c, "used_memory")+100_000),
			"OK")
		c.Want("FT.CREATE i SCHEMA f "+cacheKinds[0].field, "OK")
		c.Await("the backfill has ended", func() bool { return ft.MetricsOf(ts.Engine).Progress == 1 })
		c.Want("CONFIG SET maxmemory 0", "OK")
		if got, want := len(strings.Fields(found(c, "i", "*"))), int(c.Do("DBSIZE").Int); got != want || want < keys/5 {
			t.Errorf("%d of %d keys are indexed", got, want)
		}
	})
}

// A replica ignores maxmemory during a backfill too.
func TestBackfillOfReplicaIgnoresLimit(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const keys = 2500
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		wantOK(c, "ft.create other prefix 1 other: schema n numeric")
		c.Do("EVAL", "for i = 1, ARGV[1] do redis.call('HSET', i, 'n', i) end", "0", fmt.Sprint(keys))
		release := ft.HoldBackfills(ts.Engine)
		wantOK(c, "ft.create i schema n numeric|replicaof 127.0.0.1 1|config set maxmemory 1000000")
		ts.Engine.Conditions.Set(engine.AwaitsFirstSync, false) // as if the keys had come from the master
		release()
		if got := len(strings.Fields(found(c, "i", "*"))); got != keys {
			t.Errorf("%d of %d keys are indexed", got, keys)
		}
	})
}
