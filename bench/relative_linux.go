package main

import (
	"bytes"
	"fmt"
	"strings"

	"vermilion/test/oracle"
)

// relativeBenchmarks are commands that the baseline has only with modules. They are compared with our own SET instead.
var relativeBenchmarks = []benchmark{
	// Nearly all items are new, because each has two random parts.
	{name: "BF.ADD", args: strings.Fields("BF.ADD filter __rand_int__:__rand_int__"),
		prefill: strings.Fields("BF.INSERT filter CAPACITY 1000000 ITEMS first")},
	// Nearly all items are present, so all of their bits are tested.
	{name: "BF.EXISTS", args: strings.Fields("BF.EXISTS filter item:__rand_int__"),
		prefill: strings.Fields("BF.INSERT filter CAPACITY 1000000 ITEMS item:__rand_int__")},
	// Each series gets a sample every few milliseconds, so nearly all samples are appended.
	{name: "TS.ADD", args: strings.Fields("TS.ADD series:__rand_int__ * 21.5"),
		prefill: strings.Fields("TS.ADD series:__rand_int__ * 20")},
}

// measureRelative writes the table that compares relativeBenchmarks with SET on the same server.
func measureRelative(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	t := newTable("command", "SET", "rps")
	for _, b := range relativeBenchmarks {
		for _, pipeline := range []int{16, 64} {
			name := fmt.Sprintf("relative/%s/P%d", b.name, pipeline)
			if !s.wants(name) || (s.quick && pipeline != 16) {
				continue
			}
			rounds, err := compareWithSet(pair[0], b, pipeline, s)
			if err != nil {
				return err
			}
			progress("%s", t.add(name, rounds))
		}
	}
	if t.rows != "" {
		fmt.Fprintf(w, "\n## CPU time relative to SET\n\n"+
			"Medians of %d rounds with 50 connections. Both commands run on Vermilion, on one core. "+
			"The ratio is the command's CPU time divided by the CPU time of SET.\n\n%s%s", s.rounds, t.head, t.rows)
	}
	return nil
}

// compareWithSet runs the rounds of one row, alternating between b and SET.
func compareWithSet(bin oracle.Binary, b benchmark, pipeline int, s settings) ([][2]sample, error) {
	srv, err := start(bin, serverCPU, "--io-threads", "1", "--ts-duplicate-policy", "last")
	if err != nil {
		return nil, err
	}
	defer stopAll([]*server{srv})
	both := [2]benchmark{b, {name: "SET", args: []string{"-t", "set"}}}
	all := make([][2]sample, s.rounds)
	for round := range all {
		for slot := range 2 {
			which := (round + slot) % 2
			l := load{args: both[which].args, n: runLength(b, pipeline, s.quick), pipeline: pipeline, conns: 50,
				serverCPUs: serverCPU}
			if all[round][which], err = measureOnce(srv, both[which], l); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}
