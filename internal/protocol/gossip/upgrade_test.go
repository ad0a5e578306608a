package gossip

import (
	"strings"
	"testing"
)

func TestVariablesOfVersion1(t *testing.T) {
	withVars := func(vars string) string {
		vars = strings.NewReplacer("B", strings.Repeat("b", 40), "C", strings.Repeat("c", 40)).Replace(vars)
		return strings.TrimSuffix(redisFile, "\n") + " " + vars + "\n"
	}
	for old, want := range map[string]string{
		"disownedSlots 300-309,400":                "vacatedSlots 300-309 vacatedSlots 400",
		"staleSlots 300 disownedSlots 300-301":     "staleSlots 300 vacatedSlots 301",
		"imported B/0/10-19,500/":                  "importedSlots 10-19/B/0", // this node has given 500 away since
		"imported B/5/10-19/19":                    "importedSlots 10-18/B/0 importedSlots 19/B/5",
		"imported B/18446744073709551615/10-19/19": "importedSlots 10-18/B/0 contestedSlots 19/B/0",
		"imported B/5/10/10 imported C/0/10-11/":   "importedSlots 10/B/5 importedSlots 11/C/0",
		"vermilion-format 2 vacatedSlots 300":      "vacatedSlots 300",
	} {
		s, err := load(withVars(old))
		if err != nil {
			t.Errorf("%s: %v", old, err)
		} else if got := string(s.File()); got != withVars(want) {
			t.Errorf("%s: want %s, got %s", old, want, got[strings.Index(got, "vars"):])
		}
	}
	for _, bad := range []string{"disownedSlots x", "imported B/0/10", "imported B/x/10/", "imported b/0/10/", "vermilion-format 3"} {
		if _, err := load(withVars(bad)); err == nil {
			t.Errorf("%s was accepted", bad)
		}
	}
}
