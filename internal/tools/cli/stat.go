package cli

import (
	"fmt"
	"strconv"
	"time"

	"vermilion/internal/tools/remote"
)

// statMode implements --stat, which prints one line of server statistics per interval.
func (c *CLI) statMode() error {
	interval := time.Second
	if c.opt.IntervalUs != 0 {
		interval = time.Duration(c.opt.IntervalUs) * time.Microsecond
	}
	requests := int64(0)
	for line := 0; ; line++ {
		info, err := c.doReconnecting("INFO")
		if err != nil {
			return err
		}
		if line%20 == 0 {
			fmt.Fprint(c.out, "------- data ------ --------------------- load -------------------- - child -\n"+
				"keys       mem      clients blocked requests            connections          \n")
		}
		requests = c.statLine(remote.ParseInfo(info), requests)
		if err := c.flush(); err != nil {
			return err
		}
		time.Sleep(interval)
	}
}

// statLine prints one line and returns the server's total request count. prevRequests is the result of the previous
// call.
func (c *CLI) statLine(info remote.Fields, prevRequests int64) int64 {
	requests, growth := info.Int("total_commands_processed"), int64(0)
	if prevRequests != 0 {
		growth = requests - prevRequests
	}
	// The three flags form a bit mask. Loading combined with a child process has no label.
	saving, rewriting := info.Int("rdb_bgsave_in_progress")&1, info.Int("aof_rewrite_in_progress")&1
	state := saving | rewriting<<1 | (info.Int("loading")&1)<<2
	child := [8]string{"", "SAVE", "AOF", "SAVE+AOF", "LOAD"}[state]
	fmt.Fprintf(c.out, "%-11d%-8s %-8d%-8d%-19s %-12d%s\n", info.Keys(), humanBytes(info.Int("used_memory")),
		info.Int("connected_clients"), info.Int("blocked_clients"), fmt.Sprintf("%d (+%d)", requests, growth),
		info.Int("total_connections_received"), child)
	return requests
}

// humanBytes formats a size in B, K, M or G, with two decimals for the larger units.
func humanBytes(n int64) string {
	switch {
	case n < 1<<10:
		return strconv.FormatInt(n, 10) + "B"
	case n < 1<<20:
		return fmt.Sprintf("%.2fK", float64(n)/(1<<10))
	case n < 1<<30:
		return fmt.Sprintf("%.2fM", float64(n)/(1<<20))
	}
	return fmt.Sprintf("%.2fG", float64(n)/(1<<30))
}
