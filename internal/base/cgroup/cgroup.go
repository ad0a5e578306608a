// Package cgroup finds the Linux control groups whose limits apply to this process.
package cgroup

import (
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Dirs returns the directories of the process's cgroups and of all their ancestors, innermost first: those of the given
// controller in version 1, and those of version 2. It reads the files below the directory root, which is "/" except in
// tests. Inside a container, some of the directories may not exist. On other systems, there are none.
func Dirs(root, controller string) (dirs []string) {
	groups, _ := os.ReadFile(path.Join(root, "proc/self/cgroup"))
	// a line is like "3:cpu,cpuacct:/a/b" in version 1, or "0::/a/b" in version 2
	for line := range strings.Lines(string(groups)) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(f) != 3 {
			continue
		}
		mount := path.Join(root, "sys/fs/cgroup")
		if f[0] != "0" {
			if !slices.Contains(strings.Split(f[1], ","), controller) {
				continue
			}
			mount = path.Join(mount, controller)
		}
		for group := path.Clean("/" + f[2]); ; group = path.Dir(group) {
			dirs = append(dirs, path.Join(mount, group))
			if group == "/" {
				break
			}
		}
	}
	return dirs
}

// lowest returns the lowest number in the files of the given names in dirs, or limit if that is lower. A file that is
// missing, or says "max", sets no limit.
func lowest(limit int64, dirs []string, names ...string) int64 {
	for _, dir := range dirs {
		for _, name := range names {
			text, _ := os.ReadFile(path.Join(dir, name))
			if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
				limit = min(limit, n)
			}
		}
	}
	return limit
}

// Memory returns how many bytes of physical memory the process may use on a machine that has ram and swap bytes, and
// how many it may use together with swap.
func Memory(root string, ram, swap int64) (physical, total int64) {
	dirs := Dirs(root, "memory")
	// Above memory.high, the kernel slows the process down until it is as good as stopped.
	physical = lowest(ram, dirs, "memory.max", "memory.high", "memory.limit_in_bytes")
	total = physical + lowest(swap, dirs, "memory.swap.max")
	return physical, lowest(total, dirs, "memory.memsw.limit_in_bytes")
}
