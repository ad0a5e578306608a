package propagation

import (
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"vermilion/test/differential"
)

// choices holds the commands available for sequences, by command group.
type choices struct {
	writing, expiring, reading map[string][]differential.Spec
}

// unsuitable lists commands that need more than random arguments, or that leave nothing to compare. When members have
// different scores, the results of ZREMRANGEBYLEX and ZRANGESTORE BYLEX depend on the encoding, as in Redis.
var unsuitable = strings.Fields("flushall flushdb migrate restore restore-asking pfdebug pfselftest zremrangebylex")

func newChoices(all []differential.Spec) *choices {
	c := &choices{map[string][]differential.Spec{}, map[string][]differential.Spec{}, map[string][]differential.Spec{}}
	expiring := regexp.MustCompile(`expire|persist|ex$`)
	for _, s := range all {
		switch {
		case slices.Contains(unsuitable, s.Name) || (s.FirstKey == 0 && !s.Flags["movablekeys"]):
		case s.Flags["readonly"]:
			c.reading[s.Group] = append(c.reading[s.Group], s)
		case s.Flags["write"] && expiring.MatchString(s.Name):
			c.expiring[s.Group] = append(c.expiring[s.Group], s)
		case s.Flags["write"]:
			c.writing[s.Group] = append(c.writing[s.Group], s)
		}
	}
	return c
}

// keys lists the keys for each command group, so that most commands find a value of the right type. Groups that are not
// listed use all keys.
var keys = map[string][]string{
	"string": {"str", "num", "none1"}, "bitmap": {"str", "none1"}, "hash": {"hash", "hash", "none1"},
	"list": {"list", "list", "none1"}, "set": {"set", "set", "intset", "none1"}, "geo": {"geo", "geo", "zset"},
	"sorted-set": {"zset", "zset", "set", "none1"}, "stream": {"stream"}, "array": {"array", "none1"},
	"module": {"doc", "doc", "doc", "sketch", "topk", "digest", "none1"},
}

// prelude creates the keys.
const prelude = `
MSET str "hello world" num 10
HSET hash f1 v1 f2 2 f3 3.5
RPUSH list f1 f2 f3 f1 f2
SADD set f1 f2 f3
SADD intset 1 2 3
ZADD zset 1 f1 2 f2 3.5 f3
GEOADD geo 13.4 38.1 f1 15.1 37.5 f2
XADD stream 1-1 f v
XADD stream 2-0 f v
XGROUP CREATE stream g1 0
ARSET array 0 a b c
JSON.SET doc $ "{\"a\":1,\"b\":[1,2.5,true],\"c\":{\"a\":\"x\"}}"
CMS.INITBYDIM sketch 10 3
TOPK.RESERVE topk 2 2 2 0.9
TDIGEST.CREATE digest COMPRESSION 2
`

// sequence generates the steps for a seed. Most commands come from one group, so that they interact.
func (c *choices) sequence(seed uint64) []differential.Step {
	const length = 40
	script, err := differential.ParseScript(prelude)
	if err != nil {
		panic(err) // unreachable: the script is a valid constant
	}
	steps, rng := script.Steps, rand.New(rand.NewPCG(seed, 7))
	groups := slices.Sorted(maps.Keys(c.writing))
	theme := groups[rng.IntN(len(groups))]
	generators := map[string]*differential.Generator{}
	command := func(of map[string][]differential.Spec) []string {
		group := theme
		if len(of[group]) == 0 || rng.IntN(4) == 0 {
			group = groups[rng.IntN(len(groups))]
		}
		if len(of[group]) == 0 {
			group = "generic"
		}
		if generators[group] == nil {
			generators[group] = differential.NewGenerator(seed, time.Now(), keys[group]...)
			generators[group].Value = func(name, typ string) string { return value(rng, name, typ) }
		}
		return adjust(generators[group].Command(of[group][rng.IntN(len(of[group]))]))
	}
	for range length {
		var argv []string
		switch rng.IntN(20) {
		case 0, 1, 2:
			argv = []string{"DEBUG", "SLEEP", "0.002"}
		case 3, 4, 5, 6, 7, 8:
			argv = command(c.expiring)
		case 9:
			argv = command(c.reading)
		case 10:
			argv = append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, command(c.writing)...)
		case 11:
			argv = []string{[]string{"MULTI", "EXEC"}[rng.IntN(2)]}
		default:
			argv = command(c.writing)
		}
		steps = append(steps, differential.Step{Argv: argv})
	}
	if seed%8 == 0 { // rarely, because these steps take longer than all others together
		for _, event := range []string{"BGREWRITEAOF", "FAILOVER"} {
			at := len(steps) - rng.IntN(length)
			steps = slices.Insert(steps, at, differential.Step{Argv: []string{event}})
		}
	}
	return steps
}

// value chooses arguments that make most commands take effect. Half of the TTLs expire immediately.
func value(rng *rand.Rand, name, typ string) string {
	one := func(of ...string) string { return of[rng.IntN(len(of))] }
	switch name {
	case "milliseconds":
		return one("1", "1", "100000", "5000000")
	case "seconds":
		return one("100", "5000")
	case "path":
		return one("$", "$.a", "$..a", "$.b", "$.b[*]", ".c", "$.d")
	case "json":
		return one("1", "2.5", `"x"`, "true", "[1]", `{"a":null,"e":2}`)
	case "timeout":
		return "0.001"
	case "field", "member", "element", "pivot":
		return one("f1", "f2", "f3", "f4")
	case "group":
		return one("g1", "g1", "g1", "g2")
	case "consumer":
		return one("c1", "c2")
	case "min-idle-time", "min-idle":
		return one("0", "1")
	case "id", "lastid", "last-id", "new-id", "stream-id", "threshold":
		return one("1-1", "1-1", "2-0", "2-0", "3-1")
	}
	switch typ {
	case "integer":
		return one("1", "1", "2", "3", "0")
	case "double":
		return one("1", "1.5", "15", "38", "5000")
	}
	return ""
}

// adjust rewrites a command that would block for long, or whose effect is intentionally not propagated. For example,
// neither server propagates a consumer's rereading of its pending entries, so XREADGROUP always requests new entries.
func adjust(argv []string) []string {
	at := slices.Index(argv, "STREAMS")
	for i := range argv {
		switch {
		case argv[0] == "XREADGROUP" && at > 0 && i > at+(len(argv)-at)/2:
			argv[i] = ">"
		case argv[i] == "BYLEX":
			argv[i] = "BYSCORE"
		case i > 0 && argv[i-1] == "BLOCK":
			argv[i] = "1"
		}
	}
	return argv
}
