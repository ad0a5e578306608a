package cli

import (
	"fmt"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

// hotPool holds the most frequently used keys in ascending order of count. Unused entries have count 0.
type hotPool []struct {
	count int64
	key   string // key name, quoted for display
}

// tryInsert inserts key if its count is high enough, evicting the coldest key if the pool is full. It reports whether
// the key was inserted.
func (p hotPool) tryInsert(key string, count int64) (inserted bool) {
	above := 0
	for above < len(p) && count > p[above].count {
		above++
	}
	if above == 0 {
		return false
	}
	pos := above - 1
	if p[pos].count != 0 {
		copy(p[:pos], p[1:above])
	}
	p[pos].count, p[pos].key = count, key
	return true
}

// hotKeysMode implements --hotkeys, which ranks keys by the server's LFU counters.
func (c *CLI) hotKeysMode() error {
	size, err := c.prepareScan()
	if err != nil {
		return err
	}
	c.printScanHeader("hot", size)
	pool := make(hotPool, max(0, c.opt.HotKeysCount))
	var sampled int64
	percent := 0.0
	for s := c.newScanner(); ; {
		percent = 100 * float64(sampled) / float64(size)
		keys, err := s.next()
		if err != nil {
			return err
		}
		counts, err := c.frequencies(keys)
		if err != nil {
			return err
		}
		for i := range keys {
			sampled++
			if sampled%1_000_000 == 0 {
				fmt.Fprintf(c.out, "[%05.2f%%] Sampled %d keys so far\n", percent, sampled)
			}
			key := string(words.AppendQuoted(nil, keys[i].Str))
			if pool.tryInsert(key, counts[i]) {
				fmt.Fprintf(c.out, "[%05.2f%%] Hot key %s found so far with counter %d\n", percent, key, counts[i])
			}
		}
		if err := c.flush(); err != nil {
			return err
		}
		if !s.more(100) {
			break
		}
	}
	fmt.Fprint(c.out, "\n-------- summary -------\n\n")
	if c.cancelled.Load() {
		fmt.Fprintf(c.out, "[%05.2f%%] ", percent)
	}
	fmt.Fprintf(c.out, "Sampled %d keys in the keyspace!\n", sampled)
	for i := len(pool) - 1; i >= 0; i-- {
		if pool[i].count > 0 {
			fmt.Fprintf(c.out, "hot key found with counter: %d\tkeyname: %s\n", pool[i].count, pool[i].key)
		}
	}
	return nil
}

// frequencies pipelines OBJECT FREQ for each key and returns the counters.
func (c *CLI) frequencies(keys []resp.Value) ([]int64, error) {
	for i := range keys {
		c.conn.Send("OBJECT", "FREQ", keys[i].Str)
	}
	counts := make([]int64, len(keys))
	for i := range keys {
		quoted := words.AppendQuoted(nil, keys[i].Str)
		v, err := c.conn.reply()
		switch {
		case err != nil:
			return nil, fail("Error getting freq for key '%s' (%s)\n", quoted, err)
		case v.IsError():
			return nil, fail("Error: %s\n", v.Str)
		case v.Type == resp.TypeInt:
			counts[i] = v.Int
		default:
			fmt.Fprintf(c.stderr, "Warning: OBJECT freq on '%s' failed (may have been deleted)\n", quoted)
		}
	}
	return counts, nil
}
