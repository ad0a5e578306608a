package restore

import (
	"bufio"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/cgroup"
	"vermilion/internal/base/fsys"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/remote"
)

// A restore may run next to the server that it is meant to help, so its scratch server must not exhaust the machine's
// memory. If it would, it is replaced by one with a tier. The figures come from Linux's /proc and /sys. Elsewhere,
// there is no check.

var errMemory = errors.New("this machine lacks the memory")

const (
	memoryAdvice = "use another machine or --max-memory"
	minTierSize  = 64 << 20
)

// memoryBudget returns how many bytes a new scratch server may use.
func (o *Options) memoryBudget() int64 {
	if o.MaxMemory > 0 {
		return o.MaxMemory
	}
	return availableMemory() / 10 * 8
}

// usedMemory returns the memory that the server that wrote a base would have used without a tier.
func usedMemory(base *bufio.Reader) int64 {
	head, _ := base.Peek(base.Size()) // the next read reports an error
	return remote.Fields(rdb.PeekAux(head)).Int("used-mem")
}

// tierArgs returns the options that give a scratch server a tier in dir. Half of the budget is left for what cannot be
// cold, and half of the free disk space for other programs.
func tierArgs(dir string, budget int64) ([]string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	free, _ := fsys.OS.Available(dir) // 0 if it is unknown
	probe, err := os.CreateTemp(dir, "redis-backup-")
	if err == nil {
		err = errors.Join(probe.Close(), os.Remove(probe.Name()))
	}
	if err == nil && free/2 < minTierSize {
		err = fmt.Errorf("%s has only %d MB free", dir, free/1e6)
	}
	if err != nil {
		return nil, fmt.Errorf("%w, and cannot keep values on disk instead: %w; pass another --tier-dir",
			errMemory, err)
	}
	return []string{
		"--maxmemory", strconv.FormatInt(budget/2, 10),
		"--tier-dir", dir, "--tier-max-size", strconv.FormatInt(free/2, 10),
	}, nil
}

// watchMemory kills the server if it outgrows the budget. It also makes it the first victim of the OOM killer.
func (s *scratch) watchMemory(pid int, budget int64) {
	dir := filepath.Join("/proc", strconv.Itoa(pid))
	_ = os.WriteFile(filepath.Join(dir, "oom_score_adj"), []byte("1000"), 0) // the budget applies regardless
	for ; s.ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if kB, _ := readNumber(filepath.Join(dir, "status"), "RssAnon:"); kB<<10 > budget {
			s.abort(fmt.Errorf("%w: what does not go to --tier-dir needs more than the %d MB that are available; %s",
				errMemory, budget/1e6, memoryAdvice))
		}
	}
}

// availableMemory returns how many more bytes the machine and the control groups of this process allow.
func availableMemory() int64 {
	available := int64(math.MaxInt64)
	if kB, ok := readNumber("/proc/meminfo", "MemAvailable:"); ok {
		available = kB << 10
	}
	applyGroup := func(dir, limitFile, usageField string) {
		if limit, ok := readNumber(filepath.Join(dir, limitFile), ""); ok {
			used, _ := readNumber(filepath.Join(dir, "memory.stat"), usageField) // without the page cache
			available = min(available, limit-used)
		}
	}
	for _, dir := range cgroup.Dirs("/", "memory") {
		applyGroup(dir, "memory.limit_in_bytes", "total_rss ")
		applyGroup(dir, "memory.max", "anon ")
		applyGroup(dir, "memory.high", "anon ")
	}
	return available
}

// readField returns the word after the prefix in the first line of a file that has it, or "".
func readField(path, prefix string) string {
	text, _ := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			word, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			return word
		}
	}
	return ""
}

func readNumber(path, prefix string) (int64, bool) {
	n, err := strconv.ParseInt(readField(path, prefix), 10, 64)
	return n, err == nil
}
