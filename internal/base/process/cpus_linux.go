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
	// Threads may be created during the scan, so repeat it until it finds no new thread. Any later thread inherits the
	// affinity from its creator.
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
	// read the set back, because the kernel drops CPUs that do not exist
	if err := unix.SchedGetaffinity(0, &set); err != nil {
		return 0, os.NewSyscallError("sched_getaffinity", err)
	}
	runtime.SetDefaultGOMAXPROCS()
	return set.Count(), nil
}
