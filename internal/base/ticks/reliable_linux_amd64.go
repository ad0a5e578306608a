package ticks

import (
	"os"
	"strings"
)

// Reliable reports whether the counter runs at the same constant rate on all cores.
func Reliable() bool {
	b, err := os.ReadFile("/sys/devices/system/clocksource/clocksource0/current_clocksource")
	return err == nil && strings.TrimSpace(string(b)) == "tsc"
}
