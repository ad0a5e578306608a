package migrate

import (
	"strings"
	"testing"

	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// The tool is killed during the initial copy and during streaming, and resumes each time. No write is lost or
// duplicated.
func TestLive(t *testing.T) {
	t.Parallel()
	tooltest.Case(t, "ours to ours", func(t *testing.T) { testLive(t, tooltest.Ours(t), tooltest.Ours(t)) })
	tooltest.CaseOn(t, "real to ours", "real", func(t *testing.T, bin oracle.Binary) {
		testLive(t, bin, tooltest.Ours(t))
	})
	tooltest.CaseOn(t, "ours to real", "real", func(t *testing.T, bin oracle.Binary) {
		testLive(t, tooltest.Ours(t), bin)
	})
}

func testLive(t *testing.T, from, to oracle.Binary) {
	source, target := serve(t, from), serve(t, to)
	fill(t, source[0], 20000)
	w := write(t, source[0], "")
	w.more(t, 1000)

	r := start(t, "--max-keys", "5000", source.address(), target.address())
	tooltest.Eventually(t, "copying", func() bool {
		return strings.Contains(target[0].Client(t).Info(t, "db0"), "keys=")
	})
	r.Kill()
	for range 3 {
		r = start(t, source.address(), target.address())
		r.awaitOutput("replicating changes")
		w.more(t, 2000)
		r.Kill()
		w.more(t, 500)
	}
	r = start(t, "--verify", "100", source.address(), target.address())
	r.awaitOutput("resuming from the last checkpoint")
	w.more(t, 1000)
	w.end()
	r.cutOver()
	same(t, source, target)
}
