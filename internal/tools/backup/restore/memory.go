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

	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/remote"
)

// A restore may run next to the server that it is meant to help, so its scratch server must not exhaust the machine's
// memory. The figures come from Linux's /proc and /sys. Elsewhere, there is no check.

var errMemory = errors.New("this machine lacks the memory")

const memoryAdvice = "use another machine or --max-memory"

// memoryBudget returns how many bytes a new scratch server may use.
func (o *Options) memoryBudget() int64 {
	if o.MaxMemory > 0 {
		return o.MaxMemory
	}
	return availableMemory() / 10 * 8
}

// checkBaseFits returns an error if the server that wrote a base used more memory than the budget.
func checkBaseFits(base *bufio.Reader, budget int64) error {
	head, _ := base.Peek(base.Size()) // the next read reports an error
	if used := remote.Fields(rdb.PeekAux(head)).Int("used-mem"); used > budget {
		return fmt.Errorf("%w: the source used %d MB, and %d MB are available; %s", errMemory, used/1e6, budget/1e6,
			memoryAdvice)
	}
	return nil
}

// watchMemory kills the server if it outgrows the budget. It also makes it the first victim of the OOM killer.
func (s *scratch) watchMemory(pid int, budget int64) {
	dir := filepath.Join("/proc", strconv.Itoa(pid))
	_ = os.WriteFile(filepath.Join(dir, "oom_score_adj"), []byte("1000"), 0) // the budget applies regardless
	for ; s.ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if kB, _ := readNumber(filepath.Join(dir, "status"), "RssAnon:"); kB<<10 > budget {
			s.abort(fmt.Errorf("%w: the data needs more than the %d MB that are available; %s", errMemory, budget/1e6,
				memoryAdvice))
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
	const root = "/sys/fs/cgroup"
	applyGroup(root+"/memory", "memory.limit_in_bytes", "total_rss ")
	own := readField("/proc/self/cgroup", "0::")
	for dir := filepath.Join(root, own); strings.HasPrefix(dir, root); dir = filepath.Dir(dir) {
		applyGroup(dir, "memory.max", "anon ")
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
