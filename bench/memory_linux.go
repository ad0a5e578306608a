package main

import (
	"bytes"
	"fmt"
	"strconv"

	"vermilion/test/oracle"
)

// dataset describes a row of the memory table: n elements of the same shape.
type dataset struct {
	name  string
	needs []string
	// argv returns the command that adds element i.
	argv func(i int) []string
}

// returns the i-th key name, which is 16 bytes long.
func key16(i int) string { return fmt.Sprintf("key:%012d", i) }

// testValue returns a non-numeric string of n bytes. The strings are distinct for i below one billion, and are not
// ordered by i.
func testValue(n, i int) string { return fmt.Sprintf("v%0*d", n-1, i*2654435761%1_000_000_007) }

var datasets = []dataset{
	{"string, key 16, value 32", []string{"set"}, func(i int) []string {
		return []string{"SET", key16(i), testValue(32, i)}
	}},
	{"string, key 16, integer", []string{"set"}, func(i int) []string {
		return []string{"SET", key16(i), strconv.Itoa(1_000_000_000 + i)}
	}},
	{"string, key 16, value 32, TTL", []string{"set"}, func(i int) []string {
		return []string{"SET", key16(i), testValue(32, i), "EX", strconv.Itoa(100_000 + i%1000)}
	}},
	{"field of one big hash, 12+16", []string{"hset"}, func(i int) []string {
		return []string{"HSET", "hash", fmt.Sprintf("f:%010d", i), testValue(16, i)}
	}},
	{"hash of 10 fields, 8+16", []string{"hset"}, func(i int) []string {
		argv := []string{"HSET", key16(i)}
		for f := range 10 {
			argv = append(argv, fmt.Sprintf("field:%02d", f), testValue(16, i*10+f))
		}
		return argv
	}},
	{"member of one big set, 16", []string{"sadd"}, func(i int) []string {
		return []string{"SADD", "set", testValue(16, i)}
	}},
	{"member of one big zset, 16", []string{"zadd"}, func(i int) []string {
		return []string{"ZADD", "zset", strconv.Itoa(i), fmt.Sprintf("m:%014d", i)}
	}},
	{"item of one list, 16", []string{"rpush"}, func(i int) []string {
		return []string{"RPUSH", "list", testValue(16, i)}
	}},
	{"entry of one stream, 2 fields", []string{"xadd"}, func(i int) []string {
		return []string{"XADD", "stream", "*", "f1", strconv.Itoa(i), "f2", strconv.Itoa(i)}
	}},
}

// footprint is a server's used_memory and resident set size, in bytes.
type footprint struct{ used, rss int64 }

// measureMemory writes the tables of bytes per element and of an empty server's memory use.
func measureMemory(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	n := 1_000_000
	if s.quick {
		n = 200_000
	}
	var rows string
	for _, d := range datasets {
		if !s.wants("memory/" + d.name) {
			continue
		}
		var per [2][2]float64 // indexed by server (ours, baseline), then by metric (used_memory, RSS)
		skip := false
		for i, bin := range pair {
			grown, known, err := measureGrowth(bin, d, n)
			if err != nil {
				return err
			}
			skip = !known
			if skip {
				break
			}
			per[i] = [2]float64{float64(grown.used) / float64(n), float64(grown.rss) / float64(n)}
		}
		if skip {
			continue
		}
		row := fmt.Sprintf("| %s | %.1f | %.1f | **%.2f** | %.1f | %.1f | **%.2f** |\n", d.name,
			per[0][0], per[1][0], per[0][0]/per[1][0], per[0][1], per[1][1], per[0][1]/per[1][1])
		progress("%s", row[:len(row)-1])
		rows += row
	}
	if rows != "" {
		fmt.Fprintf(w, "\n## Memory per element\n\n"+
			"Each row adds %d elements to a new server. The columns show the growth of `used_memory` and of the "+
			"resident set size (RSS), in bytes per element. The numbers in a row name are sizes in bytes, except "+
			"for counts of fields. For example, 12+16 is a hash field with a 12-byte name and a 16-byte value.\n\n"+
			"| element | ours used | baseline used | **ratio** | ours RSS | baseline RSS | **ratio** |\n"+
			"|---|--:|--:|--:|--:|--:|--:|\n%s",
			n, rows)
	}
	if !s.wants("memory/empty") {
		return nil
	}
	return measureEmpty(w, pair)
}

func measureEmpty(w *bytes.Buffer, pair [2]oracle.Binary) error {
	fmt.Fprintf(w, "\n## Memory of an empty server\n\n"+
		"| server | used_memory KiB | RSS MiB |\n"+
		"|---|--:|--:|\n")
	for _, bin := range pair {
		srv, err := start(bin, nil)
		if err != nil {
			return err
		}
		f, err := readFootprint(srv)
		if stopErr := srv.stop(); err == nil {
			err = stopErr
		}
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "| %s | %d | %.1f |\n", bin.Name, f.used>>10, float64(f.rss)/(1<<20))
	}
	return nil
}

// measureGrowth returns the memory that a new server needs for n elements. supported is false if the server lacks a
// required command.
func measureGrowth(bin oracle.Binary, d dataset, n int) (grown footprint, supported bool, err error) {
	srv, err := start(bin, nil)
	if err != nil {
		return grown, false, err
	}
	defer func() {
		if stopErr := srv.stop(); err == nil {
			err = stopErr
		}
	}()
	names, err := srv.commands()
	if err != nil || !hasAll(names, d.needs) {
		return grown, false, err
	}
	before, err := readFootprint(srv)
	if err != nil {
		return grown, true, err
	}
	if err := fill(srv, d, n); err != nil {
		return grown, true, err
	}
	after, err := readFootprint(srv)
	return footprint{after.used - before.used, after.rss - before.rss}, true, err
}

// fill sends the elements in batches, and reads each batch's replies before sending the next.
func fill(srv *server, d dataset, n int) error {
	c, err := srv.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	const batch = 500
	var out []byte
	for i := 0; i < n; {
		out = out[:0]
		sent := min(batch, n-i)
		for range sent {
			out = oracle.AppendCommand(out, d.argv(i)...)
			i++
		}
		if err := c.Write(out); err != nil {
			return err
		}
		for range sent {
			r, err := c.Read()
			if err != nil {
				return err
			}
			if r.IsError() {
				return fmt.Errorf("%s: %s: %s", srv.Name, d.name, r)
			}
		}
	}
	return nil
}

func readFootprint(srv *server) (f footprint, err error) {
	c, err := srv.Dial()
	if err != nil {
		return f, err
	}
	defer c.Close()
	if f.used, err = infoField(c, "used_memory"); err != nil {
		return f, err
	}
	f.rss, err = srv.RSS()
	return f, err
}
