package main

import (
	"bytes"
	"fmt"
	"time"

	"vermilion/test/oracle"
)

// quietRates are the request rates to measure, per second. Most deployed servers stay within this range.
var quietRates = []int{0, 5, 20, 100, 500}

// measureQuiet writes the table of idle and lightly loaded servers with default settings.
func measureQuiet(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	var servers []*server
	defer func() { stopAll(servers) }()
	var rows string
	for _, rate := range quietRates {
		name := fmt.Sprintf("quiet/%d", rate)
		if !s.wants(name) {
			continue
		}
		for _, bin := range pair[len(servers):] {
			srv, err := startTCP(bin, nil)
			if err != nil {
				return err
			}
			servers = append(servers, srv)
		}
		var cpu, p50 [2][]float64
		for round := range s.rounds {
			for slot := range servers {
				which := (round + slot) % len(servers)
				used, median, err := servers[which].trickle(rate)
				if err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
				cpu[which], p50[which] = append(cpu[which], used), append(p50[which], median)
			}
		}
		row := fmt.Sprintf("| %s | %.1f | %.1f | %.0f | %.0f |",
			name, median(cpu[0]), median(cpu[1]), median(p50[0]), median(p50[1]))
		progress("%s", row)
		rows += row + "\n"
	}
	if rows != "" {
		fmt.Fprintf(w, "\n## Idle and lightly loaded servers\n\n"+
			"One client sends PING at the rate per second given in the row name; 0 is an idle server. CPU is "+
			"the server's CPU time in milliseconds per second, and p50 is the median latency in microseconds. "+
			"Medians of %d rounds of one second each.\n\n"+
			"| row | ours CPU | baseline CPU | ours p50 | baseline p50 |\n"+
			"|---|--:|--:|--:|--:|\n%s",
			s.rounds, rows)
	}
	return nil
}

// trickle sends the given number of PINGs, evenly spread over one second. It returns the server's CPU time in
// milliseconds per second and the median latency in microseconds.
func (s *server) trickle(rate int) (cpuMs, p50us float64, err error) {
	client, err := s.Dial()
	if err != nil {
		return 0, 0, err
	}
	defer client.Close()
	time.Sleep(100 * time.Millisecond) // exclude the cost of accepting the connection
	before, err := cpuTime(s.PID())
	if err != nil {
		return 0, 0, err
	}
	times := []float64{0}
	began := time.Now()
	for i := range rate {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(rate))))
		sent := time.Now()
		if _, err := client.Do("PING"); err != nil {
			return 0, 0, err
		}
		times = append(times, float64(time.Since(sent).Nanoseconds())/1000)
	}
	time.Sleep(time.Until(began.Add(time.Second)))
	after, err := cpuTime(s.PID())
	return float64(after-before) / 1e6 / time.Since(began).Seconds(), median(times[min(1, rate):]), err
}
