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

// interruptTree interrupts root and terminates its descendants, which it returns. The go command does not pass signals
// on: after an interrupt it only waits for its children and removes its temporary files.
//
// A process group for each command would be simpler, but sudo could not ask for a password in it, and it would miss the
// signals that a terminal or a supervisor sends to the group of the whole run.
func interruptTree(root *os.Process) ([]*os.Process, error) {
	// Look before the interrupt, after which root may exit, and again, because it starts children until then.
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
		p.Signal(syscall.SIGTERM) // it may have ended by itself
		signaled = append(signaled, p)
	}
	return signaled, rootErr
}

// descendants returns the processes below root. It finds none on a system without Linux's /proc.
func descendants(root int) []int {
	children := map[int][]int{}
	folders, _ := filepath.Glob("/proc/[0-9]*")
	for _, folder := range folders {
		stat, err := os.ReadFile(filepath.Join(folder, "stat"))
		if err != nil {
			continue // the process has ended
		}
		// The format is "pid (name) state parent ...", and the name may contain anything.
		var state string
		var parent int
		fmt.Sscan(string(stat[bytes.LastIndexByte(stat, ')')+1:]), &state, &parent)
		pid, _ := strconv.Atoi(filepath.Base(folder))
		children[parent] = append(children[parent], pid)
	}
	found := children[root]
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i]]...)
	}
	return found
}
