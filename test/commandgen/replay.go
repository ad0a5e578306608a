package commandgen

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"vermilion/test/differential"
)

// ReplayLength is the number of random commands in a sequence of TestReplay.
const ReplayLength = 2500

// localSettings lists the values that each server of TestReplay may have, regardless of the others.
var localSettings = map[string][]string{
	"compatibility": {"redis", "valkey"}, "proto-max-bulk-len": {"1mb", "2mb"},
	"hll-sparse-max-bytes":      {"0", "30", "3000"},
	"hash-max-listpack-entries": {"0", "3", "512"}, "zset-max-listpack-entries": {"0", "3", "128"},
	"set-max-listpack-entries": {"0", "3", "128"}, "set-max-intset-entries": {"0", "512"},
	"list-max-listpack-size": {"1", "3", "-2"}, "list-compress-depth": {"0", "1"},
	"stream-node-max-entries": {"1", "2", "3", "100"}, "stream-node-max-bytes": {"60", "4096"},
	"stream-idmp-duration": {"1", "100"}, "stream-idmp-maxsize": {"1", "100"},
	"lazyfree-lazy-expire": {"yes", "no"}, "lazyfree-lazy-server-del": {"yes", "no"}, "rdbcompression": {"yes", "no"},
	"maxmemory-policy": {"noeviction", "volatile-lfu"}, "notify-keyspace-events": {"", "KEA"},
	"array-slice-size": {"256", "4096"}, "array-sparse-kmax": {"6", "10"},
	"bf-error-rate": {"0.01", "0.2"}, "bf-initial-size": {"2", "100"}, "bf-expansion-factor": {"0", "2", "4"},
	"cf-initial-size": {"8", "1024"}, "cf-bucket-size": {"1", "2"}, "cf-max-iterations": {"2", "20"},
	"cf-expansion-factor": {"0", "1", "2"}, "cf-max-expansions": {"1", "32"},
	"ts-chunk-size-bytes": {"48", "4096"}, "ts-duplicate-policy": {"block", "last", "sum"},
	"ts-encoding": {"compressed", "uncompressed"}, "ts-retention-policy": {"0", "5"},
	"ts-ignore-max-time-diff": {"0", "2"}, "ts-ignore-max-val-diff": {"0", "2"},
	"ts-compaction-policy":   {"", "", "sum:2m:0"},
	"search-default-dialect": {"1", "2"}, "search-min-stem-len": {"2", "4"},
	"search-min-phonetic-term-len": {"1", "3"},
}

// replayValues takes precedence over valuesByName. It has short TTLs, ties, and the values that some options need.
var replayValues = map[string][]string{
	"milliseconds": {"0", "1", "1", "2", "5000000"}, "seconds": {"0", "1", "1000"}, "ttl": {"0", "0", "1", "5000000"},
	"min-idle-time": {"0", "0", "1", "100000"}, "ms": {"0", "5", "-5"}, "lastid": streamIDs,
	"max-deleted-id": streamIDs,
	"stream-id":      streamIDs, "pid": {"a", "b"}, "iid": {"a", "b", "1"}, "idmp-duration": {"1", "100"},
	"id": append([]string{"3-1", "4-1", ">", ">"}, streamIDs...), "threshold": {"0", "1", "2", "3", "2-1", "4-1"},
	"sorted-set:score": {"0", "-0", "1", "1", "0.1", "1e17"}, "sorted-set:weight": {"0", "-1", "0.1", "3"},
	"radius": {"0", "200", "1000000"}, "lowerbound": {"-1", "0"}, "upperbound": {"1", "5"},
	"ifdeq-digest": {"e6c632b61e964e1f"}, "ifdne-digest": {"e6c632b61e964e1f"}, "fieldset-name": {"a"},
	"hyperloglog:subcommand": {"TODENSE", "GETREG"}, "by-pattern": {"*", "w:*", "k:hash0->*", "nosort"},
	"expression":  append(slices.Repeat([]string{"!exists(@t)", "!exists(@n)", "!exists(@g)"}, 8), expressions...),
	"bf:capacity": {"1", "10", "1000"}, "cf:capacity": {"4", "16", "1000"}, "bf:iterator": {"1", "1", "9"},
	"cf:iterator": {"1", "1", "5"}, "ts:timestamp": append([]string{"*", "*"}, sampleTimes...),
}

