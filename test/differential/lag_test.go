package differential

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// TestLagCountsUnreadEntries moves a group's last ID in all ways. Its lag must be unknown, or count the later entries.
func TestLagCountsUnreadEntries(t *testing.T) {
	c := dialOurs(t)
	for seed := range campaign.Seeds(t, 300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		c.Must(t, "DEL", "s")
		c.Must(t, "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
		var history []string
		for last := 0; len(history) < 30; {
			id := fmt.Sprint(max(0, last+3-rng.IntN(10)))
			line := []string{
				"XREADGROUP GROUP g c COUNT 1 STREAMS s >", "XREADGROUP GROUP g c COUNT 2 NOACK STREAMS s >",
				"XCLAIM s g c 0 1 LASTID " + id, "XCLAIM s g c 0 1 LASTID " + id, "XGROUP SETID s g " + id,
				"XGROUP SETID s g $", "XDEL s " + id, "XTRIM s MINID " + id,
			}[rng.IntN(8)]
			if rng.IntN(2) == 0 {
				last += 1 + rng.IntN(2)
				line = fmt.Sprint("XADD s ", last, " f v")
			}
			history = append(history, line)
			c.Must(t, strings.Fields(line)...)
			group := c.Must(t, "XINFO", "GROUPS", "s").Elems[0].Elems
			unread := c.Must(t, "XRANGE", "s", "("+string(group[7].Text), "+").Elems
			if lag, isKnown := group[11].Int(); isKnown && int(lag) != len(unread) {
				t.Fatalf("the lag is %d, want %d, after\n%s", lag, len(unread), strings.Join(history, "\n"))
			}
		}
	}
}
