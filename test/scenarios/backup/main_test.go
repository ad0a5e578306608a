//go:build linux

package backup

import (
	"os"
	"testing"

	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// onBoth plays a scene with our server and with the real one.
func onBoth(t *testing.T, scene func(t *testing.T, bin oracle.Binary)) {
	t.Run("ours", func(t *testing.T) { scene(t, oracle.Ours(t)) })
	t.Run("real", func(t *testing.T) { scene(t, oracle.Real(t)) })
}

// directions plays a scene with each of the two servers in each of two roles.
func directions(t *testing.T, scene func(t *testing.T, from, to oracle.Binary)) {
	ours, real := oracle.Ours(t), oracle.Real(t)
	for _, from := range []oracle.Binary{ours, real} {
		for _, to := range []oracle.Binary{ours, real} {
			t.Run(from.Name+"-to-"+to.Name, func(t *testing.T) { scene(t, from, to) })
		}
	}
}
