package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A service that can write the servers' configuration or data is their administrator.
func TestOnlyServersWriteTheirFiles(t *testing.T) {
	units, _ := filepath.Glob("../root/lib/systemd/system/*.service") // the pattern is valid
	if len(units) == 0 {
		t.Fatal("there are no units")
	}
	for _, unit := range units {
		var writable []string
		isProtected := false
		for _, line := range settings(t, unit) {
			switch name, value, _ := strings.Cut(line, "="); {
			case name == "ProtectSystem":
				isProtected = value == "strict"
			case name == "ReadWritePaths" && value == "":
				writable = nil
			case name == "ReadWritePaths":
				writable = append(writable, value)
			}
		}
		name := filepath.Base(unit)
		isServer := strings.HasPrefix(name, "redis-server") || strings.HasPrefix(name, "redis-sentinel")
		if !isProtected || (writable != nil) != isServer {
			t.Errorf("%s may write to %q; ProtectSystem is strict: %v", name, writable, isProtected)
		}
	}
}

// With systemd's defaults, a server would be stopped after 90 seconds of loading or saving, and would stay down if its
// address came up half a second late.
func TestServersOutlastDelays(t *testing.T) {
	for _, name := range []string{"redis-server", "redis-server@", "redis-sentinel", "redis-sentinel@"} {
		lines := settings(t, "../root/lib/systemd/system/"+name+".service")
		for _, want := range []string{
			"TimeoutStartSec=infinity", "TimeoutStopSec=infinity",
			"Wants=network-online.target", "After=network-online.target", "Restart=always", "StartLimitIntervalSec=0",
			"SystemCallFilter=sched_setaffinity",
		} {
			if !slices.Contains(lines, want) {
				t.Errorf("%s lacks %s", name, want)
			}
		}
	}
}

// settings returns the lines of a unit and of its drop-in files, in the order in which systemd reads them.
func settings(t *testing.T, unit string) (lines []string) {
	dropIns, _ := filepath.Glob(unit + ".d/*.conf") // the pattern is valid
	for _, file := range append([]string{unit}, dropIns...) {
		lines = append(lines, strings.Split(read(t, filepath.Dir(file), filepath.Base(file)), "\n")...)
	}
	return lines
}
