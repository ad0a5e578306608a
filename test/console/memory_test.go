package console

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
)

func TestMemory(t *testing.T) {
	t.Parallel()
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--maxmemory-policy", "allkeys-lfu"}})
	c := s.Client(t)
	for i := range 300 {
		c.Must(t, "SET", fmt.Sprintf("user:%d:name", i), "ada")
		c.Must(t, "SET", fmt.Sprintf("user:%d:cart", i), "")
		c.Must(t, "SET", fmt.Sprintf("session:%d", i), strings.Repeat("x", 1000))
	}
	c.Must(t, "SET", "report", strings.Repeat("x", 2<<20))
	p := open(t, s, "#/memory")
	p.sees("901 keys, all measured.")
	p.sees("Split it, compress it")
	p.press("summary")
	p.sees("user:*:name")
	p.sees("Frequency")
	stop := keepReading(t, c, "report")
	p.click("Sample for")
	p.sees(" %")
	stop()
	p.checkViewports("memory")
	p.click("report")
	p.sees("2.0 MB")
}

// keepReading accesses a key until stop is called, so that a sample includes it whenever it begins.
func keepReading(t *testing.T, c *oracle.Client, key string) (stop func()) {
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		for ctx.Err() == nil {
			if _, err := c.Do("GETRANGE", key, "0", "100000"); err != nil {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	return stop
}
