//go:build linux

package types

import (
	"flag"
	"os"
	"testing"

	"vermilion/test/oracle"
)

var updateFlag = flag.Bool("update", false, "record the golden files from the real server")

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(oracle.Main(m))
}

// onBoth runs a scenario against Vermilion and against Redis.
func onBoth(t *testing.T, scenario func(t *testing.T, bin oracle.Binary)) {
	t.Run("ours", func(t *testing.T) { scenario(t, oracle.Ours(t)) })
	t.Run("real", func(t *testing.T) { scenario(t, oracle.Real(t)) })
}
