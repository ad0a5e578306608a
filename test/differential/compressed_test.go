package differential

import (
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// The following tests are a sample of what the whole suite does with VERMILION_COMPRESS=1.

func TestScriptsCompressed(t *testing.T) {
	for _, c := range scriptCases(t) {
		family, _, _ := strings.Cut(c.name, "/")
		if (family != "strings" && family != "bitops" && family != "generic") || c.proto != 2 || c.script.Recorded {
			continue
		}
		c.run(t, func(t *testing.T) {
			real := oracle.Newer(t, c.script.Real)
			h := newProcesses(t, c.proto, oracle.Compressing(t), real, c.script.nodes(t), c.script.Logs)
			playScript(t, h, c.script.Steps)
		})
	}
}

func TestScanPagesCompressed(t *testing.T) {
	compareScanPages(t, newProcesses(t, 2, oracle.Compressing(t), defaultReference(t), nil, false))
}

func TestGeneratedCompressed(t *testing.T) {
	t.Parallel()
	playStrings(t, newProcesses(t, 2, oracle.Compressing(t), defaultReference(t), nil, false))
}

func TestGeneratedCompressedInGroup(t *testing.T) {
	t.Parallel()
	playStrings(t, newGroupHarness(t, 2, oracle.Compressing(t), defaultReference(t)))
}

// playStrings plays generated commands that read or write strings, and checks that they have met compressed values.
func playStrings(t *testing.T, h *Harness) {
	const (
		commands = `^(get|m?set|mget|append|strlen|substr|lcs|incr|decr|bit|pf|copy|rename|move|sort|p?expire|persist)`
		fullSize = 50
		// perSequence is the least number of compressions, and of decompressions, in an average sequence.
		perSequence = 3
	)
	playGeneratedOn(t, h, oracletest.Redis8, commands, fullSize)
	if t.Failed() || !campaign.Representative(t) {
		return
	}
	pair, err := h.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for _, counter := range []string{"total_compressions", "total_decompressions"} {
		got, want := pair[ours].InfoInt(t, counter), int64(perSequence*campaign.Size(t, fullSize))
		t.Logf("%s is %d", counter, got)
		if got < want {
			t.Errorf("%s is %d, want at least %d", counter, got, want)
		}
	}
}
