package cli

import (
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/HdrHistogram/hdrhistogram-go"

	"vermilion/internal/base/num"
	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

// nameLengths holds the upper bounds, in bytes, of the buckets of the key name length histogram.
var nameLengths = [...]int64{32, 256, 64 << 10, 1 << 20, 16 << 20, 128 << 20, 512 << 20}

// keyStats is the state of --keystats.
type keyStats struct {
	memory, length bigKeys // two sets of statistics for the same keys: one by memory usage and one by element count
	size           int64   // total memory usage, in bytes
	top            []sizedKey
	sizes          *hdrhistogram.Histogram
	names          [len(nameLengths) + 1]int64 // key counts per nameLengths bucket, plus an overflow bucket
	nameLen        int64                       // total length of the key names, in bytes
	longest        int64                       // length of the longest key name, in bytes
}

// sizedKey is an entry in the list of biggest keys.
type sizedKey struct {
	size     int64
	typ, key string // the key name is quoted for display
}

// keyStatsMode implements --keystats, which reports the memory usage and element counts of keys.
func (c *CLI) keyStatsMode() error {
	total, err := c.prepareScan()
	if err != nil {
		return err
	}
	c.showProgress(total)
	io.WriteString(c.out, "\n# Scanning the entire keyspace to find the biggest keys and distribution information.\n"+
		"# Use -i 0.1 to sleep 0.1 sec per 100 SCAN commands (not usually needed).\n"+
		"# Use --cursor <n> to start the scan at the cursor <n> (usually after a Ctrl-C).\n"+
		"# Use --top <n> to display <n> top key sizes (default is 10).\n"+
		"# Ctrl-C to stop the scan.\n\n")
	const terabyte = 1 << 40
	k := &keyStats{
		memory: bigKeys{cli: c, memory: true, samples: c.opt.MemSamples, types: knownTypes()},
		length: bigKeys{cli: c, types: knownTypes()},
		sizes:  hdrhistogram.New(1, terabyte, 4),
	}
	s := c.newScanner()
	for more := true; more; more = s.more(100) {
		keys, err := s.next()
		if err != nil {
			return err
		}
		if err := k.addBatch(keys, c.opt.Top); err != nil {
			return err
		}
	}
	k.print(c.out, total, c.opt.Top)
	if s.cursor != "0" {
		fmt.Fprintf(c.out, "\nScan interrupted:\nUse 'redis-cli --keystats --cursor %s' to restart from the last "+
			"cursor.\n", s.cursor)
	}
	return nil
}

// addBatch measures the keys of one SCAN reply. topN is the number of biggest keys to remember; 0 means all.
func (k *keyStats) addBatch(keys []resp.Value, topN uint64) error {
	memoryTypes, sizes, err := k.memory.measure(keys)
	if err != nil {
		return err
	}
	lengthTypes, lengths, err := k.length.measure(keys)
	if err != nil {
		return err
	}
	for i, t := range memoryTypes {
		if t == nil || lengthTypes[i] == nil {
			continue // the key was deleted after SCAN returned it
		}
		name := keys[i].Str
		t.add(name, sizes[i])
		lengthTypes[i].add(name, lengths[i])
		k.memory.sampled++
		k.size += sizes[i]
		if err := k.sizes.RecordValue(sizes[i]); err != nil {
			fmt.Fprintf(k.memory.cli.stderr, "Value %d not added in the hdr histogram.\n", sizes[i])
		}
		k.addName(int64(len(name)))
		k.addTop(sizedKey{size: sizes[i], typ: t.name}, name, topN)
	}
	return nil
}

func (k *keyStats) addName(length int64) {
	k.nameLen += length
	k.longest = max(k.longest, length)
	pos, _ := slices.BinarySearch(nameLengths[:], length)
	k.names[pos]++
}

// addTop inserts a key into the list of biggest keys, after any keys of equal size.
func (k *keyStats) addTop(key sizedKey, name string, limit uint64) {
	pos, _ := slices.BinarySearchFunc(k.top, key.size, func(have sizedKey, size int64) int {
		if have.size >= size {
			return -1
		}
		return 1
	})
	if limit > 0 && uint64(pos) == limit {
		return
	}
	key.key = string(words.AppendQuoted(nil, name))
	k.top = slices.Insert(k.top, pos, key)
	if limit > 0 && uint64(len(k.top)) > limit {
		k.top = k.top[:limit]
	}
}

// print writes the report. total is the number of keys in the database.
func (k *keyStats) print(w io.Writer, total int64, topN uint64) {
	sampled := k.memory.sampled
	fmt.Fprintf(w, "%6.2f%% keys scanned\nKeys sampled: %d\nKeys size:    %s\n",
		100*min(1, ratio(sampled, total)), sampled, formatBytes(k.size))
	fmt.Fprintf(w, "\n--- Top %d key sizes ---\n", topN)
	for i, key := range k.top {
		fmt.Fprintf(w, "%3d %8s %-10s %s\n", i+1, formatBytes(key.size), key.typ, key.key)
	}
	memory, length := k.memory.types, k.length.types
	fmt.Fprint(w, "\n--- Top size per type ---\n")
	for _, t := range memory {
		if t.biggestKey != "" {
			fmt.Fprintf(w, "%-10s %s is %s\n", t.name, t.biggestKey, formatBytes(t.biggest))
		}
	}
	fmt.Fprint(w, "\n--- Top length and cardinality per type ---\n")
	for _, t := range length {
		if t.biggestKey != "" {
			fmt.Fprintf(w, "%-10s %s has %s\n", t.name, t.biggestKey, t.formatLength(t.biggest))
		}
	}
	k.printSizes(w)
	k.printNames(w)
	fmt.Fprint(w, "\nType        Total keys  Keys % Tot size Avg size  Total length/card Avg ln/card\n"+
		"--------- ------------ ------- -------- -------- ------------------ -----------\n")
	for i, t := range memory {
		if t.count == 0 {
			continue
		}
		all, each := " - ", " - "
		if l := length[i]; l.command != "" {
			all, each = l.formatLength(l.total), fmt.Sprintf("%.2f", ratio(l.total, l.count))
			if l.unit == "bytes" {
				each = formatBytes(int64(math.Round(ratio(l.total, l.count))))
			}
		}
		fmt.Fprintf(w, "%-10s %11d %6.2f%% %8s %8s %18s %11s\n", t.name, t.count, 100*ratio(t.count, sampled),
			formatBytes(t.total), formatBytes(t.total/t.count), all, each)
	}
}

// printSizes writes the cumulative distribution of memory usage per key.
func (k *keyStats) printSizes(w io.Writer) {
	if k.sizes.TotalCount() == 0 {
		fmt.Fprint(w, "\nNo key size samples collected\n")
		return
	}
	fmt.Fprint(w, "\nKey size Percentile Total keys\n-------- ---------- -----------\n")
	shown := int64(0)
	for _, step := range k.sizes.CumulativeDistribution() {
		if step.Count != shown {
			shown = step.Count
			fmt.Fprintf(w, "%8s %9.4f%% %11d\n", formatBytes(step.ValueAt), 100*ratio(shown, k.sizes.TotalCount()),
				shown)
		}
	}
	fmt.Fprintf(w, "Note: 0.01%% size precision, Mean: %s, StdDeviation: %s\n", formatBytes(int64(k.sizes.Mean())),
		formatBytes(int64(k.sizes.StdDev())))
}

// printNames writes the cumulative distribution of key name lengths.
func (k *keyStats) printNames(w io.Writer) {
	fmt.Fprint(w, "\nKey name length Percentile Total keys\n--------------- ---------- -----------\n")
	sampled, shown := k.memory.sampled, int64(0)
	for i, length := range nameLengths {
		if k.names[i] > 0 {
			shown += k.names[i]
			fmt.Fprintf(w, "%15s %9.4f%% %11d\n", formatBytes(min(length, k.longest)), 100*ratio(shown, sampled),
				shown)
		}
	}
	if shown < sampled {
		fmt.Fprintf(w, "%15s %9.4f%% %11d\n", "inf", 100.0, sampled)
	}
	average := "0"
	if sampled > 0 {
		average = formatBytes(k.nameLen / sampled)
	}
	fmt.Fprintf(w, "Total key length is %s (%s avg)\n", formatBytes(k.nameLen), average)
}

// formatLength formats n in the type's unit: bytes or elements.
func (t *keyType) formatLength(n int64) string {
	if t.unit == "bytes" {
		return formatBytes(n)
	}
	return fmt.Sprintf("%d %s", n, t.unit)
}

func formatBytes(bytes int64) string { return string(num.AppendHumanBytes(nil, uint64(bytes))) }
