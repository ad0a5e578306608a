package stall

import (
	"flag"
	"os"
	"testing"

	"vermilion/test/oracle"
)

var ofFlag = flag.String("of", "ours", "whose servers are paused: ours, real, redis8 or valkey9")

// fullPauses is how often the full campaign pauses a master: so often in a cluster, and so often with Sentinel.
const fullPauses = 15

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }
