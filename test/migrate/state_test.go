package migrate

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/search/rdbimport"
	"vermilion/internal/storage/object"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// loadLibrary loads a library with one function, both with the given name, on every master.
func (s *session) loadLibrary(t *testing.T, name, result string) {
	t.Helper()
	for _, c := range s.clients {
		c.Must(t, "FUNCTION", "LOAD", "REPLACE",
			"#!lua name="+name+"\nredis.register_function('"+name+"', function() return "+result+" end)")
	}
}

// wantProblems waits for the exit code 3, and checks that the tool has printed all the texts.
func (r *tool) wantProblems(texts ...string) {
	r.t.Helper()
	r.awaitExit(3)
	if strings.Contains(r.output(), "the target is complete") {
		r.t.Error("the target is called complete despite problems")
	}
	for _, text := range texts {
		if !strings.Contains(r.output(), text) {
			r.t.Errorf("the output lacks %q", text)
		}
	}
}

const createDefinitions = "FT.CREATE books PREFIX 1 book: FILTER @year>1900 STOPWORDS 1 of SCHEMA title TEXT " +
	"PHONETIC dm:en year NUMERIC; FT.SYNUPDATE books cars car automobile; FT.ALIASADD shelf books; " +
	"FT.DICTADD words one two; FT.CREATE old SCHEMA t TAG; FT.ALIASADD gone books; " +
	"HSET book:1 title car year 2000 genre novel"

// Functions, search indexes, synonyms, aliases and dictionaries arrive, and --compare notices when they differ.
func TestStateOutsideKeys(t *testing.T) {
	t.Parallel()
	sites := map[string]func(*testing.T, oracle.Binary) site{"servers": single, "clusters": twoMasters}
	for name, newSite := range sites {
		for mode, copied := range modes {
			tooltest.Case(t, name+" "+mode, func(t *testing.T) {
				source, target := newSite(t, tooltest.Ours(t)).session(t), newSite(t, tooltest.Ours(t)).session(t)
				source.run(t, createDefinitions+"; FT.CREATE brief TEMPORARY 1000 PREFIX 1 brief: SCHEMA t TEXT")
				source.loadLibrary(t, "kept", "1")
				source.loadLibrary(t, "deleted", "1")
				start(t, mode, "--dry-run", source.address(), target.address()).awaitExit(0)
				r := start(t, mode, source.address(), target.address())
				r.awaitOutput(copied)
				list := target.run(t, "FT._LIST")[0]
				if !strings.Contains(list, "books") || strings.Contains(list, "brief") {
					t.Errorf("before the cutover, the target has the indexes %s", list)
				}
				source.run(t, "FT.ALTER books SCHEMA ADD genre TAG; FT.SYNUPDATE books cars auto; FT.DROPINDEX old; "+
					"FT.CREATE new SCHEMA n NUMERIC; FT.ALIASDEL gone; FT.ALIASADD latest new; FT.DICTDEL words one")
				for _, c := range source.clients {
					c.Must(t, "FUNCTION", "DELETE", "deleted")
				}
				r.cutOver()
				source = source.session(t)
				start(t, "--compare", "100", source.address(), target.address()).awaitExit(0)
				const read = "FT.SYNDUMP shelf; FT.DICTDUMP words; FT.SEARCH latest * NOCONTENT; FT.SEARCH brief *"
				tooltest.Eventually(t, "complete indexes", func() bool {
					r, err := target.clients[0].Do("FT.SEARCH", "shelf", "@genre:{novel}")
					return err == nil && strings.Contains(r.String(), "book:1") &&
						slices.Equal(source.run(t, read), target.run(t, read))
				})

				target.run(t, "FT.SYNUPDATE books cars van; FT.ALTER new SCHEMA ADD m TAG; FT.DROPINDEX brief; "+
					"FT.CREATE extra SCHEMA t TAG; FT.ALIASUPDATE latest books; FT.DICTADD words three")
				target.clients[len(target.clients)-1].Must(t, "FUNCTION", "DELETE", "kept")
				target.loadLibrary(t, "extra", "1")
				start(t, "--compare", "100", source.address(), target.address()).wantProblems(
					`index "books": the definition differs`, `index "new": the definition differs`,
					`index "brief": missing`, `index "extra": not in the source`, `alias "latest"`,
					`dictionary "words"`, `library "kept": missing`, `library "extra": not in the source`)
			})
		}
	}
}

