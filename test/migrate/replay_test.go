package migrate

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// Changes that the target cannot simply repeat still leave it equal to the source.
func TestAwkwardChanges(t *testing.T) {
	t.Parallel()
	const dirty = "SET other 1; RENAME other k; " // --match excludes the first key, so k must be copied again
	for name, c := range map[string]struct{ before, during string }{
		"swap and flush":    {"SET k1 1; SELECT 1; SET k2 1", "MULTI; SWAPDB 0 1; FLUSHDB; EXEC"},
		"move and flush":    {"SET k 1", "MULTI; MOVE k 1; FLUSHDB; EXEC"},
		"fill and flush":    {"SET k 1", "MULTI; SELECT 5; SET k 1; FLUSHDB; EXEC"},
		"swap a dirty key":  {"SET k0 1", dirty + "SWAPDB 0 1; SWAPDB 1 2"},
		"unprotect a dirty": {"SET k 0; BLESS SET k NO-EVICT", dirty + "BLESS CLEAR k NO-EVICT"},
		"greatest TTLs": {"SET k1 1 PXAT 9223372036854775807; HSET k2 f v; HPEXPIREAT k2 70368744177663 FIELDS 1 f",
			dirty + "SET k3 1; PEXPIREAT k3 9223372036854775807; PEXPIREAT k 9223372036854775807"},
	} {
		tooltest.Case(t, name, func(t *testing.T) {
			source, target := serve(t, tooltest.Ours(t)).session(t), serve(t, tooltest.Ours(t))
			source.run(t, c.before)
			r := start(t, "--match", "k*", "--verify", "100", source.address(), target.address())
			r.awaitOutput("replicating changes")
			source.run(t, c.during)
			r.cutOver()
		})
	}
}

// A small Bloom filter that Redis creates during the migration keeps its size, as it does on a replica.
func TestFiltersOfRedis(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		var data []byte
		for _, line := range []string{
			"BF.RESERVE a 0.001 10", "BF.MADD a x y", "BF.RESERVE b 0.0001 3 NONSCALING",
			"BF.INSERT c CAPACITY 2 ERROR 0.001 EXPANSION 3 ITEMS x y z", "BF.INSERT c CAPACITY 2 ERROR 0.001 ITEMS w",
		} {
			data = oracle.AppendCommand(data, strings.Fields(line)...)
		}
		path := filepath.Join(t.TempDir(), "redis.aof")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		target := serve(t, tooltest.Ours(t)).session(t)
		start(t, path, target.address()).awaitExit(0)
		loaded := serveFile(t, path, "appendonly.aof", "--appendonly", "yes").session(t)
		const read = "BF.DEBUG a; BF.DEBUG b; BF.DEBUG c"
		if got, want := target.run(t, read), loaded.run(t, read); !slices.Equal(got, want) {
			t.Errorf("the target has the filters %s, want %s", got, want)
		}
	})
}

// A large stream is copied with commands, which cannot recreate the pending entries of deleted messages.
func TestPendingEntriesOfDeletedMessages(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source := serve(t, tooltest.Ours(t), "--rdbcompression", "no").session(t)
		source.run(t, "XADD s 1 f v; XADD s 2 f v; XADD s 3 f v; XADD s 4 f v; XADD s 5 f "+strings.Repeat("v", 2<<20)+
			"; XGROUP CREATE s g 0; XREADGROUP GROUP g c STREAMS s >; XTRIM s MINID 2; XDEL s 3")
		start(t, "--once", source.address(), serve(t, tooltest.Ours(t)).address()).
			wantProblems("2 pending stream entries")
	})
}
