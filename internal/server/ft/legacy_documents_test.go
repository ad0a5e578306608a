package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// The legacy commands write and read documents through an index. Score, language and payload survive a restart.
func TestLegacyDocumentCommands(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, step := range []struct{ line, want string }{
			{"ft.create i schema t text n numeric", "+OK"},
			{"ft.add i d 0.5 fields t one n 3", "+OK"},
			{"ft.add i d 0.5 fields t one n 3", `-"SEARCH_DOCUMENT_EXISTS Document already exists"`},
			{"ft.add i d 1 replace if @n==4 fields n 5", "+NOADD"},
			{"ft.add i d 1 replace if @m==4 fields n 5", "-\"SEARCH_PROP_NOT_FOUND Property not loaded nor in " +
				"pipeline: `m`\""},
			{"ft.add i d 1 replace if to_number(@t) fields n 5", `-"SEARCH_PARSE_ARGS to_number: cannot convert string 'one'"`},
			{"ft.add i d 1 replace partial if @n==3 fields n 4", "+OK"},
			{"ft.get i d", `["t" "one" "n" "4"]`},
			{"ft.add i e 0.1 language german payload p fields t one", "+OK"},
			{"ft.mget i d e f", `[["t" "one" "n" "4"] ["t" "one"] *nil]`},
			{"ft.add i f 2 fields t one", `-"SEARCH_ADD_ARGS Score must be between 0 and 1"`},
			{"ft.add i f 1 fields t", `-"SEARCH_ADD_ARGS Fields must be specified in FIELD VALUE pairs"`},
			{"ft.add i f 1 replace nocreate fields t one", `-"SEARCH_DOC_NOT_FOUND Document does not exist"`},
			{"debug reload", "+OK"},
			{"ft.search i one withpayloads return 1 t", `[:2 "d" $nil ["t" "one"] "e" "p" ["t" "one"]]`},
			{"ft.add i e 1 replace if @n==4 fields n 5", "+NOADD"}, // the document has no such field
			{"ft.del i d", ":1"},
			{"ft.del i d", ":0"},
		} {
			if strings.HasPrefix(step.line, "ft.search") {
				found(c, "i", "one")
			}
			if got := c.Line(step.line).String(); got != step.want {
				t.Errorf("%s: got %s, want %s", step.line, got, step.want)
			}
		}
	})
}
