package ft_test

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

func TestHighlightAndSummarize(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("FT.CREATE", "idx", "SCHEMA", "title", "TEXT", "body", "TEXT", "price", "NUMERIC")
		c.Do("FT.CREATE", "plain", "NOHL", "SCHEMA", "title", "TEXT")
		c.Do("HSET", "d", "title", "Foxes, red", "body", "The fox was red; it ran over ice and snow", "price", "7.25")
		for _, test := range []struct{ query, want string }{
			{"idx fox HIGHLIGHT",
				"title=<b>Foxes</b>, red body=The <b>fox</b> was red; it ran over ice and snow price=7.25"},
			{"idx fox RETURN 1 title HIGHLIGHT TAGS [ ]", "title=[Foxes], red"},
			{"idx fox HIGHLIGHT FIELDS 1 title RETURN 2 title body",
				"title=<b>Foxes</b>, red body=The fox was red; it ran over ice and snow"},
			{"idx snow RETURN 1 body SUMMARIZE FRAGS 1 LEN 4 SEPARATOR | HIGHLIGHT", "body=ice and <b>snow</b>|"},
			{"idx red RETURN 1 title SUMMARIZE", "title=red... "},
			{"idx red SUMMARIZE FIELDS 1 none", "SEARCH_PROP_NOT_FOUND No such property `none`"},
			{"idx red SUMMARIZE LEN x", "SEARCH_PARSE_ARGS Bad arguments for SUMMARIZE"},
			{"idx red HIGHLIGHT TAGS <b>", "SEARCH_PARSE_ARGS Bad arguments for HIGHLIGHT"},
			{"plain red HIGHLIGHT", "SEARCH_QUERY_BAD Cannot use HIGHLIGHT/SUMMARIZE because NOOFSETS was specified at index level"},
		} {
			r := c.Do(append([]string{"FT.SEARCH"}, strings.Fields(test.query)...)...)
			got := r.Str
			if len(r.Elems) == 3 {
				var fields []string
				for i := 0; i < len(r.Elems[2].Elems); i += 2 {
					fields = append(fields, r.Elems[2].Elems[i].Str+"="+r.Elems[2].Elems[i+1].Str)
				}
				got = strings.Join(fields, " ")
			}
			if got != test.want {
				t.Errorf("%s\n got %s\nwant %s", test.query, got, test.want)
			}
		}
	})
}

// Existing documents are found by new synonyms, and synonyms are persisted.
func TestSynonyms(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("FT.CREATE", "idx", "SCHEMA", "t", "TEXT")
		c.Do("HSET", "d:1", "t", "a car")
		c.Do("HSET", "d:2", "t", "a Vehicle")
		for _, test := range []struct{ update, query, want string }{
			{"", "car", "d:1"},
			{"idx auto car VEHICLE", "car", "d:1 d:2"},
			{"idx auto SKIPINITIALSCAN van", "van", "d:1 d:2"},
			{"idx other SKIPINITIALSCAN van bus", "bus", ""},
		} {
			if test.update != "" {
				c.Do(append([]string{"FT.SYNUPDATE"}, strings.Fields(test.update)...)...)
			}
			if got := found(c, "idx", test.query); got != test.want {
				t.Errorf("after %q, %s: got %q, want %q", test.update, test.query, got, test.want)
			}
		}
		before := fmt.Sprint(c.Do("FT.SYNDUMP", "idx"))
		c.Do("DEBUG", "RELOAD")
		if after := fmt.Sprint(c.Do("FT.SYNDUMP", "idx")); after != before || !strings.Contains(after, "vehicle") {
			t.Errorf("synonyms were %s, and after a restart %s", before, after)
		}
		if got := found(c, "idx", "vehicle"); got != "d:1 d:2" {
			t.Errorf("search for vehicle after a restart: got %q", got)
		}
	})
}

func TestHighlightEmptyText(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("FT.CREATE", "idx", "SCHEMA", "t", "TEXT", "INDEXEMPTY")
		c.Do("HSET", "d", "t", "")
		for _, test := range []struct{ query, option, want string }{
			{`@t:("")`, "HIGHLIGHT", "<b></b>"},
			{`@t:("")`, "SUMMARIZE", "... "},
			{"*", "HIGHLIGHT", ""},
		} {
			r := c.Do("FT.SEARCH", "idx", test.query, test.option, "DIALECT", "2")
			if len(r.Elems) != 3 || r.Elems[2].Elems[1].Str != test.want {
				t.Errorf("%s %s: %s, want %q", test.query, test.option, r, test.want)
			}
		}
	})
}
