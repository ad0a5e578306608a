package cli

import (
	"fmt"
	"strconv"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

// keyType holds the statistics that --bigkeys, --memkeys and --keystats collect for one value type.
type keyType struct {
	name    string
	command string // the command that returns a value's length, such as LLEN; "" if there is none
	unit    string

	count, total, biggest int64
	biggestKey            string // key name, quoted for display
}

// bigKeys is the state of a --bigkeys scan. If the memory field is set, the scan implements --memkeys instead.
type bigKeys struct {
	cli     *CLI
	memory  bool
	samples int64 // SAMPLES argument of MEMORY USAGE; -1 for the server's default
	types   []*keyType
	lookups int64 // number of TYPE commands sent
	sampled int64
	keyLen  int64   // total length of the key names, in bytes
	percent float64 // percentage of the keyspace scanned before the current batch
}

func (c *CLI) bigKeysMode() error { return (&bigKeys{cli: c}).run() }

func (c *CLI) memKeysMode() error {
	return (&bigKeys{cli: c, memory: true, samples: c.opt.MemSamples}).run()
}

// knownTypes returns the core value types, in output order.
func knownTypes() []*keyType {
	return []*keyType{
		{name: "list", command: "LLEN", unit: "items"}, {name: "hash", command: "HLEN", unit: "fields"},
		{name: "stream", command: "XLEN", unit: "entries"}, {name: "string", command: "STRLEN", unit: "bytes"},
		{name: "set", command: "SCARD", unit: "members"}, {name: "zset", command: "ZCARD", unit: "members"},
	}
}

// run scans the keyspace and prints the biggest key of each type.
func (b *bigKeys) run() error {
	c := b.cli
	b.types = knownTypes()
	size, err := c.prepareScan()
	if err != nil {
		return err
	}
	c.printScanHeader("biggest", size)
	for s := c.newScanner(); ; {
		b.percent = 100 * float64(b.sampled) / float64(size)
		keys, err := s.next()
		if err != nil {
			return err
		}
		if err := b.addBatch(keys); err != nil {
			return err
		}
		if !s.more(100) {
			break
		}
	}
	b.summary()
	return nil
}

// addBatch measures the keys of one SCAN reply and adds them to the statistics.
func (b *bigKeys) addBatch(keys []resp.Value) error {
	types, sizes, err := b.measure(keys)
	if err != nil {
		return err
	}
	for i, t := range types {
		if t == nil {
			continue // the key was deleted after SCAN returned it
		}
		b.keyLen += int64(len(keys[i].Str))
		b.sampled++
		if t.add(keys[i].Str, sizes[i]) {
			fmt.Fprintf(b.cli.out, "[%05.2f%%] Biggest %-6s found so far %s with %d %s\n",
				b.percent, t.name, t.biggestKey, t.biggest, b.unit(t))
		}
		if b.sampled%1_000_000 == 0 {
			fmt.Fprintf(b.cli.out, "[%05.2f%%] Sampled %d keys so far\n", b.percent, b.sampled)
		}
	}
	return b.cli.flush()
}

// measure returns the types and sizes of keys. The type of a deleted key is nil.
func (b *bigKeys) measure(keys []resp.Value) (types []*keyType, sizes []int64, err error) {
	if types, err = b.typesOf(keys); err == nil {
		sizes, err = b.sizesOf(keys, types)
	}
	return types, sizes, err
}

// add counts a key, and reports whether it is the biggest of its type so far.
func (t *keyType) add(key string, size int64) (biggest bool) {
	t.total += size
	t.count++
	if size <= t.biggest {
		return false
	}
	t.biggest, t.biggestKey = size, string(words.AppendQuoted(nil, key))
	return true
}

func (b *bigKeys) unit(t *keyType) string {
	if b.memory {
		return "bytes"
	}
	return t.unit
}

// typesOf pipelines a TYPE command for each key. The type of a deleted key is nil.
func (b *bigKeys) typesOf(keys []resp.Value) ([]*keyType, error) {
	conn := b.cli.conn
	for i := range keys {
		conn.Send("TYPE", keys[i].Str)
	}
	b.lookups += int64(len(keys))
	types := make([]*keyType, len(keys))
	for i := range keys {
		v, err := conn.reply()
		switch {
		case err != nil:
			return nil, fail("Error getting type for key '%s' (%s)\n", keys[i].Str, err)
		case v.IsError():
			return nil, fail("TYPE returned an error: %s\n", v.Str)
		case v.Type != resp.TypeStatus:
			return nil, fail("Invalid reply type (%q) for TYPE on key '%s'!\n", byte(v.Type), keys[i].Str)
		case v.Str != "none":
			types[i] = b.typeNamed(v.Str)
		}
	}
	return types, nil
}

// typeNamed returns the statistics of the named type. For a type that is not in knownTypes, it creates the statistics
// on first use.
func (b *bigKeys) typeNamed(name string) *keyType {
	for _, t := range b.types {
		if t.name == name {
			return t
		}
	}
	t := &keyType{name: name, unit: "?"}
	if name == "array" {
		t.command, t.unit = "ARCOUNT", "values"
	}
	b.types = append(b.types, t)
	return t
}

// sizesOf pipelines a length command or MEMORY USAGE for each key and returns the results.
func (b *bigKeys) sizesOf(keys []resp.Value, types []*keyType) ([]int64, error) {
	conn := b.cli.conn
	measurable := func(t *keyType) bool { return t != nil && (b.memory || t.command != "") }
	for i, t := range types {
		switch {
		case !measurable(t):
		case !b.memory:
			conn.Send(t.command, keys[i].Str)
		case b.samples < 0:
			conn.Send("MEMORY", "USAGE", keys[i].Str)
		default:
			conn.Send("MEMORY", "USAGE", keys[i].Str, "SAMPLES", strconv.FormatInt(b.samples, 10))
		}
	}
	sizes := make([]int64, len(keys))
	for i, t := range types {
		if !measurable(t) {
			continue
		}
		v, err := conn.reply()
		switch {
		case err != nil:
			return nil, fail("Error getting size for key '%s' (%s)\n", keys[i].Str, err)
		case v.Type == resp.TypeInt:
			sizes[i] = v.Int
		default:
			command := t.command
			if b.memory {
				command = "MEMORY USAGE"
			}
			fmt.Fprintf(b.cli.stderr, "Warning:  %s on '%s' failed (may have changed type)\n", command, keys[i].Str)
		}
	}
	return sizes, nil
}

func (b *bigKeys) summary() {
	out := b.cli.out
	fmt.Fprint(out, "\n-------- summary -------\n\n")
	if b.cli.cancelled.Load() {
		fmt.Fprintf(out, "[%05.2f%%] ", b.percent)
	}
	fmt.Fprintf(out, "Sampled %d keys in the keyspace!\n", b.sampled)
	fmt.Fprintf(out, "Total key length in bytes is %d (avg len %.2f)\n\n", b.keyLen, ratio(b.keyLen, b.sampled))
	for _, t := range b.types {
		if t.biggestKey != "" {
			fmt.Fprintf(out, "Biggest %6s found %s has %d %s\n", t.name, t.biggestKey, t.biggest, b.unit(t))
		}
	}
	fmt.Fprintln(out)
	for _, t := range b.types {
		fmt.Fprintf(out, "%d %ss with %d %s (%05.2f%% of keys, avg size %.2f)\n",
			t.count, t.name, t.total, b.unit(t), 100*ratio(t.count, b.sampled), ratio(t.total, t.count))
	}
}

// ratio returns a/b, or 0 if b is 0.
func ratio(a, b int64) float64 {
	if b == 0 {
		return 0
	}
	return float64(a) / float64(b)
}
