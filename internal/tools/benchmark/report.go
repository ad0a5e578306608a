package benchmark

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// csvHeader is the first line of --csv.
const csvHeader = `"test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms",` +
	`"p95_latency_ms","p99_latency_ms","max_latency_ms"`

// report writes r in the selected output format.
func (b *bench) report(r *result) {
	s := summarize(r.latency)
	switch o := b.opt; {
	case o.json:
		b.reportJSON(r, nil)
	case o.csv:
		fmt.Fprintf(b.out, "\"%s\",\"%.2f\",\"%.3f\",\"%.3f\",\"%.3f\",\"%.3f\",\"%.3f\",\"%.3f\"\n",
			r.title, r.perSecond(), s.Avg, s.Min, s.P50, s.P95, s.P99, s.Max)
	case o.quiet:
		fmt.Fprintf(b.out, "%s: %.2f requests per second, p50=%.3f msec\n", r.title, r.perSecond(), s.P50)
		reportPerCommand(b.out, r)
	default:
		b.reportLong(r, s)
	}
}

func (b *bench) reportLong(r *result, s summary) {
	w, o := b.out, b.opt
	fmt.Fprintf(w, "====== %s ======\n", r.title)
	fmt.Fprintf(w, "  %d requests completed in %.2f seconds\n", r.finished, r.elapsed.Seconds())
	fmt.Fprintf(w, "  %d parallel clients\n", o.clients)
	fmt.Fprintf(w, "  %d bytes payload\n", r.dataSize)
	fmt.Fprintf(w, "  keep alive: %d\n", o.keepAlive)
	b.reportServer()
	threads := "no"
	if o.threads > 0 {
		threads = "yes"
	}
	fmt.Fprintf(w, "  multi-thread: %s\n", threads)
	if o.threads > 0 {
		fmt.Fprintf(w, "  threads: %d\n", o.threads)
	}
	switch {
	case o.rateIsLimit:
		fmt.Fprintf(w, "  at most %.0f requests per second\n", o.rate)
	case o.rate > 0:
		fmt.Fprintf(w, "  fixed rate: %.2f requests per second, latency counted from when each was due\n", o.rate)
	}
	reportPerCommand(w, r)

	bars, total := buckets(r.latency), r.latency.TotalCount()
	fmt.Fprintf(w, "\nLatency by percentile distribution:\n")
	writeRows(w, percentileRows(bars, total))
	fmt.Fprintf(w, "\nCumulative distribution of latencies:\n")
	writeRows(w, linearRows(bars, total))
	fmt.Fprintf(w, "\nSummary:\n")
	fmt.Fprintf(w, "  throughput summary: %.2f requests per second\n", r.perSecond())
	fmt.Fprintf(w, "  latency summary (msec):\n")
	fmt.Fprintf(w, "    %9s %9s %9s %9s %9s %9s\n", "avg", "min", "p50", "p95", "p99", "max")
	fmt.Fprintf(w, "    %9.3f %9.3f %9.3f %9.3f %9.3f %9.3f\n", s.Avg, s.Min, s.P50, s.P95, s.P99, s.Max)
}

// reportServer writes the servers' persistence settings, if they are known.
func (b *bench) reportServer() {
	t := b.targets[0]
	if t.cluster == nil {
		if n := t.nodes[0]; n.hasConfig {
			fmt.Fprintf(b.out, "  host configuration \"save\": %s\n", n.save)
			fmt.Fprintf(b.out, "  host configuration \"appendonly\": %s\n", n.appendonly)
		}
		return
	}
	fmt.Fprintf(b.out, "  cluster mode: yes (%d %ss)\n", len(t.nodes), b.opt.roles)
	for i, n := range t.nodes {
		if !n.hasConfig {
			continue
		}
		save := n.save
		if save == "" {
			save = "NONE"
		}
		fmt.Fprintf(b.out, "  node [%d] configuration:\n    save: %s\n    appendonly: %s\n", i, save, n.appendonly)
	}
}

func reportPerCommand(w io.Writer, r *result) {
	for _, k := range r.perCommand {
		if k.latency.TotalCount() == 0 {
			continue
		}
		s := summarize(k.latency)
		fmt.Fprintf(w, "  %s: %d requests (%.1f%%), avg=%.3f p50=%.3f p99=%.3f max=%.3f msec\n", k.name,
			k.latency.TotalCount(), 100*float64(k.latency.TotalCount())/float64(r.finished), s.Avg, s.P50, s.P99, s.Max)
	}
}

func writeRows(w io.Writer, list []row) {
	for _, r := range list {
		fmt.Fprintf(w, "%.3f%% <= %.3f milliseconds (cumulative count %d)\n", r.Percent, r.Msec, r.Count)
	}
}

