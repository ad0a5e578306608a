package process

import (
	"errors"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// RunOn lets all threads of the process run on the CPUs of a list only, and returns how many of them there are. If it
// fails, some threads may keep to the list already.
func RunOn(list string) (cpus int, err error) {
	numbers, err := parseCPUs(list)
	if err != nil {
		return 0, err
	}
	var set unix.CPUSet
	for _, cpu := range numbers {
		set.Set(cpu)
	}
	// A new thread has the CPUs of the one that began it. So when no thread is left that was not seen, none can come.
	seen := map[string]bool{}
	for before := -1; before < len(seen); {
		before = len(seen)
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return 0, err
		}
		for _, t := range threads {
			id, _ := strconv.Atoi(t.Name()) // the kernel's own text
			if seen[t.Name()] {
				continue
			}
			if err := unix.SchedSetaffinity(id, &set); err != nil && !errors.Is(err, unix.ESRCH) { // that one has ended
				return 0, os.NewSyscallError("sched_setaffinity", err)
			}
			seen[t.Name()] = true
		}
	}
	if err := unix.SchedGetaffinity(0, &set); err != nil { // without CPUs that the machine does not have
		return 0, os.NewSyscallError("sched_getaffinity", err)
	}
	runtime.SetDefaultGOMAXPROCS()
	return set.Count(), nil
}
