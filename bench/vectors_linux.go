package main

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"vermilion/test/oracle"
)

const (
	vectorDim       = 128
	vectorSearchers = 4
	vectorNeighbors = 10 // number of neighbors that a search requests
)

// probeDuration is how long GET latency is measured, both on an idle server and during searches.
const probeDuration = 3 * time.Second

// vectorData holds unit vectors that resemble embeddings: they form a single cloud whose variance differs by dimension.
// Nearest-neighbor search is harder on such data than on clustered data.
type vectorData [][]float32

func newVectorData(n int, seed uint64) vectorData {
	r, all := rand.New(rand.NewPCG(seed, 0)), make(vectorData, n)
	for i := range all {
		v, squares := make([]float32, vectorDim), 0.0
		for j := range v {
			x := r.NormFloat64() * math.Pow(float64(j+1), -0.3)
			v[j] = float32(x)
			squares += x * x
		}
		for j := range v {
			v[j] /= float32(math.Sqrt(squares))
		}
		all[i] = v
	}
	return all
}

// blob returns vector i in the FP32 wire format.
func (d vectorData) blob(i int) string {
	var b []byte
	for _, x := range d[i%len(d)] {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
	}
	return string(b)
}

func (d vectorData) add(c *oracle.Client, i int) error {
	return replyErr(c.Do("VADD", "vectors", "FP32", d.blob(i), strconv.Itoa(i), "SETATTR",
		fmt.Sprintf(`{"n":%d}`, i%1000)))
}

// nearest returns the names of the exact nearest neighbors of query, found by brute force.
func (d vectorData) nearest(query []float32) (names []string) {
	type near struct {
		i       int
		product float32
	}
	var best []near // nearest first
	for i, v := range d {
		n := near{i: i}
		for j, x := range v {
			n.product += x * query[j]
		}
		if len(best) == vectorNeighbors && n.product <= best[vectorNeighbors-1].product {
			continue
		}
		at, _ := slices.BinarySearchFunc(best, n, func(a, b near) int { return cmp.Compare(b.product, a.product) })
		best = slices.Insert(best, at, n)[:min(len(best)+1, vectorNeighbors)]
	}
	for _, n := range best {
		names = append(names, strconv.Itoa(n.i))
	}
	return names
}

// measureVectors writes the table of vector set results for the servers that searchServers selects.
func measureVectors(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	n, queries := 50_000, 1000
	if s.quick {
		n, queries = n/5, queries/5
	}
	if !s.wants("vectors/") {
		return nil
	}
	data, queryVectors := newVectorData(n, 1), newVectorData(queries, 2)
	fmt.Fprintf(w, "\n## Vector sets\n\n"+
		"The set has %d vectors of %d dimensions with Q8 quantization. One client runs %d searches for "+
		"the %d nearest neighbors. The FILTER expression matches one element in 1000. CPU is the server's "+
		"CPU time per command in microseconds, including background work. The GET rows show the latency "+
		"of a GET sent every %.1f ms: first on an idle server, then while %d clients search and one "+
		"client replaces vectors.\n\n"+
		"| row | server | CPU us | p50 ms | p99 ms | recall |\n"+
		"|---|---|--:|--:|--:|--:|\n",
		n, vectorDim, queries, vectorNeighbors, ms(probeInterval), vectorSearchers)
	for _, bin := range s.searchServers(pair[0]) {
		if err := measureVectorSets(w, bin, data, queryVectors); err != nil {
			return fmt.Errorf("%s: vector sets: %w", bin.Name, err)
		}
	}
	return nil
}

