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
	"vermilion/test/tooltest"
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
	tooltest.Simulate(t, func(t *testing.T) {
		for line, want := range map[string]string{
			"JSON.SET doc $.a.b 1":       "the path does not exist",
			"JSON.ARRAPPEND doc $.a.b 1": "the path does not exist",
			"JSON.NUMINCRBY doc $.a.b 1": "the path does not exist",
			"TS.MADD absent 1 1":         "1 keys are incorrect",
			"FUTUREOP OR to from":        `the unknown command "FUTUREOP"`,
		} {
			path := aofOf(t, nil, "JSON.SET doc $ {}", line)
			start(t, path, serve(t, tooltest.Ours(t)).address()).wantProblems(want)
		}
	})
}

// rdbOf writes an RDB file with the records that write adds, and returns its path.
func rdbOf(t *testing.T, write func(*rdb.Writer)) string {
	var file bytes.Buffer
	w := rdb.NewWriter(&file, rdb.WriteOptions{})
	w.Header(rdb.Info{Version: "99.0.0"})
	write(w)
	if err := w.End(); err != nil {
		t.Fatal(err)
	}
	return aofOf(t, file.Bytes())
}

// serveFile starts a server whose directory has a copy of a file under the given name.
func serveFile(t *testing.T, path, name string, args ...string) site {
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	s := tooltest.New(t, tooltest.Ours(t), args...)
	s.WriteFile(name, data)
	s.Start()
	return site{s}
}

func TestModuleDataThatCannotBeRead(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		for _, c := range []struct {
			module  string
			fields  []uint64
			problem string
		}{
			{rdbimport.IndexesType, []uint64{1}, "cannot read the search definitions"},
			{"Vk-Search", []uint64{1}, "cannot read the search definitions"},
			{"GearsType", []uint64{0, 1}, "unsupported module (type GearsType)"},
			{"GearsType", nil, ""},
			{"graphdata", []uint64{0}, ""},
		} {
			path := rdbOf(t, func(w *rdb.Writer) {
				const opModuleAux, afterKeys, futureVersion = 247, 2, 99
				w.Append(append(w.Take(), opModuleAux))
				w.Module(c.module, futureVersion, func(to object.Writer) {
					to.Uint(afterKeys)
					for _, n := range c.fields {
						to.Uint(n)
					}
				})
			})
			server := serveFile(t, path, "dump.rdb")
			if got := server[0].Client(t).Info(t, "definition_load_errors"); (got == "0") != (c.problem == "") {
				t.Errorf("%s %v: definition_load_errors is %s", c.module, c.fields, got)
			}
			for _, mode := range []string{"--dry-run", "--once"} {
				if r := start(t, mode, path, server.address()); c.problem == "" {
					r.awaitExit(0)
				} else {
					r.wantProblems(c.problem)
				}
			}
		}
	})
}

func TestDryRunChecksEngines(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		target := serve(t, tooltest.Ours(t)).address()
		const js, lua = "#!js name=a\n", "#!Lua name=b\nredis.register_function('f', function() end)"
		start(t, "--dry-run", rdbOf(t, func(w *rdb.Writer) { w.Function([]byte(lua)) }), target).awaitExit(0)
		for _, path := range []string{
			rdbOf(t, func(w *rdb.Writer) { w.Function([]byte(js)) }),
			aofOf(t, oracle.AppendCommand(nil, "FUNCTION", "LOAD", js)),
		} {
			start(t, "--dry-run", path, target).wantProblems(`has no engine "js"`)
		}
	})
}

func TestPartlyRejectedChangeIsCopiedAgain(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)).session(t), serve(t, tooltest.Ours(t)).session(t)
		source.run(t, "TS.CREATE a DUPLICATE_POLICY LAST; TS.CREATE b DUPLICATE_POLICY LAST")
		r := start(t, "--verify", "100", source.address(), target.address())
		r.awaitOutput("replicating changes")
		target.run(t, "DEL b")
		source.run(t, "TS.MADD a 1 1 b 1 1")
		r.cutOver()
		r.awaitOutput("the target is complete")
	})
}

// The target accepts the command, but it means something else there.
func TestOnlyTargetCreatesPaths(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source := serve(t, tooltest.Ours(t)).session(t)
		target := serve(t, tooltest.Ours(t), "--json-auto-create-deep-paths", "yes").session(t)
		source.run(t, "JSON.SET doc $ {}")
		r := start(t, source.address(), target.address())
		r.awaitOutput("replicating changes")
		source.run(t, "JSON.MSET doc $.a 1 doc $.b.c 2")
		want := source.run(t, "JSON.GET doc")[0]
		r.cutOver()
		if got := target.run(t, "JSON.GET doc")[0]; got != want {
			t.Errorf("the target has %s, want %s", got, want)
		}
	})
}
