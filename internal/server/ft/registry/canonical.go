package registry

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"vermilion/internal/net/resp"
	"vermilion/internal/search/schema"
)

// Index definitions are sent to RDB and AOF files, replicas and other cluster nodes as commands. A command must mean
// the same wherever and whenever it runs, so it is stored and propagated in a canonical form:
//
//   - It names the index itself, never an alias.
//   - Configuration parameters that affect text analysis become options of FT.CREATE. A missing option means the
//     built-in default, regardless of the configuration of the server that runs the command. With the default
//     configuration no option is added, so the commands remain valid for Redis.

// The built-in defaults of search-min-stem-len, search-min-phonetic-term-len and search-multi-text-slop. A stored
// definition omits the options that have these values, so changing a value would change existing indexes.
const (
	defaultMinStemLen     = 4
	defaultMinPhoneticLen = 3
	defaultMultiTextSlop  = 100
)

// parseSchema parses the arguments after the index name in a canonical FT.CREATE.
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

// WithSettings returns a client's FT.CREATE with an added option for each configuration parameter that differs from its
// default. The added options come first, so that the client's own options override them. The caller must hold the gate.
func (r *Registry) WithSettings(argv [][]byte) [][]byte {
	var options [][]byte
	for _, setting := range []struct {
		option         string
		value, builtIn int
	}{
		{"MINSTEMLEN", r.cfg.SearchMinStemLen, defaultMinStemLen},
		{"MIN_PHONETIC_TERM_LEN", r.cfg.SearchMinPhoneticTermLen, defaultMinPhoneticLen},
		{"MULTI_TEXT_SLOP", r.cfg.SearchMultiTextSlop, defaultMultiTextSlop},
	} {
		if setting.value != setting.builtIn {
			options = append(options, resp.Args(setting.option, strconv.Itoa(min(setting.value, math.MaxInt32)))...)
		}
	}
	at := optionsStart(argv)
	return slices.Concat(argv[:at], options, argv[at:])
}

// ClampCreate returns a copy of an FT.CREATE from a file or a master, with its numeric options clamped to their valid
// ranges. Rejecting the command instead would lose the index. Later FT.ADD commands for that index would then fail too,
// and their documents would be lost.
func (r *Registry) ClampCreate(argv [][]byte) [][]byte {
	argv = slices.Clone(argv)
	r.logClamped(string(argv[1]), schema.Clamp(argv[optionsStart(argv):]))
	return argv
}

func (r *Registry) logClamped(name string, changes []string) {
	for _, change := range changes {
		r.log.Warningf("Search: index %q: %s", name, change)
	}
}
