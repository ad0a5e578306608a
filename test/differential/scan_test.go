package differential

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// TestScanPages: the pages of a scan have as many elements as COUNT asks for, or somewhat more, but not more than the
// real server's. The real server's depend on chance, so the largest of many is what counts.
func TestScanPages(t *testing.T) {
	w := NewHarness(t, 2)
	for _, scan := range []struct {
		command, add []string
		width        int // elements of the reply per element that was added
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
				_, most := pageSizes(t, pair[real], scan.command, count, scan.width)
				least, largest := pageSizes(t, pair[ours], scan.command, count, scan.width)
				if least < count || largest > max(most, count) {
					t.Errorf("%s of %d with COUNT %d: pages of %d to %d elements, the real server's have up to %d",
						scan.command[0], size, count, least, largest, most)
				}
			}
		}
	}
}

// pageSizes scans everything and returns the sizes of the smallest page, the last one aside, and of the largest. If
// there is only one page, the smallest has count elements.
func pageSizes(t *testing.T, c *oracle.Client, command []string, count, width int) (least, most int) {
	t.Helper()
	for cursor := "0"; ; {
		reply := c.Must(t, append(slices.Clone(command), cursor, "COUNT", fmt.Sprint(count))...)
		n := len(reply.Elems[1].Elems) / width
		most = max(most, n)
		cursor = string(reply.Elems[0].Text)
		if cursor == "0" {
			if least == 0 {
				least = count
			}
			return least, most
		}
		if least == 0 || n < least {
			least = n
		}
	}
}
