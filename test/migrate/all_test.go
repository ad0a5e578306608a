package migrate

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/testclock"
	"vermilion/test/differential"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// Migrate while all commands run with all their options, in several databases. Then migrate one database into a
// cluster, which does not accept every command.
func TestAllCommands(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	two := cluster(t, oracle.Real(t), 2)
	source, target := serve(t, oracle.Real(t)), serve(t, tooltest.Ours(t))
	specs, err := differential.Generable(source[0])
	if err != nil {
		t.Fatal(err)
	}
	seed := campaign.Seed(t)
	g, rng := differential.NewGenerator(seed, time.Now()), rand.New(rand.NewPCG(seed, 0))
	c := source[0].Client(t)
	write := func(n int, but string) {
		for range n {
			argv := g.Command(specs[rng.IntN(len(specs))])
			if !strings.EqualFold(argv[0], but) && !differential.Unreplicated(argv) {
				if _, err := c.Do(argv...); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	write(5000, "")
	r := start(t, "--close-source=false", source.address(), target.address())
	r.awaitOutput("replicating changes")
	write(10000, "")
	r.cutOver()
	want, got := c.Digest(t), target[0].Client(t).Digest(t)
	if got != want {
		t.Errorf("the digest is %s, of the target %s", want, got)
		start(t, "--compare", "100", source.address(), target.address()).awaitExit(0)
	}

	r = start(t, "--db", "0", "--verify", "100", source.address(), two.address())
	r.awaitOutput("replicating changes")
	write(10000, "SWAPDB")
	r.cutOver()
}
