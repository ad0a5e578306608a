package robustness

import (
	"os"
	"testing"

	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// onBoth runs a scene with our server and with the real one.
func onBoth(t *testing.T, scene func(t *testing.T, bin oracle.Binary)) {
	t.Run("ours", func(t *testing.T) { scene(t, oracle.Ours(t)) })
	t.Run("real", func(t *testing.T) { scene(t, oracle.Real(t)) })
}
