package cores

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/fstest"
	"time"
)

// TestLimit checks that the limit is the smallest quota of all ancestor cgroups, for cgroup v1 and v2.
func TestLimit(t *testing.T) {
	for _, c := range []struct {
		name  string
		files map[string]string
		want  float64
	}{
		{"no files", nil, 0},
		{"a container", map[string]string{
			"proc/self/cgroup":      "0::/\n",
			"sys/fs/cgroup/cpu.max": "150000 100000\n",
		}, 1.5},
		{"no limit", map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/cpu.max": "max 100000\n"}, 0},
		{"as many as there are", map[string]string{
			"proc/self/cgroup":      "0::/\n",
			"sys/fs/cgroup/cpu.max": "400000 100000\n",
		}, 0},
		{"a service", map[string]string{
			"proc/self/cgroup":                                   "0::/system.slice/redis.service\n",
			"sys/fs/cgroup/system.slice/cpu.max":                 "50000 100000\n",
			"sys/fs/cgroup/system.slice/redis.service/cpu.max":   "200000 100000\n",
			"sys/fs/cgroup/system.slice/another.service/cpu.max": "10000 100000\n",
		}, 0.5},
		{"version 1, in a container that can't see its own group", map[string]string{
			"proc/self/cgroup":                    "5:cpuset:/x\n4:cpu,cpuacct:/docker/1234\n0::/\n",
			"sys/fs/cgroup/cpu/cpu.cfs_quota_us":  "25000\n",
			"sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
		}, 0.25},
		{"version 1 without a limit", map[string]string{
			"proc/self/cgroup":                    "4:cpu:/\n",
			"sys/fs/cgroup/cpu/cpu.cfs_quota_us":  "-1\n",
			"sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
		}, 0},
	} {
		root := t.TempDir()
		for name, text := range c.files {
			path := filepath.Join(root, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got := cgroupLimit(root, 4); got != c.want {
			t.Errorf("%s: the limit is %v cores, want %v", c.name, got, c.want)
		}
	}
}

// TestUsable checks that a quota is rounded up, and counts only if it is lower than the number of CPUs.
func TestUsable(t *testing.T) {
	for quota, want := range map[string]int{
		"50000": 1, "100000": 1, "110000": min(2, runtime.NumCPU()), "max": runtime.NumCPU(),
	} {
		root := t.TempDir()
		files := fstest.MapFS{
			"proc/self/cgroup":      {Data: []byte("0::/\n")},
			"sys/fs/cgroup/cpu.max": {Data: []byte(quota + " 100000\n")},
		}
		if err := os.CopyFS(root, files); err != nil {
			t.Fatal(err)
		}
		if got := readUsable(root); got != want {
			t.Errorf("quota %s: %d usable cores, want %d", quota, got, want)
		}
	}
}

// TestAllowance checks that background work leaves part of the quota unused, and still progresses if other threads
// exceed that part.
func TestAllowance(t *testing.T) {
	const step = 100 * time.Microsecond
	for _, c := range []struct{ limit, others, minShare, maxShare float64 }{
		{limit: 0.5, others: 0, minShare: 0.35, maxShare: 0.4},
		{limit: 0.5, others: 0.2, minShare: 0.15, maxShare: 0.2},
		{limit: 0.5, others: 0.9, minShare: 0.05, maxShare: 0.1},
		{limit: 1.5, others: 0, minShare: 1, maxShare: 1},
	} {
		a := allowance{limit: c.limit}
		var now, worked time.Duration
		for now < time.Second {
			worked += step
			now += step
			now += a.pauseFor(now, worked+time.Duration(c.others*float64(now)))
		}
		if share := float64(worked) / float64(now); share < c.minShare || share > c.maxShare {
			t.Errorf("limit %v, others use %v: the background has %.2f of a core, want %v to %v",
				c.limit, c.others, share, c.minShare, c.maxShare)
		}
	}
}
