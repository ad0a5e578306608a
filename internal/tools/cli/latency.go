package cli

import (
	"errors"
	"fmt"
	"time"
)

// samplePause is the time between two PINGs.
const samplePause = 10 * time.Millisecond

// pingUs returns the round-trip time of a PING, in microseconds.
func (c *CLI) pingUs() (int64, error) {
	start := time.Now()
	if _, err := c.doReconnecting("PING"); err != nil {
		return 0, err
	}
	return time.Since(start).Microseconds(), nil
}

// latencyMode implements --latency and --latency-history. It prints the minimum, maximum and average latency in
// milliseconds. On a terminal it updates one line until interrupted; otherwise it prints one result and returns. With
// --latency-history it runs until interrupted in both cases, and starts a new line every 15 seconds or at the -i
// interval.
func (c *CLI) latencyMode() error {
	interval, window := time.Second, 15*time.Second
	if c.opt.IntervalUs != 0 {
		interval = time.Duration(c.opt.IntervalUs) * time.Microsecond
		window = interval
	}
	var s latencyStats
	start := time.Now()
	for {
		us, err := c.pingUs()
		if err != nil {
			return err
		}
		s.add(us / 1000)
		elapsed := time.Since(start)
		switch {
		case c.output == Standard:
			fmt.Fprintf(c.out, "\x1b[0G\x1b[2K%s", s.line(c.output))
		case c.opt.LatencyHistory:
			c.out.WriteString(s.line(c.output))
		case elapsed > interval:
			c.out.WriteString(s.line(c.output))
			return nil
		}
		if c.opt.LatencyHistory && elapsed > window {
			fmt.Fprintf(c.out, " -- %.2f seconds range\n", elapsed.Seconds())
			start, s = time.Now(), latencyStats{}
		}
		if err := c.flush(); err != nil {
			return err
		}
		time.Sleep(samplePause)
	}
}

// latencyStats summarizes latency samples, in milliseconds.
type latencyStats struct{ min, max, sum, count int64 }

func (s *latencyStats) add(ms int64) {
	if s.count == 0 || ms < s.min {
		s.min = ms
	}
	s.max = max(s.max, ms)
	s.sum += ms
	s.count++
}

func (s *latencyStats) line(output Output) string {
	avg := float64(s.sum) / float64(s.count)
	format := ""
	switch output {
	case Standard:
		format = "min: %d, max: %d, avg: %.2f (%d samples)"
	case CSV:
		format = "%d,%d,%.2f,%d\n"
	case Raw:
		format = "%d %d %.2f %d\n"
	case JSON, QuotedJSON:
		format = "{\"min\": %d, \"max\": %d, \"avg\": %.2f, \"count\": %d}\n"
	}
	return fmt.Sprintf(format, s.min, s.max, avg, s.count)
}

// doReconnecting is like conn.do, but if the connection fails it reconnects once a second until it succeeds.
func (c *CLI) doReconnecting(args ...string) (string, error) {
	for tries := 0; ; {
		if c.conn != nil {
			v, err := c.conn.do(args...)
			if err == nil {
				if tries > 0 {
					c.out.WriteString("\r\x1b[0K")
				}
				if v.IsError() && args[0] != "PING" {
					return "", fail("ERROR: %s\n", v.Str)
				}
				return v.Str, nil
			}
			if e, ok := errors.AsType[*connError](c.conn.err); ok && e.protocol {
				return "", fail("Error: %s\n", err)
			}
		}
		tries++
		fmt.Fprintf(c.out, "\r\x1b[0KReconnecting... %d\r", tries)
		if err := c.flush(); err != nil {
			return "", err
		}
		if c.connect(forceReconnect|quietConnect) != nil { // the next iteration tries again
			c.disconnect()
		}
		if c.conn == nil || tries > 1 {
			time.Sleep(time.Second)
		}
	}
}
