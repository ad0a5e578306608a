//go:build linux

package backup

import (
	"os"
	"testing"

	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// onBoth runs a scenario against Vermilion and against Redis.
func onBoth(t *testing.T, scenario func(t *testing.T, bin oracle.Binary)) {
	t.Run("ours", func(t *testing.T) { scenario(t, oracle.Ours(t)) })
	t.Run("real", func(t *testing.T) { scenario(t, oracle.Real(t)) })
}

// directions runs a scenario for all combinations of Vermilion and Redis as source and destination.
func directions(t *testing.T, scenario func(t *testing.T, from, to oracle.Binary)) {
	ours, real := oracle.Ours(t), oracle.Real(t)
	for _, from := range []oracle.Binary{ours, real} {
		for _, to := range []oracle.Binary{ours, real} {
			t.Run(from.Name+"-to-"+to.Name, func(t *testing.T) { scenario(t, from, to) })
		}
	}
}
