package cgroup

import (
	"os"
	"path/filepath"
	"testing"
)

func TestMemory(t *testing.T) {
	const ram, swap = 8000, 500
	const service = "sys/fs/cgroup/system.slice/redis.service/"
	for name, c := range map[string]struct {
		files           map[string]string
		physical, total int64
	}{
		"no cgroups": {nil, ram, ram + swap},
		"container": {map[string]string{
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "1000\n", "sys/fs/cgroup/memory.swap.max": "0\n",
		}, 1000, 1000},
		"service": {map[string]string{
			"proc/self/cgroup":     "0::/system.slice/redis.service\n",
			service + "memory.max": "2000\n", service + "memory.swap.max": "max\n",
			"sys/fs/cgroup/system.slice/other.service/memory.max": "10\n",
		}, 2000, 2000 + swap},
		"MemoryHigh": {map[string]string{
			"proc/self/cgroup":     "0::/system.slice/redis.service\n",
			service + "memory.max": "2000\n", service + "memory.high": "1500\n",
		}, 1500, 1500 + swap},
		"slice": {map[string]string{
			"proc/self/cgroup":     "0::/system.slice/redis.service\n",
			service + "memory.max": "max\n", "sys/fs/cgroup/system.slice/memory.max": "3000\n",
		}, 3000, 3000 + swap},
		"version 1": {map[string]string{
			"proc/self/cgroup":                                     "5:cpu:/x\n4:memory:/a/b\n0::/\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes":           "9223372036854771712\n",
			"sys/fs/cgroup/memory/x/memory.limit_in_bytes":         "10\n",
			"sys/fs/cgroup/memory/a/b/memory.limit_in_bytes":       "4000\n",
			"sys/fs/cgroup/memory/a/b/memory.memsw.limit_in_bytes": "4100\n",
		}, 4000, 4100},
	} {
		root := t.TempDir()
		for file, text := range c.files {
			file = filepath.Join(root, file)
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if physical, total := Memory(root, ram, swap); physical != c.physical || total != c.total {
			t.Errorf("%s: %d bytes, and %d with swap; want %d and %d", name, physical, total, c.physical, c.total)
		}
	}
}
