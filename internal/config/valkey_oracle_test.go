package config

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// TestValkeyOracle compares CONFIG GET * with Valkey's, and CONFIG SET for what only Valkey has.
func TestValkeyOracle(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := startServer(t, oracletest.Valkey9, dir)
	want := o.get("*")
	delete(want, "sanitize-dump-payload") // Valkey 9.1.0 still has it, and 9.1.2 does not
	c := load(t, dir, "--compatibility", "valkey", "--port", "0", "--unixsocket", want["unixsocket"])
	if byName := func(a, b Pair) int { return strings.Compare(a.Name, b.Name) }; !slices.IsSortedFunc(c.Get("*"), byName) {
		t.Error("CONFIG GET * is not sorted")
	}
	got := getMap(c, "*")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("CONFIG GET * (-valkey +ours):\n%s", diff)
	}
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	for _, p := range c.params {
		if p.Flags.Has(ValkeyOnly) && p.Name != "rdma-bind" { // Valkey refuses its default, too
			compareSet(t, rng, o, c, p.Name)
		}
	}
}

// An explicit line overrides a Valkey default, and run-time values survive CONFIG REWRITE and a restart.
func TestDefaultsOfValkey(t *testing.T) {
	dir := t.TempDir()
	path := write(t, dir, "a.conf", "lazyfree-lazy-expire no\ncompatibility valkey\nlazyfree-lazy-eviction no\n")
	c := load(t, dir, path)
	if c.LazyfreeLazyExpire || c.LazyfreeLazyEviction || !c.LazyfreeLazyUserDel {
		t.Error("Valkey's defaults must apply exactly to the parameters that no line has set")
	}
	for _, change := range []string{"lazyfree-lazy-user-del no", "compatibility redis", "compatibility valkey"} {
		name, value, _ := strings.Cut(change, " ")
		setText(c, name, value)
		if err := rewrite(c, RewriteOptions{}); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(getMap(c, "*"), getMap(load(t, dir, path), "*")); diff != "" {
			t.Errorf("after %s and a start (-before +after):\n%s", change, diff)
		}
	}
}

// TestShippedFiles reads the files that Debian 13's packages of Redis and Valkey install.
func TestShippedFiles(t *testing.T) {
	etc := filepath.Join(filepath.Dir(oracletest.Need(t, oracletest.Redis8, "redis-server")), "root/etc")
	for _, file := range []string{"redis/redis.conf", "valkey/valkey.conf"} {
		var lines []string
		for line := range strings.Lines(readDoc(t, filepath.Join(etc, file))) {
			if !strings.HasPrefix(line, "dir ") && !strings.HasPrefix(line, "logfile ") { // made by the package
				lines = append(lines, line)
			}
		}
		dir := t.TempDir()
		c := load(t, dir, write(t, dir, "shipped.conf", strings.Join(lines, "")))
		if len(c.Directives) != 0 || len(lines) < 100 {
			t.Errorf("%s: %d lines, not understood: %v", file, len(lines), c.Directives)
		}
	}
}

func TestGetOthers(t *testing.T) {
	c := Defaults()
	for pattern, want := range map[string]string{
		"commandlog-ex*": "commandlog-execution-slower-than",
		"*lookahead":     "lookahead",
		"metrics-*":      "metrics-bind metrics-port",
		"repl-compr*":    "repl-compression",
		"primary*":       "primaryauth primaryuser",
		"debug-con*":     "",
	} {
		var names []string
		for _, p := range c.Get(pattern) {
			names = append(names, p.Name)
		}
		slices.Sort(names)
		if got := strings.Join(names, " "); got != want {
			t.Errorf("CONFIG GET %s: %q, want %q", pattern, got, want)
		}
	}
}