// replayFixtures are played after fixtures. They add ties, and elements that expire at once.
var replayFixtures = map[string][]string{
	"ts":         {"TS.CREATE k:ts1", "TS.CREATERULE k:ts0 k:ts1 AGGREGATION twa 3"},
	"json":       {"FT.CREATE i3 SKIPINITIALSCAN SCHEMA t TEXT n NUMERIC"},
	"vectorset":  {"VADD KEY REDUCE 1 VALUES 2 1 2 a", "VADD KEY VALUES 2 1 2 b SETATTR {}"},
	"hash":       {"HIMPORT PREPARE a t", "HPEXPIRE KEY 1 FIELDS 2 t g", "HPEXPIRE KEY 2 FIELDS 1 n"},
	"set":        {"SADD KEY fox the 2 3 4 5", "SPEXPIRE KEY 1 MEMBERS 2 a 1"},
	"sorted-set": {"ZADD KEY 1 fox 1 the -0 1"},
	"geo":        {"GEOADD KEY 1 1 fox 1 0 the"}, "string": {"SET KEY 1 PX 2"}, "hyperloglog": {"PFADD KEY a b c"},
	"stream": {"XADD KEY 3-1 t a", "XADD KEY 4-1 n b", "XREADGROUP GROUP a b COUNT 2 STREAMS KEY >", "XACK KEY a 2-1"},
}

// hsetexInValkey is the option of HSETEX that only Valkey's dialect has, and that COMMAND DOCS therefore omits.
var hsetexInValkey = differential.ArgSpec{Type: "oneof", Optional: true, Args: []differential.ArgSpec{
	{Type: "pure-token", Token: "NX"}, {Type: "pure-token", Token: "XX"},
}}

// notReplayed lists the write commands that TestReplay cannot run, because they need a cluster or another server, are
// internal, or always fail.
var notReplayed = []string{"migrate", "trimslots", "cluster|flushslot", "_ft.apply", "ft.synadd"}

// ReplaySpecs returns the commands of TestReplay: all writes, and the reads of data, some of which change it.
func ReplaySpecs(all []differential.Spec) (specs []differential.Spec) {
	for _, s := range all {
		s.Name = strings.ToLower(s.Name)
		if s.Name == "hsetex" {
			s.Args = slices.Insert(slices.Clone(s.Args), 1, hsetexInValkey)
		}
		readsData := isGenerated(s) && s.Group != "server" && (s.Flags["blocking"] || !needsOwnConnection(s))
		if (s.Flags["write"] || readsData) && !slices.Contains(notReplayed, s.Name) {
			specs = append(specs, s)
		}
	}
	return specs
}

// NewReplay returns a generator for TestReplay. nowMs is the leader's time, and payloads holds valid values
// for the binary arguments, in the form of valuesByName.
func NewReplay(specs []differential.Spec, seed uint64, nowMs int64, payloads map[string][]string) *Generator {
	g := New(nil, seed)
	g.forReplay, g.client = true, Admin
	for _, s := range specs {
		copies := 1
		if s.Flags["write"] {
			copies = 2 * min(weight(s), 8) // otherwise, index definitions would displace the commands that use them
		}
		g.families[familyOf(s)] = append(g.families[familyOf(s)], slices.Repeat([]differential.Spec{s}, copies)...)
	}
	g.names = slices.Sorted(maps.Keys(g.families))
	g.values = maps.Clone(replayValues)
	maps.Copy(g.values, payloads)
	times := []string{"1", "4000000000000"}
	for _, ms := range []int64{0, 30, 100, 300} { // while the sequence is running
		times = append(times, strconv.FormatInt(nowMs+ms, 10))
	}
	g.values["unix-time-milliseconds"] = times
	return g
}

// Settings returns random values for localSettings, as pairs of names and values.
func (g *Generator) Settings() (pairs []string) {
	for _, name := range slices.Sorted(maps.Keys(localSettings)) {
		pairs = append(pairs, name, Pick(g, localSettings[name]...))
	}
	return pairs
}

// A ReplayStep is a step with the description of its command. Spec is nil unless the command is a random one.
type ReplayStep struct {
	Step
	Spec *differential.Spec
}

