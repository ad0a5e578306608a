package main

import (
	"bytes"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"vermilion/test/oracle"
)

const (
	probeEvery = time.Millisecond
	loadKeys   = 10_000_000
)

// measureLatency loads many keys at a constant pipeline depth while a probe client sends a GET every millisecond. The
// server has a core to itself; the load generator and the probe share another. The probe therefore measures the
// server's queueing delay and its pauses for table growth, memory mapping and garbage collection.
func measureLatency(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	if !s.wants("latency/load") {
		return nil
	}
	keys := loadKeys
	if s.quick {
		keys /= 10
	}
	fmt.Fprintf(w, "\n## Latency during a bulk load\n\n"+
		"redis-benchmark writes %d random keys of 16 bytes with values of 32 bytes, at pipeline depth 16 "+
		"over 10 connections. The server and redis-benchmark each have one core. A second client sends a "+
		"GET every millisecond and measures its latency.\n\n"+
		"| server | probes | p50 ms | p99 ms | p99.9 ms | max ms | final key count |\n"+
		"|---|--:|--:|--:|--:|--:|--:|\n",
		keys)
	for _, bin := range pair {
		row, err := probeDuringLoad(bin, keys)
		if err != nil {
			return err
		}
		progress("%s", row)
		w.WriteString(row + "\n")
	}
	return nil
}

// runs the measurement on a new server and returns the report row.
func probeDuringLoad(bin oracle.Binary, keys int) (row string, err error) {
	srv, err := start(bin, serverCPU)
	if err != nil {
		return "", err
	}
	defer func() {
		if stopErr := srv.stop(); err == nil {
			err = stopErr
		}
	}()
	probe, err := srv.Dial()
	if err != nil {
		return "", err
	}
	defer probe.Close()
	cmd := exec.Command("redis-benchmark", "-s", srv.Addr, "-t", "set", "-n", strconv.Itoa(keys), "-r", "1000000000",
		"-d", "32",
		"-P", "16", "-c", "10", "-q")
	if err := startOn(loadCPU, cmd); err != nil {
		return "", fmt.Errorf("start redis-benchmark: %w", err)
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	var observed []time.Duration
	for tick := time.NewTicker(probeEvery); ; {
		select {
		case err := <-done:
			if err != nil {
				return "", fmt.Errorf("redis-benchmark: %w", err)
			}
			size, err := srv.do("DBSIZE")
			if err != nil {
				return "", err
			}
			slices.Sort(observed)
			at := func(q float64) float64 { return ms(observed[min(len(observed)-1, int(q*float64(len(observed))))]) }
			return fmt.Sprintf("| %s | %d | %.3f | %.3f | %.3f | %.3f | %s |", bin.Name, len(observed), at(0.5),
				at(0.99),
				at(0.999), at(1), size.Text), nil
		case <-tick.C:
			began := time.Now()
			if _, err := probe.Do("GET", "key:000000000000"); err != nil {
				return "", err
			}
			observed = append(observed, time.Since(began))
		}
	}
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
