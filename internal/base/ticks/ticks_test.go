package ticks

import (
	"testing"
	"time"
)

func TestReadAdvances(t *testing.T) {
	if !Reliable() {
		t.Skip("the system clock is not based on the CPU's cycle counter")
	}
	first, start := Read(), time.Now()
	for time.Since(start) < time.Millisecond {
	}
	if second := Read(); second <= first {
		t.Errorf("the counter went from %d to %d in a millisecond", first, second)
	}
}

func BenchmarkRead(b *testing.B) {
	for b.Loop() {
		Read()
	}
}
