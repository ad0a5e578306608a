package console

import (
	"net/http"
	"regexp"
	"strings"
	"sync"

	"vermilion/docs"
	"vermilion/internal/config"
)

// parameter is what is known about a parameter of redis.conf.
type parameter struct {
	Names   []string `json:"names"`
	Default string   `json:"default"` // as CONFIG GET shows it
	Values  string   `json:"values"`  // which it takes, in words
	Meaning string   `json:"meaning"`
	Group   string   `json:"group"`
	Fixed   bool     `json:"fixed"`  // only a start sets it
	Secret  bool     `json:"secret"` // like a password
}

var (
	parameterRow = regexp.MustCompile("^\\| `([a-z0-9_-]+)`[^|]* \\| ([^|]+) \\| [^|]+ \\| [^|]+ \\| ([^|]+) \\|$")
	link         = regexp.MustCompile(`\[([^\]]+)\]\([^)]+\)`)
)

// parameters are the declarations, with what the documentation says about them.
var parameters = sync.OnceValue(func() (list []parameter) {
	var group string
	for line := range strings.Lines(docs.Configuration) {
		line = strings.TrimSpace(line)
		if title, ok := strings.CutPrefix(line, "### "); ok {
			group = title
		}
		row := parameterRow.FindStringSubmatch(line)
		if row == nil {
			continue
		}
		p := config.Lookup(row[1])
		if p == nil {
			continue // the page has other tables
		}
		about := parameter{Names: []string{p.Name}, Default: p.Default, Values: row[2], Group: group,
			Meaning: link.ReplaceAllString(row[3], "$1"),
			Fixed:   p.Flags.Has(config.Immutable), Secret: p.Flags.Has(config.Sensitive)}
		for _, name := range []string{p.Alias, p.Valkey} {
			if name != "" {
				about.Names = append(about.Names, name)
			}
		}
		list = append(list, about)
	}
	return list
})

func (a *api) parameters(w http.ResponseWriter, _ *http.Request, _ *session) {
	answer(w, http.StatusOK, parameters())
}
