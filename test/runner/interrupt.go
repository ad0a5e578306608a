package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
)

// interruptTree sends SIGINT to the process root and SIGTERM to all its descendants, and returns the descendants. They
// must be signaled directly because the go command does not forward signals: after an interrupt it only waits for its
// children and removes its temporary files.
//
// Giving each command its own process group would be simpler, but has two drawbacks. sudo could not prompt for a
// password, and the command would miss the signals that a terminal or supervisor sends to the runner's process group.
func interruptTree(root *os.Process) ([]*os.Process, error) {
	// List the descendants twice: before the interrupt, because root may exit right after it, and afterward, because
	// root may have started more children in between.
	pids := descendants(root.Pid)
	rootErr := root.Signal(os.Interrupt)
	pids = append(pids, descendants(root.Pid)...)
	slices.Sort(pids)
	var signaled []*os.Process
	for _, pid := range slices.Compact(pids) {
		p, err := os.FindProcess(pid)
		if err != nil {
			continue
		}
		p.Signal(syscall.SIGTERM) // ignore the error: the process may already have exited
		signaled = append(signaled, p)
	}
	return signaled, rootErr
}

// descendants returns the PIDs of all descendants of the process root. It returns nil on systems without Linux's /proc.
func descendants(root int) []int {
	children := map[int][]int{}
	folders, _ := filepath.Glob("/proc/[0-9]*")
	for _, folder := range folders {
		stat, err := os.ReadFile(filepath.Join(folder, "stat"))
		if err != nil {
			continue // the process has exited
		}
		// The format is "pid (name) state parent ...", and the name may contain anything.
		var state string
		var parent int
		// After a failure, parent stays 0.
		_, _ = fmt.Sscan(string(stat[bytes.LastIndexByte(stat, ')')+1:]), &state, &parent)
		pid, _ := strconv.Atoi(filepath.Base(folder))
		children[parent] = append(children[parent], pid)
	}
	found := children[root]
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i]]...)
	}
	return found
}
