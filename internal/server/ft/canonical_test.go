package ft_test

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/ft"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// encodeCommands returns the RESP encoding of command lines separated by "|".
func encodeCommands(script string) string {
	var text []byte
	for line := range strings.SplitSeq(script, "|") {
		text = resp.AppendCommand(text, servertest.Words(line)...)
	}
	return string(text)
}

// TestDefinitionsKeepTheirMeaning restarts from each kind of file with a different configuration.
func TestDefinitionsKeepTheirMeaning(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const script = "ft.create plain schema t text|config set search-min-stem-len 9|" +
			`ft.create i score_field "" schema t text|ft.create replaced schema n numeric|` +
			"ft.create replaced replace schema t text|ft.aliasadd a i|ft.aliasadd gone i|" +
			"ft.synupdate a z car auto|ft.synupdate a b car bus|ft.alter a schema add n numeric|" +
			"ft.alter gone schema add g tag|ft.aliasupdate gone plain|ft.add a d 0.5 fields t running n 1 g x|" +
			"hset e t car|ft.add a e 1 replace fields"
		answers := func(c *servertest.Client) []string {
			return []string{
				found(c, "plain", "runs"), found(c, "replaced", "runs"), found(c, "a", "runs"),
				found(c, "a", "@n:[1 1] @g:{x}"), found(c, "a", "car"),
				servertest.Flat(c.Line("ft.search a * nocontent withscores scorer DOCSCORE")),
				servertest.Flat(c.Line("ft.syndump a")),
			}
		}
		want := []string{"d", "", "", "d", "", "*[:1 $d $0.5 ]", "*[$auto *[$z ] $bus *[$b ] $car *[$z $b ] ]"}
		for _, rewrite := range []string{"", "|bgrewriteaof", "|config set aof-use-rdb-preamble no|bgrewriteaof"} {
			disk := faulty.New(1)
			legacy := servertest.StartWithAOF(t, disk)
			c := legacy.Dial()
			for line := range strings.SplitSeq(script+rewrite, "|") {
				if r := c.Line(line); r.IsError() {
					t.Fatalf("%s: %s", line, r.Str)
				}
			}
			c.AwaitField("aof_rewrite_in_progress", "0")
			if got := answers(c); !slices.Equal(got, want) {
				t.Errorf("before the restart: %q, want %q", got, want)
			}
			definitions := ft.Definitions(legacy.Engine)
			legacy.StopAfterAOFWrite()
			disk.Kill()
			ts := servertest.StartWithAOF(t, disk, func(cfg *config.Config) { cfg.SearchMinStemLen = 5 })
			if got := answers(ts.Dial()); !slices.Equal(got, want) {
				t.Errorf("after %q: %q, want %q", rewrite, got, want)
			}
			if got := ft.Definitions(ts.Engine); !slices.Equal(got, definitions) {
				t.Errorf("after %q the definitions are %q, want %q", rewrite, got, definitions)
			}
		}
	})
}

// A stored definition loads, although it has values that only Redis accepts.
func TestStoredDefinitionIsClamped(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		ts.Dial().Want("ft.create other schema t text", "OK")
		const rest = "|FT.SYNUPDATE i g SKIPINITIALSCAN car|FT.ALIASADD a i"
		legacy := "FT.CREATE i SCHEMA" + hnswField + "M 2147483647|FT.ALTER i SCHEMA ADD t TEXT WEIGHT inf|" +
			"FT.ALTER i SCHEMA ADD n NUMERIC" + rest
		if err := ft.Restore(ts.Engine, encodeCommands(legacy)); err != nil {
			t.Fatal(err)
		}
		want := []string{
			encodeCommands("FT.CREATE other schema t text"),
			encodeCommands("FT.CREATE i SCHEMA" + hnswField + "M 1024|FT.ALTER i SCHEMA ADD t TEXT WEIGHT 4294967295|" +
				"FT.ALTER i SCHEMA ADD n NUMERIC" + rest),
		}
		if got := ft.Definitions(ts.Engine); !slices.Equal(got, want) {
			t.Errorf("the definitions are %q, want %q", got, want)
		}
		wantLogged(ts, `index "i": M 2147483647 is out of range, using 1024`)
	})
}

// An AOF with a definition that is now rejected still loads, without losing keys.
func TestOldAppendOnlyFile(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		legacy := servertest.StartWithAOF(t, disk)
		w := legacy.Space.NewWorker()
		w.Exclusively(func() {
			for _, line := range []string{"FT.CREATE i SCHEMA" + hnswField + "M 2147483647",
				"FT.ADD i a 1 FIELDS v 00"} {
				var argv [][]byte
				for _, word := range servertest.Words(line) {
					argv = append(argv, []byte(word))
				}
				w.Log(0, argv...)
			}
		})
		legacy.Dial().Want("hset b v 01", "1")
		legacy.StopAfterAOFWrite()
		disk.Kill()
		ts := servertest.StartWithAOF(t, disk, func(cfg *config.Config) {
			cfg.PropagationErrorBehavior = config.PropagationPanic
		})
		if got := found(ts.Dial(), "i", "*"); got != "a b" {
			t.Errorf("found %q", got)
		}
		wantLogged(ts, `index "i": M 2147483647 is out of range`)
	})
}
