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

// nameLengths are the steps in which the lengths of keys' names are shown, in bytes.
var nameLengths = [...]int64{32, 256, 64 << 10, 1 << 20, 16 << 20, 128 << 20, 512 << 20}

// keyStats is the state of --keystats.
type keyStats struct {
	memory, length bigKeys // of the same keys
	size           int64   // bytes of all keys
	top            []sizedKey
	sizes          *hdrhistogram.Histogram
	names          [len(nameLengths) + 1]int64 // keys with names of up to nameLengths, the last with longer ones
	nameLen        int64                       // bytes of all names
	longest        int64                       // bytes of a name
}

type sizedKey struct {
	size     int64
	typ, key string // key is quoted
}

// keyStatsMode tells how much memory keys take and how many elements they have.
func (c *CLI) keyStatsMode() error {
	total, err := c.survey()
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
		if err := k.step(keys, c.opt.Top); err != nil {
			return err
		}
	}
	k.print(c.out, total, c.opt.Top)
	if s.cursor != "0" {
		fmt.Fprintf(c.out, "\nScan interrupted:\nUse 'redis-cli --keystats --cursor %s' to restart from the last cursor.\n", s.cursor)
	}
	return nil
}

// step looks at some keys, of which the biggest so far are kept, as many as top says; 0: all.
func (k *keyStats) step(keys []resp.Value, top uint64) error {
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
			continue // gone since SCAN saw it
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
		k.addTop(sizedKey{size: sizes[i], typ: t.name}, name, top)
	}
	return nil
}

func (k *keyStats) addName(length int64) {
	k.nameLen += length
	k.longest = max(k.longest, length)
	place, _ := slices.BinarySearch(nameLengths[:], length)
	k.names[place]++
}

// addTop takes a key into the list of the biggest, behind other keys of the same size.
func (k *keyStats) addTop(key sizedKey, name string, limit uint64) {
	place, _ := slices.BinarySearchFunc(k.top, key.size, func(have sizedKey, size int64) int {
		if have.size >= size {
			return -1
		}
		return 1
	})
	if limit > 0 && uint64(place) == limit {
		return
	}
	key.key = string(words.AppendQuoted(nil, name))
	k.top = slices.Insert(k.top, place, key)
	if limit > 0 && uint64(len(k.top)) > limit {
		k.top = k.top[:limit]
	}
}

// print shows what was found among total keys.
func (k *keyStats) print(to io.Writer, total int64, top uint64) {
	sampled := k.memory.sampled
	fmt.Fprintf(to, "%6.2f%% keys scanned\nKeys sampled: %d\nKeys size:    %s\n",
		100*min(1, ratio(sampled, total)), sampled, human(k.size))
	fmt.Fprintf(to, "\n--- Top %d key sizes ---\n", top)
	for i, key := range k.top {
		fmt.Fprintf(to, "%3d %8s %-10s %s\n", i+1, human(key.size), key.typ, key.key)
	}
	memory, length := k.memory.types, k.length.types
	fmt.Fprint(to, "\n--- Top size per type ---\n")
	for _, t := range memory {
		if t.biggestKey != "" {
			fmt.Fprintf(to, "%-10s %s is %s\n", t.name, t.biggestKey, human(t.biggest))
		}
	}
	fmt.Fprint(to, "\n--- Top length and cardinality per type ---\n")
	for _, t := range length {
		if t.biggestKey != "" {
			fmt.Fprintf(to, "%-10s %s has %s\n", t.name, t.biggestKey, t.amount(t.biggest))
		}
	}
	k.printSizes(to)
	k.printNames(to)
	fmt.Fprint(to, "\nType        Total keys  Keys % Tot size Avg size  Total length/card Avg ln/card\n"+
		"--------- ------------ ------- -------- -------- ------------------ -----------\n")
	for i, t := range memory {
		if t.count == 0 {
			continue
		}
		all, each := " - ", " - "
		if l := length[i]; l.command != "" {
			all, each = l.amount(l.total), fmt.Sprintf("%.2f", ratio(l.total, l.count))
			if l.unit == "bytes" {
				each = human(int64(math.Round(ratio(l.total, l.count))))
			}
		}
		fmt.Fprintf(to, "%-10s %11d %6.2f%% %8s %8s %18s %11s\n", t.name, t.count, 100*ratio(t.count, sampled),
			human(t.total), human(t.total/t.count), all, each)
	}
}

// printSizes shows how many keys take up to how much memory.
func (k *keyStats) printSizes(to io.Writer) {
	if k.sizes.TotalCount() == 0 {
		fmt.Fprint(to, "\nNo key size samples collected\n")
		return
	}
	fmt.Fprint(to, "\nKey size Percentile Total keys\n-------- ---------- -----------\n")
	shown := int64(0)
	for _, step := range k.sizes.CumulativeDistribution() {
		if step.Count != shown {
			shown = step.Count
			fmt.Fprintf(to, "%8s %9.4f%% %11d\n", human(step.ValueAt), 100*ratio(shown, k.sizes.TotalCount()), shown)
		}
	}
	fmt.Fprintf(to, "Note: 0.01%% size precision, Mean: %s, StdDeviation: %s\n", human(int64(k.sizes.Mean())), human(int64(k.sizes.StdDev())))
}

// printNames shows how many keys have names of up to which length.
func (k *keyStats) printNames(to io.Writer) {
	fmt.Fprint(to, "\nKey name length Percentile Total keys\n--------------- ---------- -----------\n")
	sampled, shown := k.memory.sampled, int64(0)
	for i, length := range nameLengths {
		if k.names[i] > 0 {
			shown += k.names[i]
			fmt.Fprintf(to, "%15s %9.4f%% %11d\n", human(min(length, k.longest)), 100*ratio(shown, sampled), shown)
		}
	}
	if shown < sampled {
		fmt.Fprintf(to, "%15s %9.4f%% %11d\n", "inf", 100.0, sampled)
	}
	average := "0"
	if sampled > 0 {
		average = human(k.nameLen / sampled)
	}
	fmt.Fprintf(to, "Total key length is %s (%s avg)\n", human(k.nameLen), average)
}

// amount is a number of elements, or bytes, of a type.
func (t *keyType) amount(n int64) string {
	if t.unit == "bytes" {
		return human(n)
	}
	return fmt.Sprintf("%d %s", n, t.unit)
}

func human(bytes int64) string { return string(num.AppendHumanBytes(nil, uint64(bytes))) }
