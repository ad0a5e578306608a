package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// TestKeysizes checks the size histograms of each type in INFO.
func TestKeysizes(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, line := range []string{
			"set s abc", "rpush l a b", "sadd t a", "zadd z 1 a", "hset h f v", "json.set j $ [1,2,3]",
			"vadd v values 1 1 a", "vadd v values 1 2 b",
		} {
			c.Do(strings.Fields(line)...)
		}
		text := c.Do("INFO", "keysizes").Str
		for _, row := range []string{
			"strings_sizes:2=1", "lists_items:2=1", "sets_items:1=1", "zsets_items:1=1", "hashes_items:1=1",
			"documents_bytes:", "vectorsets_items:2=1",
		} {
			if !strings.Contains(text, "db0_distrib_"+row) {
				t.Errorf("no %s in\n%s", row, text)
			}
		}
	})
}
