package console

import (
	"fmt"
	"strings"
	"testing"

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
	p.click("Sample for")
	p.sees("Sampling key accesses")
	for range 100 {
		c.Must(t, "GET", "report")
	}
	p.sees(" %")
	p.checkViewports("memory")
	p.click("report")
	p.sees("2.0 MB")
}
