package compression

import (
	"encoding/json"
	"math"
	"path/filepath"
	"strconv"
	"testing"

	"vermilion/test/oracle"
)

// redis-check-rdb predicts from a real Redis's file by how much compression lowers our used_memory.
func TestEstimate(t *testing.T) {
	redis := oracle.Start(t, oracle.Real(t), oracle.Options{})
	if err := (dataset{maxmemory: 6 << 20, oneDB: true}).write(redis.Client(t)); err != nil {
		t.Fatal(err)
	}
	redis.Client(t).Must(t, "SAVE")
	output, err := oracle.ToolCommand(t, "redis-check-rdb", "--stats", "--json", filepath.Join(redis.Dir, "dump.rdb")).
		Output()
	if err != nil {
		t.Fatal(err)
	}
	var report struct{ Compression map[string]float64 }
	if err := json.Unmarshal(output, &report); err != nil {
		t.Fatal(err)
	}
	estimate := report.Compression["compression_saved_bytes"]

	c := startIn(t, redis.Dir).Client(t)
	info := func(field string) float64 {
		n, _ := strconv.ParseFloat(c.Info(t, field), 64)
		return n
	}
	plain := info("used_memory")
	c.Must(t, "CONFIG", "SET", "value-compression", "yes", "value-compression-idle-seconds", "0")
	oracle.Eventually(t, "the server saves what was estimated", func() bool {
		return info("compressed_values") == report.Compression["compressed_values"] &&
			math.Abs(info("compression_saved_bytes")-estimate) < 0.05*estimate &&
			math.Abs(plain-info("used_memory")-estimate) < 0.15*estimate
	})
}