// runs all vector set measurements on a new server and writes the report rows.
func measureVectorSets(w *bytes.Buffer, bin oracle.Binary, data, queryVectors vectorData) error {
	srv, err := start(bin, nil)
	if err != nil {
		return err
	}
	defer srv.stop()
	supported, err := srv.commands()
	if err != nil {
		return err
	}
	if !supported["vadd"] {
		progress("%s does not support vector sets", bin.Name)
		return nil
	}
	c, err := srv.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	row := func(name, cpu string, latencies []time.Duration, recall string) {
		slices.Sort(latencies)
		line := fmt.Sprintf("| vectors/%s | %s | %s | %.3f | %.3f | %s |", name, bin.Name, cpu,
			ms(latencies[len(latencies)/2]), ms(latencies[len(latencies)*99/100]), recall)
		progress("%s", line)
		w.WriteString(line + "\n")
	}
	cpu, latencies, err := srv.timeCalls(len(data), func(i int) error {
		if i == len(data)-1 {
			defer time.Sleep(cooldown / 2) // let background indexing finish
		}
		return data.add(c, i)
	})
	if err != nil {
		return err
	}
	row("VADD", cpu, latencies, "")

	found := make([]oracle.Reply, len(queryVectors))
	cpu, latencies, err = srv.timeCalls(len(queryVectors), func(i int) (err error) {
		found[i], err = c.Do("VSIM", "vectors", "FP32", queryVectors.blob(i), "COUNT", strconv.Itoa(vectorNeighbors))
		return replyErr(found[i], err)
	})
	if err != nil {
		return err
	}
	row("VSIM", cpu, latencies, fmt.Sprintf("%.3f", data.recall(queryVectors, found)))

	cpu, latencies, err = srv.timeCalls(len(queryVectors), func(i int) error {
		return replyErr(c.Do("VSIM", "vectors", "FP32", queryVectors.blob(i), "FILTER", ".n == 7"))
	})
	if err != nil {
		return err
	}
	row("VSIM_FILTER", cpu, latencies, "")

	search := func(c *oracle.Client, i int) error {
		return replyErr(c.Do("VSIM", "vectors", "FP32", queryVectors.blob(i)))
	}
	return srv.writeGetRows(row, append(slices.Repeat([]work{search}, vectorSearchers), data.add))
}

// timeCalls calls fn n times. It returns the server's CPU time per call in microseconds, and the latency of each call.
func (s *server) timeCalls(n int, fn func(i int) error) (cpu string, latencies []time.Duration, err error) {
	before, err := cpuTime(s.PID())
	if err != nil {
		return "", nil, err
	}
	for i := range n {
		began := time.Now()
		if err := fn(i); err != nil {
			return "", nil, err
		}
		latencies = append(latencies, time.Since(began))
	}
	after, err := cpuTime(s.PID())
	return fmt.Sprintf("%.1f", float64((after-before).Microseconds())/float64(n)), latencies, err
}

// recall returns the fraction of the exact nearest neighbors that the searches found.
func (d vectorData) recall(queryVectors vectorData, found []oracle.Reply) float64 {
	hits := 0
	for i, r := range found {
		truth := d.nearest(queryVectors[i])
		for _, name := range r.Elems {
			if slices.Contains(truth, string(name.Text)) {
				hits++
			}
		}
	}
	return float64(hits) / float64(vectorNeighbors*len(found))
}

// work is an operation that a client repeats.
type work func(c *oracle.Client, i int) error

// writeGetRows writes two report rows with the latency of GET: one for an idle server, and one while other clients
// write and search.
func (s *server) writeGetRows(
	row func(name, cpu string, latencies []time.Duration, recall string), concurrent []work,
) error {
	for _, busy := range []bool{false, true} {
		name, others := "GET_alone", []work(nil)
		if busy {
			name, others = "GET_during_searches", concurrent
		}
		latencies, err := s.probeDuringWork(others)
		if err != nil {
			return err
		}
		row(name, "", latencies, "")
	}
	return nil
}

// probeDuringWork returns the latencies of GET while each of the given operations runs in a loop on its own connection.
func (s *server) probeDuringWork(operations []work) (latencies []time.Duration, err error) {
	var end atomic.Bool
	workers := 0
	errCh := make(chan error, len(operations))
	defer func() {
		end.Store(true)
		for range workers {
			if workErr := <-errCh; err == nil {
				err = workErr
			}
		}
	}()
	for _, do := range operations {
		c, err := s.Dial()
		if err != nil {
			return nil, err
		}
		workers++
		go func() {
			defer c.Close()
			var err error
			for i := 0; !end.Load() && err == nil; i++ {
				err = do(c, i)
			}
			errCh <- err
		}()
	}
	done := make(chan error, 1)
	time.AfterFunc(probeDuration, func() { done <- nil })
	return probeLatencies(done, s.Addr, 1)
}
