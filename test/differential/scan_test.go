package differential

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// A SCAN page has at least COUNT elements, but no more than the reference server's pages. The reference server's page
// sizes are random, so the test compares with the largest of many.
func TestScanPages(t *testing.T) { compareScanPages(t, NewHarness(t, 2)) }

func compareScanPages(t *testing.T, w *Harness) {
	for _, scan := range []struct {
		command, add []string
		width        int // reply elements per collection element
	}{
		{[]string{"SCAN"}, []string{"SET", "%", "v"}, 1},
		{[]string{"SSCAN", "k"}, []string{"SADD", "k", "%"}, 1},
		{[]string{"HSCAN", "k"}, []string{"HSET", "k", "%", "a value that is too long for a listpack, whatever the encoding of hashes"}, 2},
		{[]string{"ZSCAN", "k"}, []string{"ZADD", "k", "1", "%, of a length that no listpack takes, whatever the encoding of sorted sets"}, 2},
	} {
		if err := w.Reset(); err != nil {
			t.Fatal(err)
		}
		pair, err := w.conn("")
		if err != nil {
			t.Fatal(err)
		}
		size := 0
		for _, grown := range []int{65, 300, 2000} {
			for ; size < grown; size++ {
				argv := slices.Clone(scan.add)
				for i := range argv {
					argv[i] = strings.ReplaceAll(argv[i], "%", fmt.Sprint("element:", size))
				}
				pair[ours].Must(t, argv...)
				pair[real].Must(t, argv...)
			}
			for _, count := range []int{1, 10, 50, 100} {
				_, realLargest := pageSizes(t, pair[real], scan.command, count, scan.width)
				smallest, largest := pageSizes(t, pair[ours], scan.command, count, scan.width)
				if smallest < count || largest > max(realLargest, count) {
					t.Errorf("%s of %d with COUNT %d: pages of %d to %d elements, the real server's have up to %d",
						scan.command[0], size, count, smallest, largest, realLargest)
				}
			}
		}
	}
}

// pageSizes runs a complete scan and returns the smallest and largest page size. The smallest excludes the last page,
// and is count if there is only one page.
func pageSizes(t *testing.T, c *oracle.Client, command []string, count, width int) (smallest, largest int) {
	t.Helper()
	for cursor := "0"; ; {
		reply := c.Must(t, append(slices.Clone(command), cursor, "COUNT", fmt.Sprint(count))...)
		n := len(reply.Elems[1].Elems) / width
		largest = max(largest, n)
		cursor = string(reply.Elems[0].Text)
		if cursor == "0" {
			if smallest == 0 {
				smallest = count
			}
			return smallest, largest
		}
		if smallest == 0 || n < smallest {
			smallest = n
		}
	}
}
