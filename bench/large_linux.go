package main

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"

	"vermilion/test/oracle"
)

// largeData describes a very large data set and the operations to run on it while a probe client measures latency.
type largeData struct {
	name  string
	load  func(c *oracle.Client, n int) error
	n     int
	steps []largeStep
}

// largeStep is one operation on the data set. Its run function returns once the operation has finished or is running in
// the background.
type largeStep struct {
	name string
	run  func(srv *server, c *oracle.Client) error
}

var collectionSteps = []largeStep{
	{"RENAME", commandStep("RENAME", "key", "live")},
	{"COPY", commandStep("COPY", "live", "copy")},
	{"save", saveLarge},
	{"full sync", syncLarge},
	{"DEL", commandStep("DEL", "live")},
	{"expiry", expireLarge},
}

var largeRows = []largeData{
	{"set", collectionOf("SADD", members(0)), 10_000_000, collectionSteps},
	{"sorted set", collectionOf("ZADD", scored(0)), 10_000_000, collectionSteps},
	{"hash", collectionOf("HSET", scored(0)), 10_000_000, collectionSteps},
	{"list", collectionOf("RPUSH", members(0)), 10_000_000, collectionSteps},
	{"keys", addKeys, 20_000_000, []largeStep{
		{"save", saveLarge}, {"full sync", syncLarge}, {"FLUSHALL", commandStep("FLUSHALL")},
	}},
}

// returns a step function that sends the command argv.
func commandStep(argv ...string) func(*server, *oracle.Client) error {
	return func(_ *server, c *oracle.Client) error { return replyErr(c.Do(argv...)) }
}

func saveLarge(_ *server, c *oracle.Client) error { return saveInBackground(c) }

// syncLarge requests a full synchronization, as a new replica does.
func syncLarge(srv *server, _ *oracle.Client) error {
	cli := exec.Command("redis-cli", "-s", srv.Addr, "--rdb", filepath.Join(srv.dir, "copy.rdb"))
	if out, err := cli.CombinedOutput(); err != nil {
		return fmt.Errorf("redis-cli --rdb: %w: %s", err, out)
	}
	return nil
}

func expireLarge(_ *server, c *oracle.Client) error {
	if err := replyErr(c.Do("PEXPIRE", "copy", "1")); err != nil {
		return err
	}
	return waitForEmpty(c, 0)
}

// measureLarge writes the table of the probe client's maximum latency during operations on very large data sets.
func measureLarge(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	var rows string
	for _, data := range largeRows {
		if !s.wants("large/" + data.name) {
			continue
		}
		if s.quick {
			data.n /= 20
		}
		var longest [2][]float64
		for i, bin := range pair {
			var err error
			if longest[i], err = data.maxLatencies(bin); err != nil {
				return fmt.Errorf("%s: %s: %w", bin.Name, data.name, err)
			}
		}
		for i, name := range data.stepNames() {
			line := fmt.Sprintf("| large/%s, %s | %.2f | %.2f |", data.name, name, longest[0][i], longest[1][i])
			progress("%s", line)
			rows += line + "\n"
		}
	}
	if rows != "" {
		fmt.Fprintf(w, "\n## Latency with very large data sets\n\n"+
			"Maximum latency in milliseconds of a GET that a second client sends every %.1f ms, while the server "+
			"processes 20 million keys or one collection of 10 million elements, and for %.0f s afterward. Pauses "+
			"of a whole CPU core, such as those that a hypervisor imposes, are subtracted. A watchdog thread on "+
			"each core detects them by waking up late. Each row names the data and the operation: load writes the "+
			"data with commands, save is a background save, full sync sends a snapshot as for a new replica, and "+
			"expiry lets a copy of the collection expire. The results are from a single round.\n\n"+
			"| row | ours | baseline |\n"+
			"|---|--:|--:|\n%s",
			ms(probeInterval), cooldown.Seconds(), rows)
	}
	return nil
}

func (d *largeData) stepNames() []string {
	names := []string{"load"}
	for _, step := range d.steps {
		names = append(names, step.name)
	}
	return names
}

// maxLatencies returns the probe client's maximum latency, in milliseconds, during the load and during each step.
func (d *largeData) maxLatencies(bin oracle.Binary) (longest []float64, err error) {
	srv, err := startHighPriority(bin, nil, "--repl-diskless-sync-delay", "0")
	if err != nil {
		return nil, err
	}
	defer srv.stop()
	c, err := srv.Dial()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	load := largeStep{"load", func(_ *server, c *oracle.Client) error { return d.load(c, d.n) }}
	steps := append([]largeStep{load}, d.steps...)
	for _, step := range steps {
		observed, err := probeLatencies(withCooldown(func() error { return step.run(srv, c) }), srv.Addr, 1)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		longest = append(longest, ms(observed[len(observed)-1]))
		progress("%s: %s, %s: %.2f ms", bin.Name, d.name, step.name, longest[len(longest)-1])
	}
	return longest, nil
}
