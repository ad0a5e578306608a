package main

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

const (
	// defaultSave is the servers' default for save, which startWith turns off.
	defaultSave = "3600 1 300 100 60 10000"
	// savePeriod is how often these rules save under a steady load of writes.
	savePeriod = time.Minute
	// minOutgrownJournal is the default of auto-aof-rewrite-min-size.
	minOutgrownJournal = 64 << 20
	// pollPeriod is how often INFO is asked whether a snapshot has ended.
	pollPeriod = 20 * time.Millisecond
)

// withDefaults returns a copy of b whose servers have the default save rules. Its tables get a column for the first of
// the other servers with an AOF, which protects writes as the journal does.
func (b *bench) withDefaults() *bench {
	d, logging := *b, b.servers[1]
	logging.Name += " with AOF"
	logging.Args = append(slices.Clone(logging.Args), "--appendonly", "yes")
	d.servers, d.hasDefaults = append(slices.Clone(b.servers), logging), true
	return &d
}

// inBothSettings returns the tables of measure with the default settings, and then with save "".
func (b *bench) inBothSettings(measure func(*bench) (*table, error)) ([]*table, error) {
	first, err := measure(b.withDefaults())
	if err != nil {
		return nil, err
	}
	second, err := measure(b)
	if err != nil {
		return nil, err
	}
	second.caption, second.chart = "The same with `save \"\"`.", nil
	return []*table{first, second}, nil
}

// withSnapshots returns the result of load, which is the CPU time of each of n operations in microseconds. For a server
// with save rules, it adds child processes, and the load's share of a snapshot: one is due each minute, or sooner if
// the journal outgrows the last one.
func (s *server) withSnapshots(n int, load func() (float64, error)) (float64, error) {
	if !s.hasSaveRules {
		return load()
	}
	var took time.Duration
	writing, err := s.cpuUntilIdle(func() error {
		began := time.Now()
		_, err := load()
		took = time.Since(began)
		return err
	})
	if err != nil {
		return 0, err
	}
	info, err := s.info()
	if err != nil || info["rdb_changes_since_last_save"] == 0 {
		return writing / float64(n), err
	}
	saving, err := s.cpuUntilIdle(s.save)
	file, statErr := os.Stat(filepath.Join(s.Dir, "dump.rdb"))
	if err = cmp.Or(err, statErr); err != nil {
		return 0, err
	}
	share := max(took.Seconds()/savePeriod.Seconds(),
		info["journal_current_size"]/float64(max(file.Size(), minOutgrownJournal)))
	return (writing + share*saving) / float64(n), nil
}

// save starts a background save. A rule or a rewrite of the AOF may have started a child just before.
func (s *server) save() error {
	for ; ; time.Sleep(pollPeriod) {
		r, err := s.client.Do("BGSAVE")
		if !r.IsErrorWith("already in progress") && !r.IsErrorWith("Another child process") {
			return replyErr(r, err)
		}
	}
}

// cpuUntilIdle returns the microseconds of CPU time that the server and its children use for work, and for the snapshot
// or rewrite that may be running afterwards.
func (s *server) cpuUntilIdle(work func() error) (float64, error) {
	children := func(info map[string]float64) float64 {
		return 1e6 * (info["used_cpu_user_children"] + info["used_cpu_sys_children"])
	}
	before, err := s.info()
	if err != nil {
		return 0, err
	}
	var after map[string]float64
	own, err := cpuPer(s.PID(), 1, func() (err error) {
		for err = work(); err == nil; time.Sleep(pollPeriod) {
			if after, err = s.info(); after["rdb_bgsave_in_progress"]+after["aof_rewrite_in_progress"] == 0 {
				break
			}
		}
		return err
	})
	return own + children(after) - children(before), err
}

// info returns the numbers in the sections of INFO on persistence and CPU time.
func (s *server) info() (map[string]float64, error) {
	r, err := s.do("INFO", "persistence", "cpu")
	numbers := map[string]float64{}
	for line := range bytes.Lines(r.Text) {
		name, value, _ := bytes.Cut(bytes.TrimSpace(line), []byte(":"))
		if number, err := strconv.ParseFloat(string(value), 64); err == nil {
			numbers[string(name)] = number
		}
	}
	return numbers, err
}
