package command

import (
	"math"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
)

const (
	errPolicyNotLFU = "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that " +
		"when switching between policies at runtime LRU and LFU data will take some time to adjust."
	errPolicyLFU = "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that " +
		"when switching between policies at runtime LRU and LFU data will take some time to adjust."
)

// inspect looks up c.Keys[0] without updating its access time. If the key does not exist, it replies with null and
// returns false. The value may be cold.
func inspect(c *Ctx) (e entry.Entry, ok bool) {
	e = c.DB.Lookup(c.W, c.Keys[0], keyspace.NoTouch|keyspace.NoNotify|keyspace.NoValue)
	if e.IsNil() {
		c.Null()
		return e, false
	}
	return e, true
}

func objectEncoding(c *Ctx) {
	e, ok := inspect(c)
	switch e = c.DB.Value(c.Keys[0], e); {
	case !ok:
	case e.PlainEncoding() == entry.ListpackEx && c.likeValkey():
		// In Valkey compatibility mode, report the encoding that Valkey would use: it converts a hash to a hashtable
		// when a field gets an expiry.
		c.BulkString(entry.HashTable.String())
	default:
		c.BulkString(e.EncodingName())
	}
}

func objectFreq(c *Ctx) {
	e, ok := inspect(c)
	switch {
	case !ok:
	case c.Cfg.EvictionPolicy()&config.EvictLFU == 0:
		c.Error(errPolicyNotLFU)
	default:
		c.Int(int64(c.W.Frequency(e)))
	}
}

func objectIdletime(c *Ctx) {
	e, ok := inspect(c)
	switch {
	case !ok:
	case c.Cfg.EvictionPolicy()&config.EvictLFU != 0:
		c.Error(errPolicyLFU)
	default:
		c.Int(c.W.IdleSeconds(e))
	}
}

// objectRefcount implements OBJECT REFCOUNT key. As in Redis 8.8, values are never shared, so the count is always 1.
func objectRefcount(c *Ctx) {
	if _, ok := inspect(c); ok {
		c.Int(1)
	}
}

func objectHelp(c *Ctx) {
	c.Help(
		"ENCODING <key>",
		"How the value of <key> is represented in memory.",
		"FREQ <key>",
		"How often <key> is used, on a logarithmic scale (LFU policies only).",
		"IDLETIME <key>",
		"Seconds since <key> was last used (all other policies).",
		"REFCOUNT <key>",
		"Number of references to the value of <key>.",
	)
}

// Help replies to the HELP subcommand of a command such as OBJECT. pairs holds two strings for each subcommand: its
// syntax, then its description.
func (c *Ctx) Help(pairs ...string) {
	c.Array(len(pairs) + 3)
	c.Status(c.CalledAs() + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for i := 0; i < len(pairs); i += 2 {
		c.Status(pairs[i])
		c.Status("    " + pairs[i+1])
	}
	c.Status("HELP")
	c.Status("    Show this text.")
}

const defaultSamples = 5

// memoryUsage implements MEMORY USAGE key [SAMPLES count] [WITHCOLD]. It also reports the size of a key that has
// expired but has not been deleted yet.
func memoryUsage(c *Ctx) {
	samples, withCold := int64(defaultSamples), false
	for i := 3; i < len(c.Args); i++ {
		if c.Is(i, "withcold") {
			withCold = true
			continue
		}
		if !c.Is(i, "samples") || i+1 == len(c.Args) {
			c.Error(ErrSyntax)
			return
		}
		i++
		var ok bool
		if samples, ok = c.IntArg(i); !ok {
			return
		}
		if samples < 0 {
			c.Error(ErrSyntax)
			return
		}
		if samples == 0 {
			samples = math.MaxInt64
		}
	}
	n, ok := c.DB.MemoryUsage(c.Keys[0], int(samples))
	switch {
	case !ok:
		c.Null()
	case withCold:
		cold := c.DB.PeekKey(c.Keys[0]).ColdSaving()
		c.Array(2)
		c.Int(int64(n - cold))
		c.Int(int64(cold))
	default:
		c.Int(int64(n))
	}
}