// ReplaySequence returns the steps of the seed. Unless focus is empty, half of the commands are from it.
func (g *Generator) ReplaySequence(focus []differential.Spec) (steps []ReplayStep) {
	add := func(fixed []Step) {
		for _, s := range fixed {
			steps = append(steps, ReplayStep{Step: s})
		}
	}
	g.favored = []string{"generic", Pick(g, "ft", "ft", "stream", "hash", "set", "set", "sorted-set")}
	for range 1 + g.Rand.IntN(4) {
		g.favored = append(g.favored, Pick(g, g.names...))
	}
	add(mustParse("admin direct DEBUG SET-ACTIVE-EXPIRE " + Pick(g, "0", "0", "1")))
	for i := 0; i < ReplayLength; {
		family := g.family()
		g.spec = Pick(g, g.families[family]...)
		if len(focus) != 0 && g.chance(50) {
			g.spec = Pick(g, focus...)
			family = familyOf(g.spec)
		}
		if g.spec.Name == "flushall" && i > ReplayLength/10 { // it would remove the copies of all earlier steps
			continue
		}
		switch {
		case i%preludeInterval == 0:
			add(Fixture("ft", ""))
		case g.chance(1):
			add(mustParse("admin direct " + Pick(g, "DEBUG SLEEP 0.001", "DEBUG SLEEP 0.001", "SELECT 1")))
		case g.chance(12):
			add(g.replayFixture(family))
		}
		s := g.replayStep()
		if keys := s.Keys(); len(keys) != 0 && g.chance(4) { // for the commands that create a key
			add([]Step{{Admin, Direct, []string{"DEL", keys[0]}}})
		}
		steps = append(steps, s)
		i++
	}
	return steps
}

// replayFixture returns steps that prepare a key for the commands of a family.
func (g *Generator) replayFixture(family string) []Step {
	if family == "ft" && g.chance(30) { // for FT.CREATE
		return mustParse("admin direct FT.DROPINDEX i3")
	}
	if family == "generic" {
		family = g.family()
	}
	if family == "ft" {
		family = "hash"
	}
	key := g.keyOf(family)
	if expired := g.values["expired:"+family]; expired != nil && g.chance(50) {
		return []Step{{Admin, Direct, []string{"RESTORE", key, "0", Pick(g, expired...), "REPLACE"}}}
	}
	steps := Fixture(family, key)
	if g.chance(20) {
		steps = slices.Insert(steps, 1, mustParse("admin direct DEL "+key)...)
	}
	for _, command := range replayFixtures[family] {
		if g.chance(60) {
			steps = append(steps, mustParse("admin direct "+strings.ReplaceAll(command, "KEY", key))...)
		}
	}
	return steps
}

// ReplayStep returns a step for g.spec.
func (g *Generator) replayStep() ReplayStep {
	g.skipPercent = Pick(g, 0, 0, 30, 50, 70)
	spec, specs := g.spec, g.spec.Args
	if len(specs) > 1 && g.chance(15) { // repeat or move an option, which the dialects treat differently
		at := 1 + g.Rand.IntN(len(specs)-1)
		if option := specs[at]; option.Optional {
			specs = slices.Insert(slices.Clone(specs), Pick(g, at, len(specs)), option)
		}
	}
	args := g.arguments(specs)
	if at := slices.Index(args, "UNF"); at >= 0 { // valid only in this position
		args = slices.Insert(args, at, "SORTABLE")
	}
	if spec.Name == "ts.deleterule" && g.chance(80) { // the rule of the fixture
		args[len(args)-1] = args[0] + ":avg"
	}
	if spec.Flags["write"] && g.chance(4) {
		args = g.mutateArguments(args)
	}
	s := Step{Client: Admin, Mode: Direct, Argv: append(strings.Split(strings.ToUpper(spec.Name), "|"), args...)}
	switch {
	case spec.Flags["blocking"]:
		s.Mode = Transaction
	case g.chance(10):
		s.Mode = Pick(g, Transaction, Script)
	}
	return ReplayStep{s, &spec}
}

// TokensOf returns the keywords of all options in args.
func TokensOf(args []differential.ArgSpec) (tokens []string) {
	for _, a := range args {
		if a.Token != "" {
			tokens = append(tokens, a.Token)
		}
		tokens = append(tokens, TokensOf(a.Args)...)
	}
	return tokens
}
