package ft

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/search/arguments"
	"vermilion/internal/server/engine"
)

// parameter describes an option of FT.CONFIG.
type parameter struct {
	// name of the equivalent CONFIG parameter; "" for a read-only option that exists only in FT.CONFIG
	name       string
	value      string // fixed value of such a read-only option; "" means null
	help       string
	rangeError string // error for an out-of-range number or invalid keyword; "" for the generic error
}

// parameters lists the options that need a special CONFIG name, a help text or an error text. The texts match Redis,
// including the typos. Any other option is mapped to its CONFIG name by rule: FOO_BAR becomes search-foo-bar.
var parameters = map[string]parameter{
	"DEFAULT_DIALECT": {
		name:       "search-default-dialect",
		help:       "Set RediSearch default dialect version throught the lifetime of the server.",
		rangeError: "SEARCH_VALUE_BAD Default dialect version cannot be higher than 4",
	},
	"TIMEOUT":             {name: "search-timeout", help: "Query (search) timeout"},
	"ON_TIMEOUT":          {name: "search-on-timeout", rangeError: "SEARCH_VALUE_BAD Invalid ON_TIMEOUT value"},
	"ON_OOM":              {name: "search-on-oom", rangeError: "SEARCH_VALUE_BAD Invalid ON_OOM value"},
	"MINPREFIX":           {name: "search-min-prefix", help: "Set the minimum prefix for expansions (`*`)"},
	"MAXEXPANSIONS":       {name: "search-max-prefix-expansions", help: helpExpansions},
	"MAXPREFIXEXPANSIONS": {name: "search-max-prefix-expansions", help: helpExpansions},
	"MAXSEARCHRESULTS": {
		name: "search-max-search-results", help: "Maximum number of results from ft.search command",
	},
	"_PRINT_PROFILE_CLOCK": {
		name: "search-_print-profile-clock", help: "Disable print of time for ft.profile. For testing only.",
	},
	"MAXAGGREGATERESULTS": {
		name: "search-max-aggregate-results", help: "Maximum number of results from ft.aggregate command",
	},
	"BM25STD_TANH_FACTOR": {
		name:       "search-bm25std-tanh-factor",
		rangeError: fmt.Sprintf("SEARCH_LIMIT_OVER "+errTanhFactor, maxTanhFactor),
	},
	"DEFAULT_SCORER": {name: "search-default-scorer", rangeError: "SEARCH_VALUE_BAD Invalid default scorer value"},
	"BG_INDEX_SLEEP_DURATION_US": {
		name:       "search-bg-index-sleep-duration-us",
		rangeError: "SEARCH_LIMIT_OVER BG_INDEX_SLEEP_DURATION_US must be between 1 and 999999 (usleep POSIX limit)",
	},
	"_NUMERIC_RANGES_PARENTS": {
		name:       "search-_numeric-ranges-parents",
		rangeError: "SEARCH_PARSE_ARGS Max depth for range cannot be higher than max depth for balance",
	},
	"_BG_INDEX_MEM_PCT_THR": {
		name: "search-_bg-index-mem-pct-thr", rangeError: "SEARCH_LIMIT_OVER Memory limit for indexing cannot be " +
			"greater then 100%",
	},
	"MINSTEMLEN": {name: "search-min-stem-len", rangeError: "SEARCH_PARSE_ARGS Minimum stem length " +
		"cannot be lower than 2"},
	"WORKERS":                  {name: "search-workers", rangeError: errThreads},
	"MIN_OPERATION_WORKERS":    {name: "search-min-operation-workers", rangeError: errThreads},
	"FORKGC_SLEEP_BEFORE_EXIT": {name: "search-fork-gc-sleep-before-exit"},
	"GCSCANSIZE":               {name: "search-gc-scan-size"},
	"MAXDOCTABLESIZE":          {name: "search-max-doctablesize"},
	"NOGC":                     {name: "search-no-gc"},
	"SEARCH_THREADS":           {name: "search-threads"},
	"PRIVILEGED_THREADS_NUM":   {name: "search-workers-priority-bias-threshold"},

	// Read-only options with fixed values, which older clients request.
	"EXTLOAD":             {},
	"FRISOINI":            {},
	"GC_POLICY":           {value: "fork"},
	"MT_MODE":             {value: "MT_MODE_OFF"},
	"OSS_GLOBAL_PASSWORD": {value: "Password: *******"},
	"UPGRADE_INDEX":       {value: "Upgrade config for upgrading"},
	"WORKER_THREADS":      {value: "0"},

	"FORK_GC_CLEAN_NUMERIC_EMPTY_NODES":  {value: "true"},
	"_FORK_GC_CLEAN_NUMERIC_EMPTY_NODES": {value: "true"},
}

const (
	helpExpansions = "Maximum prefix expansions to be used in a query"
	errThreads     = "SEARCH_LIMIT_OVER Number of worker threads cannot exceed 16"
)

