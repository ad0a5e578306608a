package migrate

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/search/rdbimport"
	"vermilion/internal/storage/object"
	"vermilion/test/oracle"
)

// aofOf writes an AOF with the given RDB preamble and commands, and returns its path.
func aofOf(t *testing.T, preamble []byte, lines ...string) string {
	data := preamble
	for _, line := range lines {
		data = oracle.AppendCommand(data, strings.Fields(line)...)
	}
	path := filepath.Join(t.TempDir(), "redis.aof")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestChangeThatCannotBeApplied(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"JSON.SET doc $.a.b 1":       "the path does not exist",
		"JSON.ARRAPPEND doc $.a.b 1": "the path does not exist",
		"JSON.NUMINCRBY doc $.a.b 1": "the path does not exist",
		"FUTUREOP OR to from":        "FUTUREOP: ERR unknown command",
	} {
		path := aofOf(t, nil, "JSON.SET doc $ {}", line)
		start(t, path, serve(t, oracle.Ours(t)).address()).wantProblems(want)
	}
}

func TestDefinitionThatCannotBeRead(t *testing.T) {
	t.Parallel()
	for _, module := range []string{rdbimport.IndexesType, "Vk-Search"} {
		const opModuleAux, afterKeys, futureVersion = 247, 2, 99
		var file bytes.Buffer
		w := rdb.NewWriter(&file, rdb.WriteOptions{})
		w.Header(rdb.Info{Version: "99.0.0"})
		w.Append(append(w.Take(), opModuleAux))
		w.Module(module, futureVersion, func(to object.Writer) {
			to.Uint(afterKeys)
			to.Uint(1) // the number of indexes
		})
		if err := w.End(); err != nil {
			t.Fatal(err)
		}
		start(t, aofOf(t, file.Bytes()), serve(t, oracle.Ours(t)).address()).wantProblems("definitions were not copied")
	}
}

// The target accepts the command, but it means something else there.
func TestOnlyTargetCreatesPaths(t *testing.T) {
	t.Parallel()
	source := serve(t, oracle.Ours(t)).session(t)
	target := serve(t, oracle.Ours(t), "--json-auto-create-deep-paths", "yes").session(t)
	source.run(t, "JSON.SET doc $ {}")
	r := start(t, source.address(), target.address())
	r.awaitOutput("replicating changes")
	source.run(t, "JSON.MSET doc $.a 1 doc $.b.c 2")
	r.cutOver()
	if got, want := target.run(t, "JSON.GET doc")[0], source.run(t, "JSON.GET doc")[0]; got != want {
		t.Errorf("the target has %s, want %s", got, want)
	}
}
