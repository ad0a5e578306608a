package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

const hotKeys = 1000

// measureCompression measures what value-compression saves and costs on real data.
func measureCompression(b *bench) ([]*table, error) {
	records, err := packageRecords(size(b, 60_000))
	if err != nil {
		return nil, err
	}
	types, err := measureTypes(b, records[:len(records)/2]) // all of them would take a minute more
	if err != nil {
		return nil, err
	}
	lists, err := measureListDepth(b, records)
	if err != nil {
		return nil, err
	}
	costs, err := measureStrings(b, records)
	return append([]*table{types, lists}, costs...), err
}

// measureStrings measures the memory of compressed strings, and the CPU time of reading, writing and loading them.
func measureStrings(b *bench, records []string) ([]*table, error) {
	// The last server is Vermilion without compression.
	twice := *b
	twice.servers = append(slices.Clone(b.servers), b.servers[0])
	all, err := twice.startAll(start, serverCPU)
	if err != nil {
		return nil, err
	}
	defer stopAll(all...)
	servers := all[:len(all)-1]
	on, off := all[0], all[len(all)-1]
	t := b.newCostTable("%s JSON records of %d bytes on average, stored as strings. Times are medians of %d rounds.",
		thousands(len(records)), averageLen(records), b.rounds)
	names := []string{"Growth of `used_memory`, bytes per key", "Growth of resident memory, bytes per key"}
	err = compare(t, 1, servers, names, func(srv *server) ([]float64, error) { return srv.store(records, srv == on) })
	if err != nil {
		return nil, err
	}
	cold := load{args: builtin("get"), n: len(records) / 4, keys: len(records), pipeline: 1, conns: commandClients,
		cpus: loadCPU}
	const name = "CPU time of `GET` of an idle key, no pipelining, µs"
	err = compareOne(t, b.rounds, servers, name, func(srv *server) (float64, error) {
		if srv == on {
			return srv.driveCompressed(cold, len(records))
		}
		return cold.drive(srv.PID(), srv.Addr)
	})
	if err != nil {
		return nil, err
	}
	if _, err := off.store(records, false); err != nil {
		return nil, err
	}
	for _, srv := range []*server{on, off} {
		if _, err := srv.do("SAVE"); err != nil { // before measureHotKeys overwrites records
			return nil, err
		}
	}
	hot, err := measureHotKeys(b, on, off)
	if err != nil {
		return nil, err
	}
	loading, err := measureLoading(b, on, off)
	return []*table{t, hot, loading}, err
}

// measureLoading restarts each server from its own RDB file, and measures until it is ready. Compression comes later.
func measureLoading(b *bench, on, off *server) (*table, error) {
	t := &table{columns: []string{"Compression on", "Compression off"}, ratios: true}
	t.caption = fmt.Sprintf("CPU time of Vermilion in ms. Medians of %d rounds.", b.rounds)
	const name = "Starting and loading an RDB file of those strings, until the server is ready"
	return t, compareOne(t, b.rounds, []*server{on, off}, name, func(srv *server) (float64, error) {
		if err := srv.restart(); err != nil {
			return 0, err
		}
		cpu, err := cpuTime(srv.PID())
		return ms(cpu), err
	})
}

// measureHotKeys compares a server whose values are compressed with one whose values are not, on a few of their keys.
func measureHotKeys(b *bench, on, off *server) (*table, error) {
	rounds := 3 * b.rounds // the difference is smaller than the noise of one round
	t := &table{columns: []string{"Compression on", "Compression off"}, ratios: true}
	t.caption = fmt.Sprintf("CPU time of Vermilion per command in µs, when %s of those keys have become hot. "+
		"Medians of %d rounds.", thousands(hotKeys), rounds)
	for _, c := range []benchmark{
		{name: "GET", pipeline: 1, n: 20_000, args: builtin("get")},
		{name: "GET", pipeline: 16, n: 160_000, args: builtin("get")},
		{name: "SET", pipeline: 16, n: 160_000, args: []string{"-t", "set", "-d", "800"}},
	} {
		l := load{args: c.args, n: size(b, c.n), keys: hotKeys, pipeline: c.pipeline, conns: commandClients}
		l.cpus = loadCPU
		err := compareOne(t, rounds, []*server{on, off}, c.title(), func(srv *server) (float64, error) {
			return l.drive(srv.PID(), srv.Addr)
		})
		if err != nil {
			return nil, err
		}
	}
	return t, nil
}

