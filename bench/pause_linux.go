package main

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"time"

	"vermilion/test/oracle"
)

// pauseRow describes one row of the latency report: work that the server does in the background, or in many small
// commands, while a probe client measures latency.
type pauseRow struct {
	name    string
	prepare func(c *oracle.Client, n int) error // may be nil
	work    func(c *oracle.Client, n int) error // returns once the work has finished or is running in the background
}

var pauseRows = []pauseRow{
	{"a set grows", nil, collectionOf("SADD", members(0))},
	{"a sorted set grows", nil, collectionOf("ZADD", scored(0))},
	{"keys are added", nil, addKeys},
	{"keys are deleted", addKeys, deleteKeys},
	{"all keys expire", expiringKeys, waitForEmpty},
	{"UNLINK of a set", collectionOf("SADD", members(0)), command("UNLINK", "key")},
	{"UNLINK of a sorted set", collectionOf("ZADD", scored(0)), command("UNLINK", "key")},
	{"UNLINK of a hash", collectionOf("HSET", scored(0)), command("UNLINK", "key")},
	{"UNLINK of a list", collectionOf("RPUSH", members(0)), command("UNLINK", "key")},
	{"FLUSHALL ASYNC", addKeys, command("FLUSHALL", "ASYNC")},
}

const (
	probeInterval = 200 * time.Microsecond
	cooldown      = time.Second // how long the probe continues after the work, while the server releases memory
	smallBatch    = 20          // elements per command or commands per pipeline, small enough to let other clients run
)

// collectionOf returns a function that loads a collection named "key" with many small commands.
func collectionOf(verb string, element func(int) []string) func(*oracle.Client, int) error {
	return func(c *oracle.Client, n int) error {
		return collection{"key", verb, n, element}.load(c, smallBatch)
	}
}

func command(argv ...string) func(*oracle.Client, int) error {
	return func(c *oracle.Client, _ int) error { return replyErr(c.Do(argv...)) }
}

// returns err, or an error if r is an error reply.
func replyErr(r oracle.Reply, err error) error {
	if err == nil && r.IsError() {
		err = fmt.Errorf("%s", r)
	}
	return err
}

func addKeys(c *oracle.Client, n int) error {
	return pipeline(c, n, func(i int) []string { return []string{"SET", key16(i), testValue(32, i)} })
}

func deleteKeys(c *oracle.Client, n int) error {
	return pipeline(c, n, func(i int) []string { return []string{"DEL", key16(i)} })
}

// expiringKeys adds keys that all expire at the same time, shortly after the last key is added.
func expiringKeys(c *oracle.Client, n int) error {
	if err := addKeys(c, n); err != nil {
		return err
	}
	at := strconv.FormatInt(time.Now().Add(time.Duration(n)*5*time.Microsecond).UnixMilli(), 10)
	return pipeline(c, n, func(i int) []string { return []string{"PEXPIREAT", key16(i), at} })
}

func waitForEmpty(c *oracle.Client, _ int) error {
	for {
		r, err := c.Do("DBSIZE")
		if err != nil {
			return err
		}
		if size, _ := r.Int(); size == 0 {
			return nil
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// pipeline sends n commands in batches of smallBatch.
func pipeline(c *oracle.Client, n int, argv func(i int) []string) error {
	var out []byte
	for i := 0; i < n; {
		out = out[:0]
		sent := min(smallBatch, n-i)
		for range sent {
			out = oracle.AppendCommand(out, argv(i)...)
			i++
		}
		if err := c.Write(out); err != nil {
			return err
		}
		for range sent {
			if err := replyErr(c.Read()); err != nil {
				return err
			}
		}
	}
	return nil
}

// measurePauses writes the table of the probe client's tail latencies.
func measurePauses(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	n := 1_000_000
	if s.quick {
		n /= 5
	}
	var rows string
	for _, row := range pauseRows {
		if !s.wants("pause/" + row.name) {
			continue
		}
		var p99_9, longest [2][]float64
		for round := range s.rounds {
			for slot := range 2 {
				which := (round + slot) % 2
				observed, err := probeDuring(pair[which], row, n)
				if err != nil {
					return fmt.Errorf("%s: %s: %w", pair[which].Name, row.name, err)
				}
				p99_9[which] = append(p99_9[which], ms(observed[len(observed)*999/1000]))
				longest[which] = append(longest[which], ms(observed[len(observed)-1]))
			}
		}
		line := fmt.Sprintf("| pause/%s | %.3f | %.3f | %.3f | %.3f | %.3f | %.3f |", row.name, median(p99_9[0]),
			median(p99_9[1]),
			median(longest[0]), median(longest[1]), slices.Min(longest[0]), slices.Min(longest[1]))
		progress("%s", line)
		rows += line + "\n"
	}
	if rows != "" {
		fmt.Fprintf(w, "\n## Latency during growth, deletion and expiration\n\n"+
			"A second client sends a GET every %.1f ms while the server processes %d elements or keys, and "+
			"for %.0f s afterward. Time during which a CPU core was stalled is excluded. Latencies are in "+
			"milliseconds and are medians of %d rounds. The best max columns show the lowest maximum of any "+
			"round, because other activity on the machine can only increase latency.\n\n"+
			"| row | ours p99.9 | baseline p99.9 | ours max | baseline max | ours best max | "+
			"baseline best max |\n"+
			"|---|--:|--:|--:|--:|--:|--:|\n%s",
			ms(probeInterval), n, cooldown.Seconds(), s.rounds, rows)
	}
	return nil
}

// probeDuring runs the row's work on a new server and returns the probe client's latencies, sorted.
func probeDuring(bin oracle.Binary, row pauseRow, n int) (observed []time.Duration, err error) {
	srv, err := start(bin, nil)
	if err != nil {
		return nil, err
	}
	defer func() {
		if stopErr := srv.stop(); err == nil {
			err = stopErr
		}
	}()
	worker, err := srv.Dial()
	if err != nil {
		return nil, err
	}
	defer worker.Close()
	if row.prepare != nil {
		if err := row.prepare(worker, n); err != nil {
			return nil, err
		}
	}
	return probeLatencies(withCooldown(func() error { return row.work(worker, n) }), srv.Addr, 1)
}

// withCooldown calls fn on a new goroutine, waits for the cooldown period, and then sends fn's result on the returned
// channel.
func withCooldown(fn func() error) <-chan error {
	done := make(chan error, 1)
	go func() {
		err := fn()
		time.Sleep(cooldown)
		done <- err
	}()
	return done
}
