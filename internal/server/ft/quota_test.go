package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/base/budget"
	"vermilion/internal/server/servertest"
)

// repeated returns a JSON array of n copies of item.
func repeated(n int, item string) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

// A document fails to index if the schema extracts its values too often, also after a reload.
func TestDocumentQuota(t *testing.T) {
	const tooLarge = "SEARCH_LIMIT_OVER The document is too large for this index"
	text := strings.Repeat("x", 20_000)
	union := "$" + repeated(20, "0") + repeated(20, "0")
	for _, test := range []struct{ name, schema, write, large, small, want string }{
		{"fields on one hash field", "SCHEMA" + numbered(100, "t AS f# TAG"), "HSET t", text, "x", tooLarge},
		{"fields on one path", "ON JSON SCHEMA" + numbered(100, "$ AS f# TEXT"), "JSON.SET $",
			`"` + text + `"`, `"x"`, tooLarge},
		{"nulls", "ON JSON SCHEMA" + numbered(100, "$ AS f# NUMERIC"), "JSON.SET $",
			repeated(2000, "null"), "[1]", tooLarge},
		{"union of texts", "ON JSON SCHEMA " + union + " AS f TAG", "JSON.SET $",
			`[["` + text + `"]]`, `[["x"]]`, tooLarge},
		{"union of vectors",
			"ON JSON SCHEMA " + union + " AS f VECTOR FLAT 6 TYPE FLOAT32 DIM 500 DISTANCE_METRIC L2", "JSON.SET $",
			"[[" + repeated(500, "1") + "]]", "[]", tooLarge},
		{"steps of all paths", "ON JSON SCHEMA" + numbered(100, "$..*..*..*.t AS f# TEXT"), "JSON.SET $",
			strings.Repeat("[", 100) + strings.Repeat("]", 100), "[1]", budget.ErrSteps.Error()},
	} {
		t.Run(test.name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				c := servertest.Start(t, 1).Dial()
				c.Want("FT.CREATE i "+test.schema, "OK")
				command, where, _ := strings.Cut(test.write, " ")
				c.Do(command, "large", where, test.small)
				c.Do(command, "large", where, test.large)
				c.Do(command, "small", where, test.small)
				for _, line := range []string{"PING", "DEBUG RELOAD"} {
					c.Line(line)
					if got := found(c, "i", "*"); got != "small" {
						t.Errorf("after %s the index has %q", line, got)
					}
					wantIndexErrors(c, "i", test.want, "key $large")
				}
			})
		})
	}
}

// Eight fields may extract the same value, whatever its size.
func TestQuotaGrowsWithDocument(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		text := strings.Repeat("x", 2<<20)
		c.Want("FT.CREATE h SCHEMA"+numbered(8, "t AS f# TAG"), "OK")
		c.Want("FT.CREATE j ON JSON SCHEMA"+numbered(8, "$.t AS f# TAG"), "OK")
		c.Do("HSET", "hash", "t", text)
		c.Do("JSON.SET", "json", "$", `{"t":"`+text+`"}`)
		if got := found(c, "h", "*") + " " + found(c, "j", "*"); got != "hash json" {
			t.Errorf("the indexes have %q", got)
		}
	})
}

// The quota also applies to the FILTER of an index and the IF of FT.ADD, which copy each field that they name.
func TestExpressionQuota(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("FT.CREATE i SCHEMA"+numbered(100, "t AS f# TAG"), "OK")
		c.Do("HSET", "k", "t", strings.Repeat("x", 20_000))
		got := c.Do("FT.ADD", "i", "k", "1", "REPLACE", "PARTIAL", "IF", numbered(100, "@f# &&")+" 1", "FIELDS", "a",
			"b")
		if !strings.HasPrefix(got.Str, "SEARCH_LIMIT_OVER The document is too large") {
			t.Error(got)
		}
	})
}
