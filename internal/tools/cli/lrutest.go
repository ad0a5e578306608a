package cli

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"vermilion/internal/net/resp"
)

// lruPipeline is the pipeline depth of --lru-test.
const lruPipeline = 250

// lruTestMode implements --lru-test. It simulates a cache workload with equal numbers of writes and reads and an 80-20
// key distribution, and prints the hit rate every second.
func (c *CLI) lruTestMode() error {
	for {
		hits, misses := int64(0), int64(0)
		for start := time.Now(); time.Since(start) < time.Second; {
			for range lruPipeline {
				value := make([]byte, 5)
				for i := range value {
					value[i] = byte('A' + rand.IntN('z'-'A'))
				}
				c.conn.Send("SET", c.lruKey(), string(value))
			}
			for range lruPipeline {
				if _, err := c.conn.reply(); err != nil {
					return fail("I/O error during LRU test\n")
				}
			}
			for range lruPipeline {
				c.conn.Send("GET", c.lruKey())
			}
			for range lruPipeline {
				v, err := c.conn.reply()
				switch {
				case err != nil:
					return fail("I/O error during LRU test\n")
				case v.Type == resp.TypeError:
					fmt.Fprintf(c.stderr, "%s\n", v.Str)
				case v.Null:
					misses++
				default:
					hits++
				}
			}
		}
		gets := hits + misses
		fmt.Fprintf(c.out, "%d Gets/sec | Hits: %d (%.2f%%) | Misses: %d (%.2f%%)\n",
			gets, hits, 100*ratio(hits, gets), misses, 100*ratio(misses, gets))
		if err := c.flush(); err != nil {
			return err
		}
	}
}

func (c *CLI) lruKey() string {
	return fmt.Sprintf("lru:%d", powerLaw(rand.Float64(), 1, c.opt.LRUKeys, 6.2))
}

// powerLaw maps r, which is uniform in [0, 1), to an integer in [lo, hi] with a power-law distribution. With alpha 6.2,
// 20% of the integers account for 80% of the results.
func powerLaw(r float64, lo, hi int64, alpha float64) int64 {
	first, end := math.Pow(float64(lo), alpha+1), math.Pow(float64(hi)+1, alpha+1)
	x := math.Pow((end-first)*r+first, 1/(alpha+1))
	return hi - min(int64(x), hi) + lo
}
