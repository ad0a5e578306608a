package commandgen

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"vermilion/test/differential"
)

// sequenceLength is the number of random commands and events in a sequence.
const sequenceLength = 700

// events are actions of operators and other clients that are mixed into a sequence.
var events = []string{
	"admin direct BGSAVE SCHEDULE",
	"admin direct BGREWRITEAOF",
	"admin direct CONFIG SET aof-use-rdb-preamble no",
	"admin direct CONFIG SET aof-use-rdb-preamble yes",
	"admin direct CONFIG SET maxmemory-policy allkeys-lru",
	"admin direct CONFIG SET maxmemory-policy volatile-random",
	"admin direct CONFIG SET notify-keyspace-events KEA",
	"admin direct CONFIG SET hash-max-listpack-entries 1 set-max-listpack-entries 1 zset-max-listpack-entries 1",
	"admin direct CONFIG SET list-max-listpack-size 1 stream-node-max-entries 1 set-max-intset-entries 1",
	"admin direct DEBUG RELOAD",
	"admin direct CLIENT KILL TYPE replica",
	"admin direct SELECT 1",
	"tracker direct CLIENT TRACKING OFF",
	"tracker direct CLIENT TRACKING ON BCAST",
	"admin detached PSUBSCRIBE *",
	"admin detached MONITOR",
}

// A Generator produces the sequence for one seed.
type Generator struct {
	Rand     *rand.Rand                     // the source of all choices
	families map[string][]differential.Spec // each command is repeated according to its weight
	names    []string                       // family names, sorted
	favored  []string                       // the families that this seed focuses on

	// Only for TestReplay:
	forReplay   bool                // avoid the arguments that make requests or replies large
	values      map[string][]string // takes precedence over valuesByName
	skipPercent int                 // how often an option is left out; 0 means a default

	// State of the command being generated:
	spec   differential.Spec
	client string
}

// isGenerated reports whether a command may be generated. Excluded commands reconfigure or stop the server, connect to
// other servers, or are already sent by the step modes.
func isGenerated(s differential.Spec) bool {
	otherGroups := []string{"cluster", "sentinel", "transactions"}
	return !s.Flags["admin"] && !slices.Contains(otherGroups, s.Group) && s.Name != "migrate"
}

// needsOwnConnection reports whether a command may block or may change how its connection replies.
func needsOwnConnection(s differential.Spec) bool {
	byName := []string{"ft.watch", "ft.unwatch", "script|debug", "wait", "waitaof"}
	return s.Flags["blocking"] || s.Group == "connection" || s.Group == "pubsub" || slices.Contains(byName, s.Name)
}

// familyOf returns the name of the family of commands that operate on the same data type as s.
func familyOf(s differential.Spec) string {
	prefix, _, hasPrefix := strings.Cut(strings.TrimPrefix(s.Name, "_"), ".")
	switch {
	case hasPrefix && s.FirstKey == 1 && prefix == "ft":
		return "suggestions"
	case hasPrefix:
		return prefix
	case s.Group == "module":
		return "vectorset"
	}
	return s.Group
}

// weight returns the relative frequency of a command. Write commands and commands with many arguments are more
// frequent.
func weight(s differential.Spec) int {
	if s.Flags["denyoom"] {
		return 3 + countArguments(s.Args)/2
	}
	return 1 + countArguments(s.Args)/2
}

func countArguments(args []differential.ArgSpec) int {
	n := len(args)
	for _, a := range args {
		n += countArguments(a.Args)
	}
	return n
}

// New returns the generator for a seed and for the commands in specs.
func New(specs []differential.Spec, seed uint64) *Generator {
	g := &Generator{Rand: rand.New(rand.NewPCG(seed, 1)), families: map[string][]differential.Spec{}}
	for _, s := range specs {
		s.Name = strings.ToLower(s.Name) // module commands have uppercase names
		if isGenerated(s) {
			copies := slices.Repeat([]differential.Spec{s}, weight(s))
			g.families[familyOf(s)] = append(g.families[familyOf(s)], copies...)
		}
	}
	g.names = slices.Sorted(maps.Keys(g.families))
	return g
}

// Pick returns a random element of list.
func Pick[T any](g *Generator, list ...T) T { return list[g.Rand.IntN(len(list))] }

// chance returns true with the given probability, in percent.
func (g *Generator) chance(percent int) bool { return g.Rand.IntN(100) < percent }

func mustParse(text string) []Step {
	steps, err := ParseScript(text)
	if err != nil {
		panic(err) // the text is a constant of this file
	}
	return steps
}

// Sequence returns the steps of the seed.
func (g *Generator) Sequence() []Step {
	for range 1 + g.Rand.IntN(4) {
		g.favored = append(g.favored, Pick(g, g.names...))
	}
	// These families have the most complex arguments.
	g.favored = append(g.favored, Pick(g, "ft", "json", "vectorset"))
	var steps []Step
	for i := range sequenceLength {
		family := g.family()
		switch {
		case i%preludeInterval == 0:
			steps = append(steps, prelude()...)
		case g.chance(2):
			steps = append(steps, mustParse(Pick(g, events...))...)
		case g.chance(8):
			steps = append(steps, Fixture(family, g.keyOf(family))...)
		}
		steps = append(steps, g.step(family))
	}
	return steps
}

// family returns a random command family, usually a favored one.
func (g *Generator) family() string {
	if g.chance(85) {
		return Pick(g, g.favored...)
	}
	return Pick(g, g.names...)
}