// Definitions arrive from a snapshot and from the commands of an append-only file.
func TestDefinitionsInFiles(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source := serve(t, tooltest.Ours(t), "--appendonly", "yes", "--appendfsync", "always").session(t)
		source.run(t, "FT.CREATE flushed SCHEMA t TAG; FLUSHALL; "+createDefinitions+
			"; FT.DROPINDEX old; JSON.SET doc $ 1; SAVE")
		for _, name := range []string{"appendonlydir", "dump.rdb"} {
			path, target := source.site[0].Export(name), serve(t, tooltest.Ours(t))
			start(t, "--dry-run", path, target.address()).awaitExit(0)
			start(t, "--compare", "100", path, target.address()).awaitExit(2)
			start(t, path, target.address()).awaitExit(0)
			start(t, "--compare", "100", source.address(), target.address()).awaitExit(0)
		}
	})
}

// RediSearch stores its definitions as module data, and Redis replicates their changes under internal names.
func TestRediSearchDefinitions(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		var file bytes.Buffer
		w := rdb.NewWriter(&file, rdb.WriteOptions{})
		w.Header(rdb.Info{Version: "8.0.0"})
		moduleData := func(name string, version int, fields ...any) {
			const opModuleAux, afterKeys = 247, 2
			w.Append(append(w.Take(), opModuleAux))
			w.Module(name, version, func(to object.Writer) {
				to.Uint(afterKeys)
				for _, field := range fields {
					switch field := field.(type) {
					case int:
						to.Uint(uint64(field))
					case float64:
						to.Float(field)
					case string:
						to.Text([]byte(field + "\x00"))
					}
				}
			})
		}
		moduleData(rdbimport.IndexesType, 24, 1, "prices", 0x53, // one index, and its flags
			1, "price", 0, 2, 0, 0, // one NUMERIC field
			"HASH", 1, "item:", 0, 0, 0, 0, 1.0, 0, 0, // the rule that selects the keys
			0, 1, "offers") // no timeout, and one alias
		moduleData(rdbimport.DictionariesType, 1, 1, "words", 1, "one", 1.0)
		if err := w.End(); err != nil {
			t.Fatal(err)
		}
		data := file.Bytes()
		for _, line := range []string{
			"HSET item:1 price 5 color red", "_FT.ALTER prices SCHEMA ADD color TAG",
			"FT._CREATEIFNX all SCHEMA color TAG", "_FT._DROPINDEXIFX all _FORCEKEEPDOCS",
		} {
			data = oracle.AppendCommand(data, strings.Fields(line)...)
		}
		path := filepath.Join(t.TempDir(), "redis.aof")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		target := serve(t, tooltest.Ours(t)).session(t)
		start(t, path, target.address()).awaitExit(0)
		got := strings.Join(target.run(t, "FT._LIST; FT.DICTDUMP words"), " ")
		if strings.Contains(got, "all") || !strings.Contains(got, "one") {
			t.Errorf("indexes and words: %s", got)
		}
		tooltest.Eventually(t, "a complete index", func() bool {
			r, err := target.clients[0].Do("FT.SEARCH", "offers", "@price:[5 5] @color:{red}")
			return err == nil && strings.Contains(r.String(), "item:1")
		})
	})
}

// If a server does not list its definitions, as Redis does not, --scan says so and --compare uses FT.INFO.
func TestUnlistedDefinitions(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source := serve(t, tooltest.Ours(t), "--rename-command", "_FT.CATALOG", "").session(t)
		target := serve(t, tooltest.Ours(t)).session(t)
		source.run(t, createDefinitions)
		for _, option := range []string{"--dry-run", "--once"} {
			start(t, "--scan", option, source.address(), target.address()).wantProblems(`"books"`, "dictionaries")
		}
		start(t, "--once", "--flush", "--verify", "100", source.address(), target.address()).awaitExit(0)
		target.run(t, "FT.SYNUPDATE books cars van; FT.DROPINDEX old; FT.CREATE old SCHEMA t TAG SORTABLE")
		start(t, "--compare", "100", source.address(), target.address()).wantProblems(`"books"`, `"old"`)
	})
}

