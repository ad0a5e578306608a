package propagation

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/differential"
	"vermilion/test/oracle"
)

var scriptFlag = flag.String("script", "", "play the script in this `file`")

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// TestScript replays a script from a report.
func TestScript(t *testing.T) {
	if *scriptFlag == "" {
		t.Skip("no -script")
	}
	script, err := differential.ReadScript(*scriptFlag)
	if err != nil {
		t.Fatal(err)
	}
	if d := newReplicatedPair(t).play(script.Steps); d != "" {
		t.Error(d)
	}
}

// cases are commands that refer to both existing data and expired or missing data.
var cases = []string{`
HSET h old 1 living 2
HPEXPIRE h 1 FIELDS 1 old
HEXPIRE h 1000 FIELDS 1 living
DEBUG SLEEP 0.002
HPERSIST h FIELDS 2 old living`, `
SADD s old living
SPEXPIRE s 1 MEMBERS 1 old
SEXPIRE s 1000 MEMBERS 1 living
DEBUG SLEEP 0.002
SPERSIST s MEMBERS 2 old living`, `
HSET h old 1
EXPIRE h 1000
HPEXPIRE h 1 FIELDS 1 old
DEBUG SLEEP 0.002
HSETEX h FNX FIELDS 1 old 2`, `
HSET h old 1
EXPIRE h 1000
HPEXPIRE h 1 FIELDS 1 old
HIMPORT PREPARE names old new
DEBUG SLEEP 0.002
HIMPORT SET h names 1 2`, `
XGROUP CREATE s g 0 MKSTREAM
XCLAIM s g new 0 1-1
XAUTOCLAIM s g newer 0 0`, `
XADD s 1-1 f v
XGROUP CREATE s g 0
XREADGROUP GROUP g c STREAMS s >
XDEL s 1-1
XDELEX s DELREF IDS 1 1-1`, `
XADD s 1-1 f v
XADD s 2-1 f v
XADD s 3-1 f v
XTRIM s MINID ~ 3 DELREF`, `
XADD s 1-1 f v
XADD s 2-1 f v
XADD s 3-1 f v
XGROUP CREATE s g 0
XREADGROUP GROUP g c STREAMS s >
XACK s g 2-1 3-1
XADD s MINID ~ 4 ACKED 4-1 f v`, `
XADD s 1-1 f v
XADD s 2-1 f v
XGROUP CREATE s g 1-1 ENTRIESREAD 2
XREADGROUP GROUP g c STREAMS s >`, `
XADD s 1-1 f v
XGROUP CREATE s g 0
XGROUP SETID s g $ ENTRIESREAD 3`, `
HSET d:1 t early n 1
FT.CREATE i PREFIX 1 d: SCHEMA t TEXT n NUMERIC
FT.CREATE gone SCHEMA t TEXT
FT.CREATE j ON JSON SCHEMA $.n AS n NUMERIC
HSET d:2 t late
JSON.SET j:1 $ '{"n":1}'
FT.ALTER i SCHEMA ADD tag TAG
FT.ALIASADD a i
FT.DROPINDEX gone
RENAME d:1 d:3
COPY d:2 e:2
HSET d:4 t new tag x
PEXPIRE d:4 1
DEBUG SLEEP 0.002
GET d:4
FT.CREATE other PREFIX 1 o: SCHEMA t TEXT
HSET o:1 t x
FT.DROPINDEX other DD`,
}

func TestCases(t *testing.T) {
	w := newReplicatedPair(t)
	for _, text := range cases {
		script, err := differential.ParseScript(text)
		if err != nil {
			t.Fatal(err)
		}
		if d := w.play(script.Steps); d != "" {
			t.Errorf("%s\n%s", text, d)
		}
	}
}

// TestGenerated runs random commands.
func TestGenerated(t *testing.T) {
	w := newReplicatedPair(t)
	all, err := differential.ReadSpecs(w.servers[0])
	if err != nil {
		t.Fatal(err)
	}
	choices := newChoices(all)
	for seed := range campaign.Seeds(t, 500) {
		steps := choices.sequence(seed)
		d := w.play(steps)
		if d == "" {
			continue
		}
		w = newReplicatedPair(t)
		steps = differential.Shrink(steps, 0, func(steps []differential.Step) bool {
			again := w.play(steps)
			if again != "" {
				d = again
			}
			return again != ""
		})
		var script strings.Builder
		for _, s := range steps {
			fmt.Fprintln(&script, s)
		}
		t.Fatalf("seed %d:\n%s%s", seed, &script, d)
	}
}