// jsonResult is one line of --json. Latencies are in milliseconds.
type jsonResult struct {
	Test       string        `json:"test"`
	Server     string        `json:"server"`
	Requests   int64         `json:"requests"`
	Seconds    float64       `json:"seconds"`
	RPS        float64       `json:"rps"`
	TargetRPS  float64       `json:"target_rps,omitempty"`
	Latency    summary       `json:"latency_ms"`
	Clients    int           `json:"clients"`
	Pipeline   int           `json:"pipeline"`
	Threads    int           `json:"threads"`
	KeepAlive  bool          `json:"keep_alive"`
	DataSize   int           `json:"data_size"`
	KeySpace   int64         `json:"key_space"`
	Masters    int           `json:"masters,omitempty"`
	Nodes      int           `json:"nodes,omitempty"` // number of cluster nodes, if replicas receive load
	Commands   []jsonCommand `json:"commands,omitempty"`
	Percentile []row         `json:"percentiles"`
	Ratio      *ratios       `json:"ratio,omitempty"`
}

type jsonCommand struct {
	Command  string  `json:"command"`
	Requests int64   `json:"requests"`
	Latency  summary `json:"latency_ms"`
}

// reportJSON writes r as one line of JSON. With --compare, baseline is the first server's result when r is the second
// server's. Otherwise baseline is nil.
func (b *bench) reportJSON(r *result, baseline *result) {
	o, t := b.opt, b.targets[0]
	j := jsonResult{
		Test: r.title, Server: t.nodes[0].String(), Requests: r.finished, Seconds: r.elapsed.Seconds(),
		RPS: r.perSecond(), TargetRPS: o.rate, Latency: summarize(r.latency), Clients: o.clients, Pipeline: o.pipeline,
		Threads: o.threads, KeepAlive: o.keepAlive != 0, DataSize: r.dataSize, KeySpace: o.keySpace,
		Percentile: percentileRows(buckets(r.latency), r.latency.TotalCount()),
	}
	if t.cluster != nil && o.roles == mastersOnly {
		j.Masters = len(t.nodes)
	} else if t.cluster != nil {
		j.Nodes = len(t.nodes)
	}
	for _, k := range r.perCommand {
		j.Commands = append(j.Commands, jsonCommand{k.name, k.latency.TotalCount(), summarize(k.latency)})
	}
	if baseline != nil {
		c := compareResults(baseline, r)
		j.Server, j.Ratio = b.targets[1].nodes[0].String(), &c
	}
	line := json.NewEncoder(b.out)
	line.SetEscapeHTML(false)
	_ = line.Encode(j) // b.out keeps a write error
}

// ratios holds the second server's results divided by the first server's.
type ratios struct {
	RPS float64 `json:"rps"`
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
	Max float64 `json:"max"`
}

func compareResults(first, second *result) ratios {
	a, b := summarize(first.latency), summarize(second.latency)
	return ratios{second.perSecond() / first.perSecond(), b.P50 / a.P50, b.P99 / a.P99, b.Max / a.Max}
}

// reportCompared writes the results of two servers in the same test.
func (b *bench) reportCompared(first, second *result) {
	names := [2]string{b.targets[0].nodes[0].String(), b.targets[1].nodes[0].String()}
	results, c := [2]*result{first, second}, compareResults(first, second)
	switch o := b.opt; {
	case o.json:
		b.reportJSON(first, nil)
		b.reportJSON(second, first)
	case o.csv:
		for i, r := range results {
			s := summarize(r.latency)
			fmt.Fprintf(b.out, "\"%s\",\"%s\",\"%.2f\",\"%.3f\",\"%.3f\",\"%.3f\",\"%.3f\",\"%.3f\",\"%.3f\"\n",
				first.title, names[i], r.perSecond(), s.Avg, s.Min, s.P50, s.P95, s.P99, s.Max)
		}
	case o.quiet:
		fmt.Fprintf(b.out, "%s: %s %.2f, %s %.2f requests per second, throughput x%.2f, p50 x%.2f, p99 x%.2f\n",
			first.title, names[0], first.perSecond(), names[1], second.perSecond(), c.RPS, c.P50, c.P99)
	default:
		width := max(len(names[0]), len(names[1]), len("ratio"))
		fmt.Fprintf(b.out, "====== %s ======\n", first.title)
		fmt.Fprintf(b.out, "  %s %14s %9s %9s %9s %9s\n", strings.Repeat(" ", width), "requests/s", "p50", "p95", "p99",
			"max")
		for i, r := range results {
			s := summarize(r.latency)
			fmt.Fprintf(b.out, "  %-*s %14.2f %9.3f %9.3f %9.3f %9.3f\n", width, names[i], r.perSecond(), s.P50, s.P95,
				s.P99, s.Max)
		}
		p95 := summarize(second.latency).P95 / summarize(first.latency).P95
		fmt.Fprintf(b.out, "  %-*s %14.2f %9.2f %9.2f %9.2f %9.2f\n\n", width, "ratio", c.RPS, c.P50, p95, c.P99, c.Max)
	}
}
