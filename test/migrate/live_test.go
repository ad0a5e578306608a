package migrate

import (
	"strings"
	"testing"

	"vermilion/test/oracle"
)

func serve(t *testing.T, bin oracle.Binary, args ...string) site {
	t.Helper()
	return site{oracle.Start(t, bin, oracle.Options{TCP: true, Args: append([]string{"--repl-diskless-sync-delay", "0", "--repl-backlog-size", "200mb"}, args...)})}
}

// The tool is killed during the initial copy and during streaming, and resumes each time. No write is lost or
// duplicated.
func TestLive(t *testing.T) {
	for name, bins := range map[string][2]func(testing.TB) oracle.Binary{"real to ours": {oracle.Real, oracle.Ours}, "ours to real": {oracle.Ours, oracle.Real}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source, target := serve(t, bins[0](t)), serve(t, bins[1](t))
			fill(t, source[0], 20000)
			w := write(t, source[0], "")
			w.more(t, 1000)

			r := start(t, "--max-keys", "5000", source.address(), target.address())
			oracle.Eventually(t, "copying", func() bool { return strings.Contains(target[0].Client(t).Info(t, "db0"), "keys=") })
			r.kill()
			for range 3 {
				r = start(t, source.address(), target.address())
				r.awaitOutput("replicating changes")
				w.more(t, 2000)
				r.kill()
				w.more(t, 500)
			}
			r = start(t, "--verify", "100", source.address(), target.address())
			r.awaitOutput("resuming from the last checkpoint")
			w.more(t, 1000)
			w.end()
			r.cutOver()
			same(t, source, target)
		})
	}
}
