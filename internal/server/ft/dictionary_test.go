package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// flat flattens a reply to space-separated words.
func flat(v resp.Value) string {
	if v.Type != resp.TypeArray {
		text := servertest.Flat(v)
		if strings.HasPrefix(text, "-") || v.Null {
			return text
		}
		return text[1:]
	}
	var words []string
	for _, e := range v.Elems {
		if w := flat(e); w != "" {
			words = append(words, w)
		}
	}
	return strings.Join(words, " ")
}

func want(t *testing.T, c *servertest.Client, line, reply string) {
	t.Helper()
	if got := flat(c.Line(line)); got != reply {
		t.Errorf("%s: %q, want %q", line, got, reply)
	}
}

// The expected replies come from RediSearch 8.0.
func TestSpellcheck(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, step := range [][2]string{
			{"FT.DICTADD d", "-ERR wrong number of arguments for '_FT.DICTADD' command"},
			{`FT.DICTADD d wurld foxy ""`, "2"},
			{"FT.DICTADD d foxy Fox", "1"},
			{"FT.DICTDUMP d", "Fox foxy wurld"},
			{"FT.DICTDEL d foxy nosuch", "1"},
			{"FT.DICTDUMP nosuch", ""},
			{"FT.CREATE idx SCHEMA title TEXT body TEXT", "OK"},
			{"HSET 1 title river body forest", "2"},
			{"HSET 2 title with body world", "2"},
			{"FT.SPELLCHECK idx forest", ""},
			{"FT.SPELLCHECK idx forst", "TERM forst 0.5 forest"},
			{"FT.SPELLCHECK idx @title:forst", "TERM forst"},
			{"FT.SPELLCHECK idx wrld|rivr|with", "TERM wrld 0.5 world TERM rivr 0.5 river TERM with"},
			{"FT.SPELLCHECK idx wrld TERMS INCLUDE d", "TERM wrld 0.5 world 0 wurld"},
			{"FT.SPELLCHECK idx wurld TERMS EXCLUDE d", ""},
			{"FT.SPELLCHECK idx x TERMS INCLUDE nosuch", "-Dict does not exist: nosuch"},
			{"FT.SPELLCHECK idx x DISTANCE 5", "-bad distance given, distance must be a natural number between 1 to 4"},
			{"FT.SPELLCHECK nosuch x", "-SEARCH_INDEX_NOT_FOUND Index not found: nosuch"},
		} {
			want(t, c, step[0], step[1])
		}
	})
}

// Dictionaries and suggestions survive every kind of restart.
func TestDictionariesSurviveRestart(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		c := servertest.StartWithAOF(t, disk).Dial()
		want(t, c, "FT.DICTADD d a b c", "3")
		want(t, c, "FT.SUGADD s hello 2 PAYLOAD p", "1")
		want(t, c, "FT.SUGADD s help 1", "2")
		for _, again := range []string{"DEBUG RELOAD", "DEBUG LOADAOF", "COPY s t", "RENAME t s"} {
			c.Line(again)
			want(t, c, "FT.DICTDUMP d", "a b c")
			want(t, c, "FT.SUGGET s he WITHPAYLOADS", "hello p help null")
			want(t, c, "FT.DICTDEL d c", "1")
			want(t, c, "FT.DICTADD d c", "1")
		}
		want(t, c, "FT.SUGDEL s hello", "1")
		want(t, c, "FT.SUGDEL s help", "1")
		want(t, c, "EXISTS s", "0")
	})
}
