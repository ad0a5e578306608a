package process

import (
	"errors"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// SetAffinity restricts all threads of the process to the CPUs in list, and returns the number of usable CPUs. If it
// fails, some threads may already be restricted.
func SetAffinity(list string) (cpus int, err error) {
	numbers, err := parseCPUs(list)
	if err != nil {
		return 0, err
	}
	var set unix.CPUSet
	for _, cpu := range numbers {
		set.Set(cpu)
	}
	// A new thread inherits the affinity of its creator, so it is enough to repeat until no new thread appears.
	seen := map[string]bool{}
	for prevCount := -1; prevCount < len(seen); {
		prevCount = len(seen)
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return 0, err
		}
		for _, t := range threads {
			id, _ := strconv.Atoi(t.Name()) // always a number
			if seen[t.Name()] {
				continue
			}
			// ESRCH: the thread has exited
			if err := unix.SchedSetaffinity(id, &set); err != nil && !errors.Is(err, unix.ESRCH) {
				return 0, os.NewSyscallError("sched_setaffinity", err)
			}
			seen[t.Name()] = true
		}
	}
	if err := unix.SchedGetaffinity(0, &set); err != nil { // excludes CPUs that the machine does not have
		return 0, os.NewSyscallError("sched_getaffinity", err)
	}
	runtime.SetDefaultGOMAXPROCS()
	return set.Count(), nil
}