// packageRecords returns up to n entries of the system's Debian package index, each as a JSON object.
func packageRecords(n int) (records []string, err error) {
	index, err := exec.Command("apt-cache", "dumpavail").Output()
	if err != nil {
		return nil, fmt.Errorf("reading the package index with apt-cache dumpavail: %w", err)
	}
	for entry := range strings.SplitSeq(strings.TrimSpace(string(index)), "\n\n") {
		fields := map[string]string{}
		for line := range strings.SplitSeq(strings.ReplaceAll(entry, "\n ", " "), "\n") {
			name, value, _ := strings.Cut(line, ": ")
			fields[name] = value
		}
		var record strings.Builder
		encoder := json.NewEncoder(&record)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(fields); err != nil {
			return nil, err
		}
		records = append(records, strings.TrimSpace(record.String()))
		if len(records) == n {
			return records, nil
		}
	}
	return nil, fmt.Errorf("the package index has fewer than %d entries; run apt-get update", n)
}

// store sets a key for each record, and returns the growth of used_memory and of resident memory per key. Compression
// begins only afterwards, so that the server has to give back the memory of the plain values.
func (s *server) store(records []string, compressed bool) ([]float64, error) {
	usedBefore, usedErr := infoField(s.client, "used_memory")
	residentBefore, residentErr := s.anonymousMemory()
	err := pipeline(s.client, len(records), smallBatch, func(i int) []string {
		return []string{"SET", key16(i), records[i]}
	})
	if err := cmp.Or(usedErr, residentErr, err); err != nil {
		return nil, err
	}
	if compressed {
		if err := s.compressAll(len(records)); err != nil {
			return nil, err
		}
		time.Sleep(10 * time.Second) // for defragmentation
	}
	used, usedErr := infoField(s.client, "used_memory")
	resident, residentErr := s.anonymousMemory()
	n := float64(len(records))
	perKey := []float64{float64(used-usedBefore) / n, float64(resident-residentBefore) / n}
	return perKey, cmp.Or(usedErr, residentErr)
}

// compressAll turns compression on, and waits until nearly all of the n values are compressed.
func (s *server) compressAll(n int) error {
	if _, err := s.do("CONFIG", "SET", "value-compression", "yes", "value-compression-idle-seconds", "0"); err != nil {
		return err
	}
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(100 * time.Millisecond) {
		count, err := infoField(s.client, "compressed_values")
		if err != nil {
			return err
		}
		if count >= int64(n-n/500) {
			_, err := s.do("CONFIG", "SET", "value-compression-idle-seconds", "60") // the default
			return err
		}
	}
	return errors.New("the values were not compressed within a minute")
}

// driveCompressed is like l.drive, but makes sure that the commands find the n values compressed.
func (s *server) driveCompressed(l load, n int) (float64, error) {
	if err := s.compressAll(n); err != nil {
		return 0, err
	}
	before, beforeErr := infoField(s.client, "total_decompressions")
	figure, err := l.drive(s.PID(), s.Addr)
	after, afterErr := infoField(s.client, "total_decompressions")
	if err := cmp.Or(beforeErr, err, afterErr); err != nil {
		return 0, err
	}
	if after-before < int64(l.n-l.n/20) {
		return 0, fmt.Errorf("only %d of %d commands found a compressed value", after-before, l.n)
	}
	return figure, nil
}
