package labelindex

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func TestFilterEndsNameAtFirstOperator(t *testing.T) {
	var ix Index
	ix.Put([]byte("short"), pairs("url /list?page all x"))
	ix.Put([]byte("long"), pairs("url /list?page=2 all x"))
	ix.Put([]byte("odd"), pairs(`token YQ== a=b c wow! d "q" e`))
	for filter, want := range map[string]string{
		"url=/list?page=2": "long", "all=x url!=/list?page=2": "short", "url=(/list?page=2,a!=b)": "long",
		"token=YQ==": "odd", `"a=b"=c`: "odd", "a=b=c": "", `"wow!"=d`: "odd", `"\"q\""=e`: "odd",
		`"a=b=c`: errSyntax.Error(), `"a"b=c`: errSyntax.Error(), "=a=b": errSyntax.Error(),
		"url=(a)b)": errSyntax.Error(),
	} {
		if got := search(&ix, filter); got != want {
			t.Errorf("%s: got %q, want %q", filter, got, want)
		}
	}
}

// randomText returns a few bytes, mostly those with a meaning in filters, but none of excluded.
func randomText(rng *rand.Rand, excluded string) string {
	const special = "==!!\"\\(), a\x00\xff"
	var text []byte
	for n := 1 + rng.IntN(3); len(text) < n; {
		c := special[rng.IntN(len(special))]
		if rng.IntN(8) == 0 {
			c = byte(rng.IntN(256))
		}
		if strings.IndexByte(excluded, c) < 0 {
			text = append(text, c)
		}
	}
	return string(text)
}

// writtenName returns a name as the guide says to write it in a filter.
func writtenName(name string) string {
	if strings.Contains(name, "=") || strings.HasSuffix(name, "!") || strings.HasPrefix(name, `"`) {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(name) + `"`
	}
	return name
}

// TestEveryLabelCanBeSelected compares each form of a filter with a look at every series, for labels of arbitrary bytes.
func TestEveryLabelCanBeSelected(t *testing.T) {
	for seed := range campaign.Seeds(t, 500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var names, values []string
		for range 5 {
			names, values = append(names, randomText(rng, "")), append(values, randomText(rng, "(),"))
		}
		pick := func(list []string) string { return list[rng.IntN(len(list))] }
		var ix Index
		series := map[string]map[string]string{}
		for i := range 30 {
			labels := map[string]string{"every": "series", pick(names): pick(values), pick(names): pick(values)}
			series[fmt.Sprint(i)] = labels
			ix.Put(fmt.Append(nil, i), func(yield func(name, value []byte) bool) {
				for name, value := range labels {
					yield([]byte(name), []byte(value))
				}
			})
		}
		for _, name := range names {
			a, b := pick(values), pick(values)
			for form, holds := range map[string]func(value string) bool{
				"=" + a:                   func(v string) bool { return v == a },
				"!=" + a:                  func(v string) bool { return v != a },
				"=(" + a + "," + b + ")":  func(v string) bool { return v == a || v == b },
				"!=(" + a + "," + b + ")": func(v string) bool { return v != a && v != b },
				"=":                       func(v string) bool { return v == "" },
				"!=":                      func(v string) bool { return v != "" },
			} {
				expression := writtenName(name) + form
				f, err := ParseFilter([][]byte{[]byte("every=series"), []byte(expression)})
				if err != nil {
					t.Fatalf("%q: %v", expression, err)
				}
				got, want := map[string]bool{}, map[string]bool{}
				ix.Search(f, nil, func(key string) { got[key] = true })
				for key, labels := range series {
					if holds(labels[name]) {
						want[key] = true
					}
				}
				if !maps.Equal(got, want) {
					t.Fatalf("%q selects %v, want %v", expression, slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
				}
			}
		}
	}
}
