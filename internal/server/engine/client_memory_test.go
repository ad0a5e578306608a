package engine

import (
	"math"
	"testing"

	"vermilion/internal/config"
)

func TestClientLimit(t *testing.T) {
	for _, tt := range []struct{ clients, maxmemory, want int64 }{
		{0, 0, 0}, {0, 1 << 30, 0}, {1 << 20, 0, 1 << 20}, {1, 0, minMemoryLimit}, {-10, 100 << 20, 10 << 20},
		{-1, 1 << 20, minMemoryLimit}, {-50, 0, 0},
	} {
		cfg := config.Defaults()
		cfg.MaxmemoryClients, cfg.Maxmemory = tt.clients, uint64(tt.maxmemory)
		if got := MemoryLimit(cfg, cfg.MaxmemoryClients); got != tt.want {
			t.Errorf("maxmemory-clients %d, maxmemory %d: %d, want %d", tt.clients, tt.maxmemory, got, tt.want)
		}
	}
}

func TestEvictionLimit(t *testing.T) {
	for tenacity, want := range map[int]int64{0: 0, 1: 50_000, 10: 500_000, 11: 575_000, 20: 2_022_778, 100: math.MaxInt64 / 2} {
		if got := evictionLimit(tenacity); got != want {
			t.Errorf("%d: %d ns, want %d", tenacity, got, want)
		}
	}
}
