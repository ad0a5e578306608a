package ft_test

import (
	"strconv"
	"testing"

	"vermilion/internal/server/servertest"
)

// A term expands to all matching words, even to more than 16 bits can number.
func TestExpansionsAreComplete(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const words = 70_000
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "config set search-timeout 0|ft.create i schema t text g tag n numeric sortable")
		c.Want(`eval "for i = 1, `+strconv.Itoa(words)+` do redis.call('hset', i, 't', 'de'..i..'x', 'g', 'de'..i, 'n', i) end" 0`,
			"null")
		for query, count := range map[string]int{
			"de*": words, "d*": words, "*x": words, "*e*": words, "w'd?*x'": words, "@g:{de*}": words, "-de*": 0,
		} {
			if got := c.Do("FT.SEARCH", "i", query, "LIMIT", "0", "0", "DIALECT", "2").Elems[0].Int; int(got) != count {
				t.Errorf("%s: got %d documents, want %d", query, got, count)
			}
		}
		if got := c.Do("FT.SEARCH", "i", "%%%de1x%%%", "LIMIT", "0", "0").Elems[0].Int; got < 999 {
			t.Errorf("a fuzzy term finds %d documents, want at least those with up to three digits", got)
		}
		// The last terms in dictionary order must be scored too.
		got := c.Do("FT.AGGREGATE", "i", "de*", "ADDSCORES", "GROUPBY", "0", "REDUCE", "COUNT", "0", "AS", "n")
		if want := "*[:1 *[$n $70000 ] ]"; servertest.Flat(got) != want {
			t.Errorf("got %s, want %s", servertest.Flat(got), want)
		}
	})
}

// A configured limit on expansions makes a query fail, unless partial results are allowed.
func TestExpansionLimitIsAnError(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "ft.create i schema t text|config set search-max-prefix-expansions 1 search-min-prefix 2")
		c.Want("hset a t late", "1")
		c.Want("hset b t lane", "1")
		const refused = "-SEARCH_LIMIT_OVER A term is shorter than search-min-prefix, or has more expansions than " +
			"search-max-prefix-expansions"
		for _, line := range []string{
			"ft.search i la*", "ft.search i l*", "ft.search i -la*", "ft.aggregate i la*", "ft.watch i la*",
		} {
			c.Want(line, refused)
		}
		c.Want("ft.search i lat* nocontent", "*[:1 $a ]")
		wantOK(c, "config set search-on-timeout return")
		c.Want("ft.search i la* nocontent", "*[:1 $b ]")
	})
}
