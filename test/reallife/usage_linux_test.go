package reallife

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

const (
	firstMeasured    = 3 // the period after the rolling restart
	samplesPerPeriod = 7
	// The leak check compares a window of periods, which begins with firstCompared, with the last such window.
	firstCompared = 5
	window        = 3
)

// A resource has leveled off if it grows by at most a percentage plus a fixed amount between the two windows.
type resource struct {
	name           string
	unit           int64
	percent, extra int64 // extra is in units
}

var (
	residentMemory = resource{name: "resident KiB", unit: 1 << 10, percent: 10, extra: 4 << 10}
	usedMemory     = resource{name: "used_memory KiB", unit: 1 << 10, extra: 2 << 10}
	// The Raft log is deleted in segments of 16 MiB.
	nodeDisk = resource{name: "disk KiB", unit: 1 << 10, extra: 16 << 10}
	// A merged segment, which has up to a minute of writes even in a short run, is pruned as a whole.
	backupDisk = resource{name: "disk KiB", unit: 1 << 10, percent: 25, extra: 1 << 10}
	// The windows are five periods apart, so these notice a leak of one for each failover.
	goroutines = resource{name: "goroutines", unit: 1, extra: 4}
	openFiles  = resource{name: "file descriptors", unit: 1, extra: 4}
)

// A gauge measures one process's use of a resource.
type gauge struct {
	resource
	owner   string
	read    func() int64
	samples []int64
}

// median returns the median of a number of periods. It ignores peaks, such as those of a snapshot.
func (g *gauge) median(firstPeriod, count int) int64 {
	samples := g.samples[(firstPeriod-firstMeasured)*samplesPerPeriod:][:count*samplesPerPeriod]
	return slices.Sorted(slices.Values(samples))[len(samples)/2]
}

type gauges []*gauge

// watchUsage returns the gauges of the long-lived processes. Reading them fails if a process has been restarted.
func watchUsage(t *testing.T, c *grouptest.Cluster, b *backup) gauges {
	var all gauges
	add := func(owner string, r resource, read func() int64) {
		all = append(all, &gauge{resource: r, owner: owner, read: read})
	}
	for _, g := range c.Shards {
		for i, n := range longLived(g) {
			owner := g.Name() + []string{" leader", " follower"}[i]
			process := n.Process
			add(owner, openFiles, func() int64 { return countFiles(t, process.PID()) })
			add(owner, goroutines, func() int64 { return countGoroutines(t, process) })
			add(owner, nodeDisk, func() int64 { return oracle.DirSize(n.Dir) })
			add(owner, usedMemory, func() int64 {
				client := process.Client(t)
				defer client.Close()
				return client.InfoInt(t, "used_memory")
			})
			add(owner, residentMemory, func() int64 {
				client := process.Client(t)
				defer client.Close()
				client.AwaitAccepted(t, "LOADING", "MEMORY", "PURGE") // garbage would add up to 30 MiB of noise
				return residentBytes(t, process.PID())
			})
		}
	}
	add("backup", openFiles, func() int64 { return countFiles(t, b.pid) })
	add("backup", residentMemory, func() int64 { return residentBytes(t, b.pid) })
	add("backup", backupDisk, func() int64 { return oracle.DirSize(b.repository) + oracle.DirSize(b.spool) })
	slices.SortStableFunc(all, func(a, b *gauge) int { return strings.Compare(a.name, b.name) })
	return all
}

func residentBytes(t *testing.T, pid int) int64 {
	size, err := oracle.RSS(pid)
	check(t, err)
	return size
}

func countFiles(t *testing.T, pid int) int64 {
	count, err := oracle.OpenFiles(pid)
	check(t, err)
	return int64(count)
}

// countGoroutines counts the stacks that a server logs on SIGALRM.
func countGoroutines(t *testing.T, s *oracle.Server) int64 {
	start := len(s.Log.String())
	check(t, syscall.Kill(s.PID(), syscall.SIGALRM))
	var stacks string
	oracle.Eventually(t, "the stacks in the log", func() (complete bool) {
		stacks, _, complete = strings.Cut(s.Log.String()[start:], "\n--------\n")
		return complete
	})
	count := strings.Count(stacks, "\ngoroutine ")
	if count == 0 {
		t.Fatalf("the log shows no goroutines:\n%s", stacks)
	}
	return int64(count)
}

// fillBuffers fills each node's replication backlog and its cache of log entries, of 8 MiB each. The application would
// take minutes for that, which looks like a leak in a short run.
func fillBuffers(t *testing.T, c *grouptest.Cluster) {
	value := strings.Repeat("x", 64<<10)
	filled := map[*grouptest.Group]bool{}
	for slot := 0; slot < crc.Slots; slot += 1024 {
		g := c.Owner(t, slot)
		if filled[g] {
			continue
		}
		filled[g] = true
		for range (8 << 20) / len(value) {
			g.Must(t, "SET", crc.SlotTag(slot), value, "EX", "1")
		}
	}
}

// measureUntil takes the samples of one period.
func (all gauges) measureUntil(end time.Time) {
	for left := samplesPerPeriod; left > 0; left-- {
		time.Sleep(max(time.Until(end)/time.Duration(left), time.Second/2))
		for _, g := range all {
			g.samples = append(g.samples, g.read()/g.unit)
		}
	}
}

func (all gauges) checkLevel(t *testing.T) {
	for _, g := range all {
		early, late := g.median(firstCompared, window), g.median(periods-window+1, window)
		if limit := early + early*g.percent/100 + g.extra; late > limit {
			t.Errorf("%s: %s grew from %d to %d, want at most %d", g.owner, g.name, early, late, limit)
		}
	}
}

func (all gauges) log(t *testing.T) {
	var table strings.Builder
	fmt.Fprintf(&table, "%-29s", "period")
	for number := firstMeasured; number <= periods; number++ {
		fmt.Fprintf(&table, "%7d", number)
	}
	for _, g := range all {
		fmt.Fprintf(&table, "\n%-17s%-12s", g.name, g.owner)
		for i := range len(g.samples) / samplesPerPeriod {
			fmt.Fprintf(&table, "%7d", g.median(firstMeasured+i, 1))
		}
	}
	t.Logf("median use of resources:\n%s", &table)
}
