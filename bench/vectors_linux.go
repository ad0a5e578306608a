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
	vectorNear      = 10 // elements that a search asks for
)

// vectorWait is for how long GET is measured alone, and for how long beside searches.
const vectorWait = 3 * time.Second

// vectorData are vectors as models make them: all in one cloud, some directions more important than others. Their
// neighbours are harder to find than those of vectors in clusters.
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

// blob is a vector as clients send it.
func (d vectorData) blob(i int) string {
	var b []byte
	for _, x := range d[i%len(d)] {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
	}
	return string(b)
}

func (d vectorData) add(c *oracle.Client, i int) error {
	return must(c.Do("VADD", "vectors", "FP32", d.blob(i), strconv.Itoa(i), "SETATTR", fmt.Sprintf(`{"n":%d}`, i%1000)))
}

// nearest are the names of those that are truly the nearest.
func (d vectorData) nearest(to []float32) (names []string) {
	type near struct {
		i       int
		product float32
	}
	var best []near // the nearest first
	for i, v := range d {
		n := near{i: i}
		for j, x := range v {
			n.product += x * to[j]
		}
		if len(best) == vectorNear && n.product <= best[vectorNear-1].product {
			continue
		}
		at, _ := slices.BinarySearchFunc(best, n, func(a, b near) int { return cmp.Compare(b.product, a.product) })
		best = slices.Insert(best, at, n)[:min(len(best)+1, vectorNear)]
	}
	for _, n := range best {
		names = append(names, strconv.Itoa(n.i))
	}
	return names
}

// measureVectors writes the table of vector sets. The real server of the other rows has none, so others are measured
// beside ours if -server names them.
func measureVectors(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	n, queries := 50_000, 1000
	if s.quick {
		n, queries = n/5, queries/5
	}
	if !s.wants("vectors/") {
		return nil
	}
	data, asked := newVectorData(n, 1), newVectorData(queries, 2)
	fmt.Fprintf(w, "\n## Vector sets\n\n%d vectors of %d dimensions with Q8, one client, %d searches for the "+
		"nearest %d. FILTER lets one of 1000 elements through. CPU is the server's in microseconds for a command, "+
		"with what it does in the background. The last rows are a GET every %.1f ms, alone and beside %d clients that "+
		"search and one that replaces vectors.\n\n"+
		"| row | server | CPU us | p50 ms | p99 ms | recall |\n|---|---|--:|--:|--:|--:|\n",
		n, vectorDim, queries, vectorNear, ms(probePause), vectorSearchers)
	for _, bin := range s.searchServers(pair[0]) {
		if err := measureVectorSets(w, bin, data, asked); err != nil {
			return fmt.Errorf("%s: vector sets: %w", bin.Name, err)
		}
	}
	return nil
}

func measureVectorSets(w *bytes.Buffer, bin oracle.Binary, data, asked vectorData) error {
	srv, err := start(bin, nil)
	if err != nil {
		return err
	}
	defer srv.stop()
	known, err := srv.commands()
	if err != nil {
		return err
	}
	if !known["vadd"] {
		progress("%s does not support vector sets", bin.Name)
		return nil
	}
	c, err := srv.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	row := func(name, cpu string, waits []time.Duration, recall string) {
		slices.Sort(waits)
		line := fmt.Sprintf("| vectors/%s | %s | %s | %.3f | %.3f | %s |", name, bin.Name, cpu,
			ms(waits[len(waits)/2]), ms(waits[len(waits)*99/100]), recall)
		progress("%s", line)
		w.WriteString(line + "\n")
	}
	cpu, waits, err := srv.each(len(data), func(i int) error {
		if i == len(data)-1 {
			defer time.Sleep(aftermath / 2) // there is something left to be done in the background
		}
		return data.add(c, i)
	})
	if err != nil {
		return err
	}
	row("VADD", cpu, waits, "")

	found := make([]oracle.Reply, len(asked))
	cpu, waits, err = srv.each(len(asked), func(i int) (err error) {
		found[i], err = c.Do("VSIM", "vectors", "FP32", asked.blob(i), "COUNT", strconv.Itoa(vectorNear))
		return must(found[i], err)
	})
	if err != nil {
		return err
	}
	row("VSIM", cpu, waits, fmt.Sprintf("%.3f", data.recall(asked, found)))

	cpu, waits, err = srv.each(len(asked), func(i int) error {
		return must(c.Do("VSIM", "vectors", "FP32", asked.blob(i), "FILTER", ".n == 7"))
	})
	if err != nil {
		return err
	}
	row("VSIM_FILTER", cpu, waits, "")

	search := func(c *oracle.Client, i int) error { return must(c.Do("VSIM", "vectors", "FP32", asked.blob(i))) }
	return srv.rowsOfGet(row, append(slices.Repeat([]work{search}, vectorSearchers), data.add))
}

// each calls do n times and returns the server's time for one call in microseconds, and how long each took.
func (s *server) each(n int, do func(i int) error) (cpu string, waits []time.Duration, err error) {
	before, err := cpuTime(s.PID())
	if err != nil {
		return "", nil, err
	}
	for i := range n {
		began := time.Now()
		if err := do(i); err != nil {
			return "", nil, err
		}
		waits = append(waits, time.Since(began))
	}
	after, err := cpuTime(s.PID())
	return fmt.Sprintf("%.1f", float64((after-before).Microseconds())/float64(n)), waits, err
}

// recall is how many of the true nearest were found.
func (d vectorData) recall(asked vectorData, found []oracle.Reply) float64 {
	hits := 0
	for i, r := range found {
		truth := d.nearest(asked[i])
		for _, name := range r.Elems {
			if slices.Contains(truth, string(name.Text)) {
				hits++
			}
		}
	}
	return float64(hits) / float64(vectorNear*len(found))
}

// work is what a client does again and again.
type work func(c *oracle.Client, i int) error

// rowsOfGet writes how long GET takes alone, and beside clients that write and search.
func (s *server) rowsOfGet(row func(name, cpu string, waits []time.Duration, recall string), beside []work) error {
	for _, busy := range []bool{false, true} {
		name, others := "GET_alone", []work(nil)
		if busy {
			name, others = "GET_beside_searches", beside
		}
		waits, err := s.getBeside(others)
		if err != nil {
			return err
		}
		row(name, "", waits, "")
	}
	return nil
}

// getBeside is how long GET takes, with a client at each work.
func (s *server) getBeside(all []work) (waits []time.Duration, err error) {
	var end atomic.Bool
	workers := 0
	failed := make(chan error, len(all))
	defer func() {
		end.Store(true)
		for range workers {
			if workErr := <-failed; err == nil {
				err = workErr
			}
		}
	}()
	for _, do := range all {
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
			failed <- err
		}()
	}
	done := make(chan error, 1)
	time.AfterFunc(vectorWait, func() { done <- nil })
	return urgentWaits(done, s.Addr, 1)
}