func (g *Generator) step(family string) Step {
	g.spec = Pick(g, g.families[family]...)
	g.client = Pick(g, Admin, Admin, Admin, Tracker, Restricted)
	argv := strings.Split(strings.ToUpper(g.spec.Name), "|")
	args := g.arguments(g.spec.Args)
	if g.chance(8) {
		args = g.mutateArguments(args)
	}
	s := Step{Client: g.client, Mode: Direct, Argv: append(argv, args...)}
	switch {
	case needsOwnConnection(g.spec):
		s.Mode = Detached
	case g.chance(15):
		s.Mode = Pick(g, Transaction, Script)
	case g.chance(1):
		s.Mode = OutOfMemory
	}
	return s
}

// Command returns a command line for any command, with keys that the restricted user may access.
func (g *Generator) Command(s differential.Spec) []string {
	s.Name = strings.ToLower(s.Name)
	g.spec, g.client = s, Admin
	if g.favored == nil {
		g.favored = g.names
	}
	return append(strings.Split(strings.ToUpper(s.Name), "|"), g.arguments(s.Args)...)
}

// Fixtures returns steps that prepare a key which Command is likely to choose for s.
func (g *Generator) Fixtures(s differential.Spec) []Step {
	s.Name = strings.ToLower(s.Name)
	return Fixture(familyOf(s), g.keyOf(familyOf(s)))
}

// mutateArguments repeats, drops or replaces arguments, regardless of the syntax.
func (g *Generator) mutateArguments(args []string) []string {
	if len(args) == 0 {
		return []string{g.oddString()}
	}
	at := g.Rand.IntN(len(args))
	run := slices.Clone(args[at:min(len(args), at+1+g.Rand.IntN(4))])
	switch g.Rand.IntN(6) {
	case 0:
		// The request itself must stay far below the limit of the server's memory.
		const maxBytes = 8 << 20
		times := min(Pick(g, 1, 1, 3, 2000), 1+maxBytes/(1+len(strings.Join(run, " "))))
		if g.forReplay {
			times = min(times, 3)
		}
		return slices.Insert(args, at, slices.Repeat(run, times)...)
	case 1: // repeat an option with a different value
		again := g.arguments(g.spec.Args)
		return append(args, again[max(0, len(again)-len(run)):]...)
	case 2:
		return slices.Delete(args, at, at+1)
	case 3:
		return args[:at]
	case 4:
		args[at] = Pick(g, extremeNumbers...)
	default:
		args[at] = g.oddString()
	}
	return args
}

// arguments generates a list of arguments. Count arguments are set to the correct value.
func (g *Generator) arguments(specs []differential.ArgSpec) []string {
	var args []string
	countAt := -1
	for i, spec := range specs {
		needed := (g.spec.Name == "ft.hybrid" && spec.Name == "params") || (countAt >= 0 && spec.Type == "key")
		// some options are invalid in most combinations
		if spec.Optional && !needed && g.chance(cmp.Or(g.skipPercent, min(90, 45+4*len(specs)))) {
			continue
		}
		if spec.Token == "" && i+1 < len(specs) && g.isCount(spec) {
			countAt = len(args)
			args = append(args, "0")
			continue
		}
		times := 1
		if spec.Multiple {
			times = Pick(g, 1, 1, 2, 3)
		}
		args = append(args, g.repeated(spec, times)...)
		switch {
		case countAt < 0:
		case familyOf(g.spec) == "ft": // search commands count words; other commands count groups of words
			args[countAt] = strconv.Itoa(len(args) - countAt - 1)
		default:
			args[countAt] = strconv.Itoa(times)
		}
		if spec.Multiple {
			countAt = -1
		}
	}
	return args
}

// isCount reports whether an argument gives the number of arguments that follow.
func (g *Generator) isCount(spec differential.ArgSpec) bool {
	if familyOf(g.spec) == "ft" {
		return spec.Name == "count" || spec.Name == "nargs"
	}
	return slices.Contains([]string{"numkeys", "numfields", "numids", "nummembers", "num-members"}, spec.Name)
}

// repeated generates an argument several times, with its token.
func (g *Generator) repeated(spec differential.ArgSpec, times int) []string {
	var args []string
	for i := range times {
		if spec.Token != "" && (i == 0 || spec.RepeatToken) {
			args = append(args, spec.Token)
		}
		args = append(args, g.argument(spec)...)
	}
	return args
}

// argument generates one argument without its token. The argument may consist of several words.
func (g *Generator) argument(spec differential.ArgSpec) []string {
	if spec.Type == "pure-token" {
		return nil
	}
	words := g.phrase(spec.Name)
	if words != nil {
		return words
	}
	switch spec.Type {
	case "oneof":
		choice := Pick(g, spec.Args...)
		choice.Optional = false
		return g.arguments([]differential.ArgSpec{choice})
	case "block":
		return g.arguments(spec.Args)
	case "key":
		return []string{g.key()}
	}
	return []string{g.value(spec.Name, spec.Type)}
}

// key returns a key, usually from the command's own family. The restricted user also tries forbidden keys.
func (g *Generator) key() string {
	if g.client == Restricted && g.chance(20) {
		return Pick(g, SecretKeys...)
	}
	family := familyOf(g.spec)
	if family == "generic" || family == "scripting" || g.chance(5) {
		family = g.family()
	}
	if g.forReplay && family == "ts" && g.chance(25) { // the destination of the fixture's rule
		return g.keyOf(family) + ":avg"
	}
	return g.keyOf(family)
}

// keyOf returns one of the two keys of a family.
func (g *Generator) keyOf(family string) string {
	if family == "ft" {
		family = Pick(g, "hash", "json")
	}
	return "k:" + family + Pick(g, "0", "0", "0", "1")
}
