package main

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/test/oracle"
)

// valueRow describes a cost that appears only with large values or many keys. All rounds of a row use the same server
// process, and prepare is called before the first round.
type valueRow struct {
	name    string
	prepare func(c *oracle.Client) error // may be nil
	measure func(srv *server, c *oracle.Client) (float64, error)
}

var valueRows = []valueRow{
	{"RENAME_set_of_300000", addMembers, cpuPerCommand(200, 1, func(i int) []string {
		return []string{"RENAME", key16(i), key16((i + 1) % 200)}
	})},
	{"GET_500KB", setValue(500_000), cpuPerCommand(1000, 1, getValue)},
	{"GET_100KB/P4", setValue(100_000), cpuPerCommand(4000, 4, getValue)},
	{"SET_500KB", nil, cpuPerCommand(1000, 1, func(i int) []string {
		return []string{"SET", key16(i % 100), megabyte[:440_000+i*7919%120_000]}
	})},
	{"SET_that_evicts/P100", fillCache, cpuPerCommand(200_000, 100, setNewKey)},
	{"INFO_with_a_million_keys", func(c *oracle.Client) error { return addKeys(c, 1_000_000) },
		cpuPerCommand(500, 1, func(int) []string { return []string{"INFO"} })},
	{"MiB_for_slow_readers", setValue(1_000_000), slowReaders},
	{"MiB_after_all_sizes", nil, afterAllSizes},
}

var megabyte = strings.Repeat("0123456789", 100_000)

func addMembers(c *oracle.Client) error {
	return pipeline(c, 300_000, func(i int) []string { return []string{"SADD", key16(0), testValue(16, i)} })
}

func setValue(size int) func(c *oracle.Client) error {
	return func(c *oracle.Client) error { return replyErr(c.Do("SET", "value", megabyte[:size])) }
}

func getValue(int) []string { return []string{"GET", "value"} }

// newKeys counts the keys that setNewKey has generated.
var newKeys int

func setNewKey(int) []string {
	newKeys++
	return []string{"SET", key16(newKeys), megabyte[:100]}
}

func fillCache(c *oracle.Client) error {
	if err := replyErr(c.Do("CONFIG", "SET", "maxmemory", "40mb", "maxmemory-policy", "allkeys-lru")); err != nil {
		return err
	}
	return pipeline(c, 400_000, setNewKey)
}

// cpuPerCommand returns a function that sends n commands at the given pipeline depth and measures the server's CPU
// time per command, in microseconds.
func cpuPerCommand(n, depth int, argv func(i int) []string) func(*server, *oracle.Client) (float64, error) {
	return func(srv *server, c *oracle.Client) (float64, error) {
		before, err := cpuTime(srv.PID())
		for from := 0; from < n && err == nil; from += depth {
			err = pipeline(c, depth, func(i int) []string { return argv(from + i) })
		}
		after, cpuErr := cpuTime(srv.PID())
		return float64((after - before).Microseconds()) / float64(n), cmp.Or(err, cpuErr)
	}
}

// slowReaders measures the server's RSS in MiB after 50 clients have each requested 20 MB without reading the replies.
func slowReaders(srv *server, _ *oracle.Client) (float64, error) {
	for range 50 {
		c, err := srv.Dial()
		if err != nil {
			return 0, err
		}
		defer c.Close()
		if err := c.Write(bytes.Repeat(oracle.AppendCommand(nil, getValue(0)...), 20)); err != nil {
			return 0, err
		}
	}
	return srv.mibAfter(2 * time.Second)
}

// afterAllSizes writes and deletes 20 MB of values at each of a range of sizes from 1 to 64 KB, and then measures the
// server's RSS in MiB.
func afterAllSizes(srv *server, c *oracle.Client) (float64, error) {
	for size := 1000; size <= 64_000; size += size / 8 {
		n := 20_000_000 / size
		err := pipeline(c, n, func(i int) []string { return []string{"SET", key16(i), megabyte[:size]} })
		if err := cmp.Or(err, deleteKeys(c, n)); err != nil {
			return 0, err
		}
	}
	return srv.mibAfter(10 * time.Second)
}

func (s *server) mibAfter(wait time.Duration) (float64, error) {
	time.Sleep(wait)
	rss, err := s.RSS()
	return float64(rss) / (1 << 20), err
}

// measureValues writes the table of large values and many keys.
func measureValues(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	binaries, rows := append(pair[:], s.extra...), ""
	for _, r := range valueRows {
		if !s.wants("values/" + r.name) {
			continue
		}
		medians, err := r.medians(binaries, s.rounds)
		if err != nil {
			return fmt.Errorf("values/%s: %w", r.name, err)
		}
		row := "| values/" + r.name + " |"
		for _, m := range medians {
			row += fmt.Sprintf(" %.1f |", m)
		}
		row += fmt.Sprintf(" **%.2f** |", medians[0]/slices.Min(medians[1:]))
		progress("%s", row)
		rows += row + "\n"
	}
	if rows == "" {
		return nil
	}
	fmt.Fprintf(w, "\n## Large values and many keys\n\n"+
		"One client over TCP; medians of %d rounds. Most rows show the server's CPU time per command in "+
		"microseconds. P is the pipeline depth. RENAME_set_of_300000 renames a set with that many members, and "+
		"SET_that_evicts adds keys to a server that has reached `maxmemory`. The two MiB rows show the server's "+
		"resident memory. MiB_for_slow_readers is measured after 50 clients have each requested 20 MB without "+
		"reading the replies. MiB_after_all_sizes is measured 10 s after values of many sizes, from 1 to 64 KB, "+
		"were written and deleted.\n\n"+
		"| row |",
		s.rounds)
	for _, bin := range binaries {
		fmt.Fprintf(w, " %s |", bin.Name)
	}
	fmt.Fprintf(w, " **ours / best other** |\n|---|%s\n%s", strings.Repeat("--:|", len(binaries)+1), rows)
	return nil
}

// medians returns the row's median result for each server.
func (r *valueRow) medians(binaries []oracle.Binary, rounds int) ([]float64, error) {
	prepared := map[*server]bool{}
	all, err := measureInRotation(binaries, rounds, func(srv *server) (float64, error) {
		c, err := srv.Dial()
		if err != nil {
			return 0, err
		}
		defer c.Close()
		if r.prepare != nil && !prepared[srv] {
			prepared[srv] = true
			if err := r.prepare(c); err != nil {
				return 0, err
			}
		}
		return r.measure(srv, c)
	})
	if err != nil {
		return nil, err
	}
	medians := make([]float64, len(binaries))
	for i := range medians {
		medians[i] = medianOf(all, func(round []float64) float64 { return round[i] })
	}
	return medians, nil
}
