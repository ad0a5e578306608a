package info

import (
	"strings"
	"testing"
)

func TestDiagnose(t *testing.T) {
	healthy := memoryReport{used: 100 << 20, peak: 110 << 20}
	healthy.processMemory = processMemory{rss: 105 << 20, allocated: 98 << 20, active: 100 << 20, resident: 102 << 20}
	for _, c := range []struct {
		name    string
		change  func(m *memoryReport)
		clients int
		want    string
		reports int
	}{
		{"healthy", func(*memoryReport) {}, 1, "can't find any", 0},
		{"empty", func(m *memoryReport) { m.startup = m.used - 1 }, 1, "empty", 0},
		{"peak", func(m *memoryReport) { m.peak = 200 << 20 }, 1, "* Peak", 1},
		{"rss", func(m *memoryReport) { m.rss, m.resident, m.active, m.allocated = 190<<20, 180<<20, 170<<20, 160<<20 }, 1, "* Resident", 1},
		{"fragments", func(m *memoryReport) { m.allocated = 60 << 20 }, 1, "* Fragmentation", 1},
		{"held", func(m *memoryReport) { m.resident, m.rss = 130<<20, 130<<20 }, 1, "* Retained", 1},
		{"other", func(m *memoryReport) { m.rss = 130 << 20 }, 1, "* Other", 1},
		{"buffers", func(m *memoryReport) { m.clients = 50 << 20 }, 10, "* Client buffers", 1},
	} {
		m := healthy
		c.change(&m)
		text := string(diagnose(&m, c.clients))
		if n := strings.Count(text, " * "); n != c.reports || !strings.Contains(text, c.want) {
			t.Errorf("%s: %d reports: %s", c.name, n, text)
		}
	}
}
