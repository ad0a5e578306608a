package cli

import (
	"fmt"
	"time"
)

// intrinsicLatencyMode implements --intrinsic-latency, which measures scheduling delays of the local machine. It
// repeats a task of about a microsecond and reports the longest time that the task took.
func (c *CLI) intrinsicLatencyMode() error {
	c.cancelOnInterrupt()
	period := time.Duration(c.opt.IntrinsicSec) * time.Second
	end := time.Now().Add(period)
	var worstUs, runs int64
	for {
		start := time.Now()
		busyWork()
		now := time.Now()
		us := now.Sub(start).Microseconds()
		runs++
		if us > worstUs {
			worstUs = us
			fmt.Fprintf(c.out, "Max latency so far: %d microseconds.\n", worstUs)
			if err := c.flush(); err != nil {
				return err
			}
		}
		if c.cancelled.Load() || now.After(end) {
			averageUs := float64(period.Microseconds()) / float64(runs)
			fmt.Fprintf(c.out, "\n%d total runs (avg latency: %.4f microseconds / %.2f nanoseconds per run).\n",
				runs, averageUs, averageUs*1e3)
			fmt.Fprintf(c.out, "Worst run took %.0fx longer than the average latency.\n", float64(worstUs)/averageUs)
			return nil
		}
	}
}

// busyWork runs the RC4 keystream generator for about a microsecond. It must not be inlined, or the compiler could
// eliminate the work.
//
//go:noinline
func busyWork() (sum byte) {
	var s [256]byte
	for i := range s {
		s[i] = byte(i)
	}
	var i, j byte
	for range 1000 {
		i++
		j += s[i]
		s[i], s[j] = s[j], s[i]
		sum += s[s[i]+s[j]]
	}
	return sum
}
