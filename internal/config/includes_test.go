package config

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"

	"github.com/google/go-cmp/cmp"
)

// TestRewriteKeepsState spreads random values over a file and included ones, changes some at run time, and rewrites the
// file: loading it again gives the same state.
func TestRewriteKeepsState(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	const fullSize = 1500
	refused, taken := 0, 0
	for seed := range campaign.Seeds(t, fullSize) {
		rng := rand.New(rand.NewPCG(seed, 1))
		dir := t.TempDir()
		path, pool := filesThatInclude(t, rng, dir)
		c, err := Load([]string{"x", path}, testHost(dir))
		if err != nil {
			refused++
			continue
		}
		for range rng.IntN(8) {
			p := c.lookup(pool[rng.IntN(len(pool))])
			_, _ = p.set(p.words(randomValue(rng, p.Param))) // many are refused
		}
		c.clampHz()
		if rng.IntN(3) == 0 {
			if _, err := c.lookup("dir").set([]string{filepath.Join(dir, "d2")}); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 { // a rewritten file is rewritten, too
			if err := rewrite(c, RewriteOptions{}); err != nil {
				t.Fatal(err)
			}
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			again, err := Load([]string{"x", path}, testHost(dir))
			if err != nil {
				t.Fatalf("seed %d: the rewritten file is refused: %v\n%s", seed, err, text)
			}
			if diff := cmp.Diff(getMap(c, "*"), getMap(again, "*")); diff != "" {
				t.Fatalf("seed %d: rewritten and read back (-before +after):\n%s\n%s", seed, diff, text)
			}
			if got, want := renames(again), renames(c); !slices.Equal(got, want) {
				t.Fatalf("seed %d: renamed commands %q, want %q\n%s", seed, got, want, text)
			}
			if strings.Contains(string(text), "# include") {
				taken++
			}
		}
	}
	seeds := campaign.Size(t, fullSize)
	if campaign.Representative(t) && (refused > seeds/3 || taken == 0 || taken > seeds) {
		t.Errorf("%d files were rejected and %d had their includes inlined; the counts are outside the expected range", refused, taken)
	}
}

// filesThatInclude makes a configuration file with others that it includes. They set the parameters of pool.
func filesThatInclude(t *testing.T, rng *rand.Rand, dir string) (path string, pool []string) {
	t.Helper()
	for _, name := range []string{"d1", "d2", "conf.d"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	// Skip parameters that interact with other parameters or with the file system.
	apart := []string{
		"dir", "logfile", "cluster-enabled", "aclfile", "bind", "raft-group", "raft-cluster", "raft-copy", "raft-nodes",
		"requirepass-file", "masterauth-file", "raft-join-token-file",
		"tls-key-file-pass-file", "tls-alt-key-file-pass-file", "tls-client-key-file-pass-file",
	}
	for _, i := range rng.Perm(len(Params()))[:12] {
		if name := Params()[i].Name; !slices.Contains(apart, name) {
			pool = append(pool, name)
		}
	}
	write(t, dir, "a.conf", randomLines(rng, pool))
	write(t, dir, "conf.d/1.conf", randomLines(rng, pool)+"rename-command GET fetch\n")
	write(t, dir, "conf.d/2.conf", randomLines(rng, pool)+"include "+dir+"/a.conf\n")
	write(t, dir, "d1/b.conf", randomLines(rng, pool))
	includes := []string{"include a.conf\n", "include conf.d/*.conf\n", "include none*\n", "include " + dir + "/d1/b.conf\n", "dir d1\ninclude b.conf\n"}
	text := ""
	// Relative paths come before dir.
	for _, i := range slices.Sorted(slices.Values(rng.Perm(len(includes))[:1+rng.IntN(3)])) {
		text += randomLines(rng, pool) + includes[i]
	}
	return write(t, dir, "redis.conf", text+randomLines(rng, pool)), pool
}

func renames(c *Config) (lines []string) {
	for _, d := range c.Directives {
		lines = append(lines, strings.Join(d.Words, " "))
	}
	return lines
}

// randomValue is a value that the parameter may refuse, or its default.
func randomValue(rng *rand.Rand, p *Param) string {
	def := Lookup(p.Name).Default
	values := slices.Concat(commonValues, wordValues[p.Name], slices.Repeat([]string{def}, 10))
	return values[rng.IntN(len(values))]
}

// randomLines are a few lines that a file may have.
func randomLines(rng *rand.Rand, pool []string) string {
	var b strings.Builder
	trial := Defaults()
	for range rng.IntN(6) {
		p := trial.lookup(pool[rng.IntN(len(pool))])
		if _, err := p.set(p.words(randomValue(rng, p.Param))); err == nil {
			b.WriteString(paramLines(p.Param))
		}
	}
	if rng.IntN(3) == 0 {
		fmt.Fprintf(&b, "save %d 1\n", 1+rng.IntN(9))
	}
	if rng.IntN(5) == 0 {
		b.WriteString("replicaof 127.0.0.1 1\n")
	}
	return strings.ReplaceAll(b.String(), signature+"\n", "")
}

func TestRewrittenFileLoads(t *testing.T) {
	c := Defaults()
	if err := c.Set([]Pair{{"array-sparse-kmin", "1"}, {"array-sparse-kmax", "2"}}, SetOptions{}); err != nil {
		t.Fatal(err)
	}
	const user = `user o'neil on ~a"b`
	reloaded, err := c.readBack(c.Rewritten("", RewriteOptions{ACL: []string{user}}))
	if err != nil || strings.Join(reloaded.Directives[0].Words, " ") != user {
		t.Errorf("got %v, %v", reloaded.Directives, err)
	}
	if _, err := c.readBack("array-sparse-kmax 2"); err == nil {
		t.Error("a maximum below the minimum is accepted")
	}
}
