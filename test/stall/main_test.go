package stall

import (
	"flag"
	"os"
	"testing"

	"vermilion/test/oracle"
)

var ofFlag = flag.String("of", "ours", "whose servers are paused: ours, real, redis8 or valkey9")

// fullPauses is the number of pauses in a full campaign, for each of cluster and Sentinel.
const fullPauses = 15

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }
