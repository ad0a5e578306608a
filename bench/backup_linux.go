package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"vermilion/test/oracle"
)

// backupBench measures redis-backup against its targets.
type backupBench struct {
	ours    oracle.Binary
	program string // the path of redis-backup
	rounds  int
	keys    int // the size of the dataset under a saturated server
	writes  int // the number of SET commands in one run of the load
}

// measureBackup writes the table of continuous backup.
func measureBackup(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	b := &backupBench{ours: pair[0], rounds: s.rounds, keys: 5_000_000, writes: 5_000_000}
	if s.quick {
		b.keys, b.writes = 2_000_000, 1_000_000
	}
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var rows strings.Builder
	for _, row := range []struct {
		name, target string
		measure      func() (string, error)
	}{
		{"backup/restorable", "2 s", b.restorable},
		{"backup/memory", "150 MiB", b.memory},
		{"backup/server-cpu", "ratio 1", b.serverCPU},
		{"backup/restore", "ratio 1.5", b.restore},
	} {
		if !s.wants(row.name) {
			continue
		}
		if err := b.build(dir); err != nil {
			return err
		}
		result, err := row.measure()
		if err != nil {
			return fmt.Errorf("%s: %w", row.name, err)
		}
		line := fmt.Sprintf("| %s | %s | %s |", row.name, result, row.target)
		progress("%s", line)
		rows.WriteString(line + "\n")
	}
	if rows.Len() != 0 {
		fmt.Fprintf(w, "\n## Continuous backup\n\nThe repository is a local directory. The load is pipelined `SET` "+
			"with 100-byte values.\n\n| row | measured | target: at most |\n|---|---|---|\n%s", rows.String())
	}
	return nil
}

// build builds redis-backup in dir, unless it has been built.
func (b *backupBench) build(dir string) error {
	if b.program != "" {
		return nil
	}
	b.program = filepath.Join(dir, "redis-backup")
	build := exec.Command("go", "build", "-o", b.program, "vermilion/cmd/redis-backup")
	if text, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("building redis-backup: %w\n%s", err, text)
	}
	return nil
}

// startSource starts a server on a TCP port.
func (b *backupBench) startSource(args ...string) (*server, error) {
	return startTCP(b.ours, nil, append([]string{"--repl-diskless-sync-delay", "0", "--io-threads", "1"}, args...)...)
}

// saturate runs the load against a server.
func (b *backupBench) saturate(source *server) (sample, error) {
	command := []string{"SET", "key:__rand_int__", strings.Repeat("__rand_int__", 8) + "1234"}
	return load{args: command, n: b.writes, pipeline: 32, conns: 16}.drive(source)
}

// recording is a running redis-backup.
type recording struct {
	*exec.Cmd
	source     *server
	repository string
}

// record starts redis-backup, and waits until the dataset is restorable.
func (b *backupBench) record(source *server) (*recording, error) {
	dir, err := os.MkdirTemp(source.dir, "backup")
	if err != nil {
		return nil, err
	}
	r := &recording{source: source, repository: filepath.Join(dir, "repository")}
	r.Cmd = exec.Command(b.program, "run", "--spool", filepath.Join(dir, "spool"), source.Addr, r.repository)
	r.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := r.Start(); err != nil {
		return nil, err
	}
	if _, err := r.catchUp(); err != nil {
		r.stop()
		return nil, err
	}
	return r, nil
}

func (r *recording) stop() {
	_ = r.Process.Kill() // fails if it has exited
	_ = r.Wait()         // only reports the signal
}

// catchUp returns how long it takes until the writes made so far are restorable, as "redis-backup list" tells.
func (r *recording) catchUp() (time.Duration, error) {
	began := time.Now()
	offset, err := r.source.number("master_repl_offset")
	if err != nil {
		return 0, err
	}
	for ; time.Since(began) < 2*time.Minute; time.Sleep(20 * time.Millisecond) {
		var list struct{ Ranges []struct{ Last string } }
		text, _ := exec.Command(r.Path, "list", "--json", r.repository).Output() // fails until there is a repository
		if json.Unmarshal(text, &list) != nil || len(list.Ranges) == 0 {
			continue
		}
		_, last, _ := strings.Cut(list.Ranges[len(list.Ranges)-1].Last, ":")
		if stored, err := strconv.ParseInt(last, 10, 64); err == nil && stored >= offset {
			return time.Since(began), nil
		}
	}
	return 0, fmt.Errorf("the offset %d does not become restorable", offset)
}

// number returns an integer field of INFO.
func (s *server) number(field string) (int64, error) {
	c, err := s.Dial()
	if err != nil {
		return 0, err
	}
	defer c.Close()
	return infoField(c, field)
}

// restorable measures the time from a write until it can be restored.
func (b *backupBench) restorable() (string, error) {
	source, err := b.startSource()
	if err != nil {
		return "", err
	}
	defer stopAll([]*server{source})
	r, err := b.record(source)
	if err != nil {
		return "", err
	}
	defer r.stop()
	delays := make([]float64, 10)
	for i := range delays {
		time.Sleep(time.Duration(i) * 100 * time.Millisecond) // to hit every phase of the program's cycle
		if _, err := source.do("INCR", "counter"); err != nil {
			return "", err
		}
		delay, err := r.catchUp()
		if err != nil {
			return "", err
		}
		delays[i] = delay.Seconds()
	}
	return fmt.Sprintf("median %.2f s, maximum %.2f s of %d writes",
		median(delays), slices.Max(delays), len(delays)), nil
}

// memory measures the program's peak memory while it takes a base and then follows a saturated server.
func (b *backupBench) memory() (string, error) {
	source, err := b.startSource()
	if err != nil {
		return "", err
	}
	defer stopAll([]*server{source})
	if _, err := source.do("DEBUG", "POPULATE", strconv.Itoa(b.keys), "old", "100"); err != nil {
		return "", err
	}
	r, err := b.record(source)
	if err != nil {
		return "", err
	}
	result, loadErr := b.saturate(source)
	delay, catchUpErr := r.catchUp()
	r.stop()
	used, infoErr := source.number("used_memory")
	if err := cmp.Or(loadErr, catchUpErr, infoErr); err != nil {
		return "", err
	}
	peakKiB := r.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
	return fmt.Sprintf("%d MiB for a server with %d MiB and %.0f writes/s; the last write was restorable after %.1f s",
		peakKiB>>10, used>>20, result.rps, delay.Seconds()), nil
}

// serverCPU compares the server's CPU time for a write with a backup attached, and with a replica.
func (b *backupBench) serverCPU() (string, error) {
	var backup, replica, ratios []float64
	for range b.rounds {
		withBackup, err := b.cpuWith(func(source *server) (func(), error) {
			r, err := b.record(source)
			return func() { r.stop() }, err
		})
		if err != nil {
			return "", err
		}
		withReplica, err := b.cpuWith(b.startReplica)
		if err != nil {
			return "", err
		}
		backup = append(backup, withBackup)
		replica = append(replica, withReplica)
		ratios = append(ratios, withBackup/withReplica)
	}
	return fmt.Sprintf("%.2f us per write with a backup, %.2f us with a replica; ratio %.2f",
		median(backup), median(replica), median(ratios)), nil
}

// cpuWith returns the CPU time per write, in microseconds, of a new server to which attach connects a follower.
func (b *backupBench) cpuWith(attach func(source *server) (stop func(), err error)) (float64, error) {
	source, err := b.startSource()
	if err != nil {
		return 0, err
	}
	defer stopAll([]*server{source})
	stop, err := attach(source)
	if err != nil {
		return 0, err
	}
	defer stop()
	result, err := b.saturate(source)
	return result.cpu, err
}

// startReplica starts a replica of source, and waits until it is online.
func (b *backupBench) startReplica(source *server) (stop func(), err error) {
	replica, err := b.startSource("--replicaof", source.HostPort())
	if err != nil {
		return nil, err
	}
	stop = func() { stopAll([]*server{replica}) }
	if reply, err := source.do("WAIT", "1", "20000"); err != nil || string(reply.Text) != "1" {
		stop()
		return nil, fmt.Errorf("the replica does not come online: %s, %v", reply, err)
	}
	return stop, nil
}

// restore compares a restore to an RDB file with loading an AOF that holds the same commands.
func (b *backupBench) restore() (string, error) {
	source, err := b.startSource("--appendonly", "yes", "--auto-aof-rewrite-percentage", "0")
	if err != nil {
		return "", err
	}
	defer stopAll([]*server{source})
	r, err := b.record(source)
	if err != nil {
		return "", err
	}
	_, loadErr := b.saturate(source)
	_, catchUpErr := r.catchUp()
	r.stop()
	if err := cmp.Or(loadErr, catchUpErr); err != nil {
		return "", err
	}
	var restores, loads, ratios []float64
	for range b.rounds {
		began := time.Now()
		restore := exec.Command(b.program, "restore", r.repository, "--server", b.ours.Path,
			"--replace", "--output", filepath.Join(source.dir, "restored.rdb"))
		if text, err := restore.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%w\n%s", err, text)
		}
		restoreTime := time.Since(began).Seconds()
		loadTime, err := timeOfLoading(source)
		if err != nil {
			return "", err
		}
		restores = append(restores, restoreTime)
		loads = append(loads, loadTime)
		ratios = append(ratios, restoreTime/loadTime)
	}
	return fmt.Sprintf("%.2f s for %d writes, %.2f s to load them from an AOF; ratio %.2f",
		median(restores), b.writes, median(loads), median(ratios)), nil
}

// timeOfLoading makes a server load its AOF again, and returns the time in seconds.
func timeOfLoading(s *server) (float64, error) {
	began := time.Now()
	_, err := s.do("DEBUG", "LOADAOF")
	return time.Since(began).Seconds(), err
}
