package ft

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"vermilion/internal/command"
	"vermilion/internal/search/schema"
)

// Files, replicas and the other nodes of a cluster get a definition as commands. These must mean the same wherever and
// whenever they run, so they are stored and propagated in a canonical form:
//
//   - They name the index itself, never an alias.
//   - The parameters of the configuration that affect the analysis of texts are options of FT.CREATE. A missing option
//     stands for the built-in default, whatever the configuration of the server that reads it says. So with the default
//     configuration the commands remain ones that Redis understands.

// The built-in defaults of search-min-stem-len, search-min-phonetic-term-len and search-multi-text-slop. Stored
// definitions rely on them: they must never change.
const (
	defaultMinStemLen     = 4
	defaultMinPhoneticLen = 3
	defaultMultiTextSlop  = 100
)

// parseSchema parses what follows the name in a canonical FT.CREATE.
func parseSchema(args [][]byte) (*schema.Schema, error) {
	sch, err := schema.Parse(args)
	if err != nil {
		return nil, err
	}
	sch.MinStemLen = cmp.Or(sch.MinStemLen, defaultMinStemLen)
	sch.MinPhoneticLen = cmp.Or(sch.MinPhoneticLen, defaultMinPhoneticLen)
	sch.MultiTextSlop = cmp.Or(sch.MultiTextSlop, defaultMultiTextSlop)
	return sch, nil
}

// optionsStart returns the position of the first option in an FT.CREATE of three or more arguments.
func optionsStart(argv [][]byte) int {
	if isReplace(argv) {
		return 3
	}
	return 2
}

// withSettings returns a client's FT.CREATE with an option for each parameter that differs from its default. They come
// first, so that the client's own options override them. Inside the gate.
func (s *Search) withSettings(argv [][]byte) [][]byte {
	var options [][]byte
	for _, setting := range []struct {
		option         string
		value, builtIn int
	}{
		{"MINSTEMLEN", s.Cfg.SearchMinStemLen, defaultMinStemLen},
		{"MIN_PHONETIC_TERM_LEN", s.Cfg.SearchMinPhoneticTermLen, defaultMinPhoneticLen},
		{"MULTI_TEXT_SLOP", s.Cfg.SearchMultiTextSlop, defaultMultiTextSlop},
	} {
		if setting.value != setting.builtIn {
			options = append(options, line(setting.option, strconv.Itoa(min(setting.value, math.MaxInt32)))...)
		}
	}
	at := optionsStart(argv)
	return slices.Concat(argv[:at], options, argv[at:])
}

// canonicalCreate returns the canonical form of the FT.CREATE in c.
func (s *Search) canonicalCreate(c *command.Ctx) [][]byte {
	if c.MustObey {
		return s.clampCreate(c.Args)
	}
	if s.fromColleague(c) {
		return c.Args // the node that the client has asked has added its own settings
	}
	return s.withSettings(c.Args)
}

// clampCreate returns an FT.CREATE from a file or a master with its numeric options within their bounds. Refusing it
// would lose the index, and the documents of later FT.ADD commands with it.
func (s *Search) clampCreate(argv [][]byte) [][]byte {
	argv = slices.Clone(argv)
	s.logClamped(string(argv[1]), schema.Clamp(argv[optionsStart(argv):]))
	return argv
}

func (s *Search) logClamped(name string, changes []string) {
	for _, change := range changes {
		s.Log.Warningf("Search: index %q: %s", name, change)
	}
}

// propagateByName has the command in c propagated with the name of its index, if its first argument is an alias.
func propagateByName(c *command.Ctx, ix *index) {
	if string(c.Args[1]) != ix.name {
		c.Rewrite(slices.Concat(c.Args[:1], line(ix.name), c.Args[2:])...)
	}
}