// parameter looks up an option of FT.CONFIG by its upper-case name.
func (s *Search) parameter(option string) (p parameter, ok bool) {
	if p, ok = parameters[option]; ok {
		return p, true
	}
	private, rest := "", option
	if strings.HasPrefix(option, "_") {
		private, rest = "_", option[1:]
	}
	p.name = "search-" + private + strings.ReplaceAll(strings.ToLower(rest), "_", "-")
	return p, config.Lookup(p.name) != nil
}

// optionNames returns the sorted names of all options of FT.CONFIG.
func optionNames() (all []string) {
	named := map[string]bool{}
	for option, p := range parameters {
		all, named[p.name] = append(all, option), true
	}
	for _, p := range config.Params() {
		if rest, ok := strings.CutPrefix(p.Name, "search-"); ok && !named[p.Name] {
			all = append(all, strings.ReplaceAll(strings.ToUpper(rest), "-", "_"))
		}
	}
	slices.Sort(all)
	return all
}

// config handles FT.CONFIG GET option, HELP option and SET option value, the legacy interface to the search-*
// parameters. The option * selects all options. It runs with the gate held exclusively.
func (s *Search) config(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) > 1 && !c.Is(1, "get") && !c.Is(1, "help") && !c.Is(1, "set") {
		c.Error(fmt.Sprintf("ERR unknown subcommand '%.128s'. Try %s HELP.", c.Args[1], c.Row.FullName()))
		return
	}
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	option := strings.ToUpper(string(c.Args[2]))
	p, known := s.parameter(option)
	switch {
	case c.Is(1, "get"), c.Is(1, "help"):
		var shown []string
		if option == "*" {
			shown = optionNames()
		} else if known {
			shown = []string{option}
		}
		if c.Proto == 3 {
			c.Map(len(shown))
		} else {
			c.Array(len(shown))
		}
		for _, option := range shown {
			s.replyParameter(c, option, c.Is(1, "help"))
		}
	case !known:
		c.Error("SEARCH_OPTION_INVALID Invalid option")
	case p.name == "", config.Lookup(p.name).Flags.Has(config.Immutable):
		c.Error("SEARCH_OPTION_BAD Not modifiable at runtime")
	case len(c.Args) < 4:
		c.Error("SEARCH_PARSE_ARGS " + arguments.ReasonMissing)
	case len(c.Args) > 4:
		c.Status("EXCESSARGS")
	default:
		setParameter(c, p)
	}
}

// setParameter runs FT.CONFIG SET, and translates errors into RediSearch's messages.
func setParameter(c *command.Ctx, p parameter) {
	value := string(c.Args[3])
	kind := config.Lookup(p.name).Kind
	if kind == config.Bool { // CONFIG uses yes and no instead of true and false
		value = map[string]string{"true": "yes", "false": "no"}[strings.ToLower(value)]
	}
	n, isNumber := num.ParseInt(c.Args[3])
	if n < 0 && strings.HasSuffix(p.name, "-results") { // a negative limit means unlimited
		value = strconv.Itoa(config.MaxSearchRows)
	}
	switch err := c.Cfg.Set([]config.Pair{{Name: p.name, Value: value}}, config.SetOptions{}); {
	case err == nil:
		c.OK()
	case isNumber && n == 0 && p.name == "search-bg-index-sleep-duration-us": // rangeError is only for large values
		c.Error("SEARCH_PARSE_ARGS " + arguments.ReasonBounds)
	case p.rangeError != "" && (kind != config.Integer || (n >= 0 && isNumber) || p.name == "search-default-dialect"):
		c.Error(p.rangeError)
	case kind == config.Integer && !isNumber:
		c.Error("SEARCH_PARSE_ARGS " + arguments.ReasonType)
	default:
		c.Error("SEARCH_PARSE_ARGS " + arguments.ReasonBounds)
	}
}

// replyParameter writes the value of an option. If withHelp is set, it also writes the description.
func (s *Search) replyParameter(c *command.Ctx, option string, withHelp bool) {
	p, _ := s.parameter(option)
	showValue := func() {
		if value := s.parameterValue(p); value != "" {
			c.BulkString(value)
		} else {
			c.Null()
		}
	}
	switch {
	case !withHelp:
		if c.Proto != 3 {
			c.Array(2)
		}
		c.Status(option)
		showValue()
		return
	case c.Proto == 3:
		c.Status(option)
		c.Map(2)
	default:
		c.Array(5)
		c.Status(option)
	}
	c.Status("Description")
	c.Status(p.help)
	c.Status("Value")
	showValue()
}

// parameterValue returns the value of a parameter as FT.CONFIG formats it.
func (s *Search) parameterValue(p parameter) string {
	if p.name == "" {
		return p.value
	}
	value := s.cfg.Get(p.name)[0].Value
	switch {
	case value == strconv.Itoa(config.MaxSearchRows):
		return "unlimited"
	case config.Lookup(p.name).Kind == config.Bool:
		return map[string]string{"yes": "true", "no": "false"}[value]
	}
	return value
}