// Both the dry run and the migration report what the target cannot take.
func TestLosses(t *testing.T) {
	t.Parallel()
	const rule = "TS.CREATE a; TS.CREATE b; TS.CREATERULE a b AGGREGATION sum 10"
	for _, c := range []struct {
		name, script, options, server string
		newSite                       func(*testing.T, oracle.Binary) site
		want                          []string
	}{
		{"rule across slots", rule, "", "ours", twoMasters, []string{"different hash slots"}},
		{"rule without destination", rule, "--match a", "ours", single, []string{"its destination is not selected"}},
		{"rule without source", rule, "--match b", "ours", single, []string{"its source is not selected"}},
		{"index in another database", "FT.CREATE i SCHEMA t TAG", "--db 0:1", "ours", single,
			[]string{"only database 0"}},
		{"modules", "FT.CREATE i SCHEMA t TAG; JSON.SET j $ 1", "", "real", single,
			[]string{"not support search", "ReJSON-RL"}},
		{"field TTLs", "HSETEX h EX 1000 FIELDS 1 f v", "", "real", single,
			[]string{"1 hash fields will not expire"}},
		{"newer features", "SADDEX s EX 1000 MEMBERS 1 m; BLESS SET s NO-EVICT; XADD x 1-1 a b; " +
			"XCFGSET x IDMP-DURATION 5000; XADD x IDMP p 1 * a b", "", oracletest.Valkey9, single,
			[]string{"1 set members", "1 keys can be evicted", "1 idempotent IDs",
				"1 streams lose their IDMP settings"}},
	} {
		tooltest.CaseOn(t, c.name, c.server, func(t *testing.T, bin oracle.Binary) {
			source, target := serve(t, tooltest.Ours(t)).session(t), c.newSite(t, bin)
			source.run(t, c.script)
			for mode := range modes {
				for _, option := range []string{"--dry-run", "--once"} {
					args := append(strings.Fields(c.options), mode, option, "--flush", source.address(),
						target.address())
					start(t, args...).wantProblems(c.want...)
				}
			}
		})
	}
}

// --scan reports an open bucket that it cannot rebuild. A snapshot contains that bucket.
func TestOpenBucket(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)).session(t), serve(t, tooltest.Ours(t))
		source.run(t, "SELECT 3; TS.CREATE a; TS.CREATE b; TS.ADD a 1 1; TS.CREATERULE a b AGGREGATION avg 10; "+
			"TS.ADD a 2 5")
		args := []string{"--db", "3:1", "--flush", "--once", "--verify", "100", source.address(), target.address()}
		start(t, append([]string{"--scan", "--dry-run"}, args...)...).wantProblems("cannot be rebuilt")
		start(t, append([]string{"--scan"}, args...)...).wantProblems("cannot be rebuilt", "the latest bucket")
		start(t, args...).awaitExit(0)
	})
}

// A series that is copied again at the cutover keeps its rules, and its destinations are brought up to date.
func TestDirtySeries(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)).session(t), ourCluster(t)
		r := start(t, "--verify", "100", source.address(), target.address())
		r.awaitOutput("replicating changes")
		source.run(t, "TS.CREATE {b}sums; TS.CREATE a; RENAME a b; TS.CREATERULE b {b}sums AGGREGATION sum 10; "+
			"TS.MADD b 1 1 b 11 2")
		source.run(t, "TS.CREATE c; TS.CREATE {c}sums; TS.CREATERULE c {c}sums AGGREGATION sum 10; "+
			"TS.MADD b 21 3 c 1 1 c 11 2")
		r.cutOver()
	})
}

// The exit code of a resumed migration covers the problems of the earlier runs.
func TestProblemsSurviveRestart(t *testing.T) {
	t.Parallel()
	source, target := serve(t, tooltest.Ours(t)).session(t), serve(t, oracle.Real(t))
	source.run(t, "JSON.SET doc $ 1")
	r := start(t, source.address(), target.address())
	r.awaitOutput("replicating changes")
	r.Kill()
	start(t, "--cutover", "1mb", source.address(), target.address()).
		wantProblems("earlier runs have reported 1 problems")
}

// A late sample must not make the target recompute a bucket of which retention has freed a part.
func TestLateSampleAfterMigration(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		for mode := range modes {
			source, target := serve(t, tooltest.Ours(t)).session(t), serve(t, tooltest.Ours(t)).session(t)
			source.run(t, "TS.CREATE s RETENTION 20 CHUNK_SIZE 128 ENCODING UNCOMPRESSED; TS.CREATE d; "+
				"TS.CREATERULE s d AGGREGATION sum 1000")
			for i := range 50 {
				source.run(t, "TS.ADD s "+strconv.Itoa(2*i)+" 1")
			}
			start(t, mode, "--once", source.address(), target.address()).awaitExit(0)
			const late = "TS.ADD s 97 1; TS.GET d LATEST"
			if got, want := target.run(t, late), source.run(t, late); !slices.Equal(got, want) {
				t.Errorf("%s: got %s, want %s", mode, got, want)
			}
		}
	})
}
