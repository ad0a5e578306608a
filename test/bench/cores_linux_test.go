package main

import (
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestCores(t *testing.T) {
	if got := coreCounts(6); !slices.Equal(got, []int{1, 2, 4, 6}) {
		t.Errorf("six cores are measured as %v", got)
	}
	setOf := func(cores ...int) (set unix.CPUSet) {
		for _, core := range cores {
			set.Set(core)
		}
		return set
	}
	usable := setOf(2, 3, 70)
	if server, clients := splitCores(usable, 2); server != setOf(2, 3) || clients != setOf(70) {
		t.Errorf("two of three cores: the server has %x, and the clients %x", server, clients)
	}
	if server, clients := splitCores(usable, 3); server != usable || clients != usable {
		t.Errorf("all cores: the server has %x, and the clients %x", server, clients)
	}
}
