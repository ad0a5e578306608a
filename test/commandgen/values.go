package commandgen

import (
	"encoding/binary"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var extremeNumbers = strings.Fields(`
	0 -1 255 65536 1000000 1000000000 2147483647 2147483648 -2147483648 4294967295 4294967296 4611686018427387904
	9223372036854775806 9223372036854775807 -9223372036854775807 -9223372036854775808 18446744073709551615
	1e308 -1e308 1e-320 3.5e38 -0 inf -inf nan`)

var (
	FieldNames = []string{"t", "n", "g", "p", "v", "o"}
	properties = []string{"@t", "@n", "@g", "@p", "@v", "@__key"}
	words      = []string{"a", "b", "fox", "red fox", "the", "1", "1,2", "caf\u00e9"}
	streamIDs  = strings.Fields("0 1-1 2-1 1-1 2-1 3-* 5 $ > 18446744073709551615-18446744073709551615")

	paths = strings.Fields(`$ $ $ . $.t $.n $.v $.v $.g .o $.o.a $.new $["new"] $["t","n"] $.v[0] $.v[-1] $.v[*]
		$.v[0:2] $.v[0,0] $..* $..a $.* $..[0] $..[?(@>0)] $[?(@.a)] $.g[?(@=~"a.*")] $..[?match(@,"f.*")]
		$.n+1 $.v.length()`)
	queries = []string{
		"*", "fox", "the", "red|fox", `"red fox"`, "-fox", "~fox", "fo*", "*ox", "%fix%", "w'f?x'", "@t:(red fox)",
		"@n:[0 5]", "@n:[(1 +inf]", "@n==1", "@g:{a|b}", "@p:[1 2 100 km]", "ismissing(@t)", "@n:[$x $x]",
		"(fox)=>{$weight:2;$slop:1}", "*=>[KNN 2 @v $q]", "(fox)=>[KNN 1 @v $q EF_RUNTIME 5 AS d]",
		"(the)=>[KNN 1 @v $q]", "@v:[VECTOR_RANGE 1 $q]",
	}
	expressions = []string{
		"@n+1", "@n>0", "@n/0", "@n%2", "@n^2", "upper(@t)", "exists(@g)", `format("%s%s",@t,@t)`, "substr(@t,1,2)",
		"split(@g)", "timefmt(@n)", "day(@n)", "geodistance(@p,1,2)", "startswith(@t,'f')", ".n>0", ".t in [1,'a']",
	}
	scripts = []string{
		"return redis.call('SET', KEYS[1], ARGV[1] or 1)", "return redis.call('DUMP', KEYS[1])",
		"return redis.call('RESTORE', KEYS[1], 0, redis.call('DUMP', KEYS[#KEYS]), 'REPLACE')",
		"redis.call('DEL', KEYS[1]) return redis.call('INCR', KEYS[1], 1)", "return cjson.decode(ARGV[1])",
	}
	Libraries = []string{
		"#!lua name=a\nredis.register_function('a', function(keys) return redis.call('INCR', keys[1]) end)",
		"#!lua name=b\nredis.register_function('b', function(keys) return redis.call('TYPE', keys[1]) end)",
	}
	indexNames   = []string{"i0", "i0", "i1", "i1", "i2", "i3", "i3", "a0"}
	Aliases      = []string{"a0", "a1"}
	sampleTimes  = strings.Fields("0 1 2 3 4 6 7 8 9 12 20 50 1000")
	Dictionaries = []string{"d0", "d1"}
)

// valuesByName lists valid values by argument name. "family:name" takes precedence over "name".
var valuesByName = map[string][]string{
	"field": FieldNames, "numeric_field": {"n"}, "geo_field": {"p"}, "sortby": FieldNames, "ft:name": FieldNames,
	"ft:identifier": {"t", "n", "g", "v", "o", "x", "y", "$.t", "$.n", "$.v", "$..*"},
	"property":      properties, "ft:arg": properties,
	"vector_field": {"@v"}, "ft:vector": {"$q"}, "ft:index": indexNames, "alias": Aliases, "dict": Dictionaries,
	"dictionary": Dictionaries, "ft:prefix": {"k:", "k:hash", "", "secret:"},
	"ft:dialect":  {"1", "2", "2", "2", "3", "4"},
	"ft:function": strings.Fields("COUNT_DISTINCT COUNT_DISTINCTISH SUM MAX AVG STDDEV TOLIST FIRST_VALUE QUANTILE"),
	"language":    {"english", "german", "chinese"}, "default_lang": {"english", "german"},
	"scorer":   {"BM25STD", "TFIDF"},
	"ft:score": {"0", "0.5", "1"}, "default_score": {"0", "0.5", "1"}, "matcher": {"dm:en"},
	"separator": {",", ";"}, "ft:seconds": {"100000"},
	"query": queries, "expression": expressions, "filter": expressions, "path": paths,
	"json:format": {"EXPAND", "STRING"},
	"id":          streamIDs, "last-id": streamIDs, "threshold": {"0", "1", "3", "2-1"}, "group": {"a", "b"},
	"consumer":      {"a", "b"},
	"min-idle-time": {"0"}, "bitmap:bit": {"0", "1"}, "bitmap:value": {"0", "1", "1", "7"},
	"encoding": {"u8", "i64", "u1"},
	"script":   scripts, "function-code": Libraries, "function": {"a", "b"}, "library-name": {"a", "b"},
	"error": {"0.1", "0.001"}, "probability": {"0.1", "0.5"}, "cms:width": {"5"}, "cms:depth": {"2"},
	"error_rate": {"0.1", "0.001"}, "bf:capacity": {"1", "10", "100000"}, "cf:capacity": {"4", "16", "100000"},
	"bucketsize": {"1", "2"}, "maxiterations": {"1", "20"}, "bf:expansion": {"0", "1", "2"}, "cf:expansion": {"0", "1"},
	"bf:iterator": {"0", "1", "5", "9"}, "cf:iterator": {"0", "1", "3", "5"},
	"ts:timestamp": sampleTimes, "ts:from": {"0", "0", "1", "3", "6"}, "ts:to": {"2", "5", "9", "100000"},
	"ts:size": {"48", "64", "4096"}, "ts:retention": {"0", "0", "5", "1000"}, "ts:bucket-duration": {"1", "2", "10"},
	"ts:aggregator": strings.Fields("avg twa last first range std.s countnan"), "ts:align": {"0", "1", "3"},
	"ts:bucket-timestamp": {"-", "+", "~"}, "ts:label": {"a", "b"}, "ts:value": {"1", "2.5", "-3", "1e10"},
	"ts:milliseconds": {"1"}, "ts:min-count": {"1", "2"}, "ts:max-count": {"2", "100"}, "ts:count": {"1", "3"},
	"ts:filter":     strings.Fields("a=b a=b a=b a=(b,1) b=1 b= b!= b!=(1,-3)"),
	"ts:reducer":    {"sum", "max", "count", "std.p"},
	"max-time-diff": {"0", "2"}, "max-value-diff": {"0", "1"}, "ts:alignment": {"0", "1"},
	"vectorset:dim": {"1", "2"}, "numlinks": {"4", "16"}, "cursor": {"0"}, "db": {"0", "1"},
	"index1": {"0"}, "index2": {"1"},
	"decay": {"0.9", "0.5", "1"}, "quantile": {"0", "0.5", "0.99", "1"}, "low_cut_quantile": {"0", "0.2"},
	"high_cut_quantile": {"0.7", "1"},
	"destination-db":    {"0", "1"}, "seconds": {"0", "1000", "5000"}, "milliseconds": {"0", "1", "5000000"},
	"unix-time-seconds": {"1", "4000000000"}, "unix-time-milliseconds": {"1", "4000000000000"},
}

// value returns an argument of a scalar type.
func (g *Generator) value(name, typ string) string {
	numeric := typ == "integer" || typ == "double" || typ == "unix-time"
	switch {
	case numeric && g.chance(6) && (!g.forReplay || g.spec.Flags["write"]):
		return Pick(g, extremeNumbers...)
	case !numeric && g.chance(3):
		return g.oddString()
	case !numeric && g.chance(6):
		return g.mutateText(g.validValue(name, typ))
	}
	return g.validValue(name, typ)
}

func (g *Generator) validValue(name, typ string) string {
	var values []string
	for _, key := range []string{familyOf(g.spec) + ":" + name, name} {
		for _, table := range []map[string][]string{g.values, valuesByName} {
			if values == nil {
				values = table[key]
			}
		}
	}
	switch {
	case values != nil:
		return Pick(g, values...)
	case (typ != "integer" || familyOf(g.spec) == "vectorset") &&
		slices.Contains([]string{"start", "stop", "end", "min", "max"}, name):
		return g.bound()
	case name == "json" || name == "attributes":
		return g.json(3)
	case typ == "integer":
		return strconv.Itoa(g.Rand.IntN(8) - 1)
	case typ == "double":
		return Pick(g, "0", "1", "1", "-1", "-1", "0.5", "2")
	case typ == "pattern":
		return Pick(g, "*", "k:*", "k:hash*->t", "#", "[a-f]*")
	case g.chance(10):
		return g.vectorBytes(2)
	}
	return Pick(g, words...)
}

// bound returns one end of a range.
func (g *Generator) bound() string {
	switch {
	case strings.Contains(g.spec.Name, "lex") || familyOf(g.spec) == "vectorset" || g.chance(5):
		return Pick(g, "-", "+", "[a", "(b")
	case familyOf(g.spec) == "stream":
		return Pick(g, "-", "+", "0", "(1-1", "5")
	case g.chance(25):
		return Pick(g, "(1", "-inf", "+inf")
	}
	return Pick(g, "0", "0", "1", "5", "-1")
}

// phrase returns a multiword argument whose structure COMMAND DOCS does not describe. It returns nil for other
// arguments.
func (g *Generator) phrase(name string) []string {
	switch familyOf(g.spec) + ":" + name {
	case "geo:num-vertices":
		if g.forReplay {
			return strings.Fields("3 0 3 3 0") // the last vertex follows
		}
	case "vectorset:format": // the format is generated together with the vector
		return []string{}
	case "vectorset:vector", "vectorset:vector_or_element":
		if name == "vector_or_element" && g.chance(30) {
			return []string{"ELE", Pick(g, words...)}
		}
		if g.chance(50) {
			return []string{"FP32", g.vectorBytes(Pick(g, 2, 2, 2, 2, 1, 3000))}
		}
		return []string{"VALUES", "2", g.value("", "double"), g.value("", "double")}
	case "ft:query":
		query := []string{g.value(name, "string")}
		if strings.Contains(query[0], "$") && g.spec.Name != "ft.hybrid" {
			return slices.Concat(query, []string{"PARAMS"}, g.phrase("params"), []string{"DIALECT", "2"})
		}
		return query
	case "ft:params":
		return []string{"4", "q", g.vectorBytes(2), "x", g.value("", "double")}
	case "ft:vector":
		if g.spec.Flags["write"] {
			return g.vectorField()
		}
	}
	return nil
}

// vectorField returns the arguments that follow VECTOR in an index schema.
func (g *Generator) vectorField() []string {
	attributes := []string{
		"TYPE", Pick(g, "FLOAT32", "FLOAT32", "FLOAT64", "FLOAT16", "INT8"),
		"DIM", Pick(g, "2", "2", g.value("", "integer")),
		"DISTANCE_METRIC", Pick(g, "L2", "IP", "COSINE"),
	}
	if g.chance(50) {
		option := Pick(g, "M", "EF_CONSTRUCTION", "EF_RUNTIME", "EPSILON", "INITIAL_CAP", "BLOCK_SIZE")
		attributes = append(attributes, option, Pick(g, "4", Pick(g, extremeNumbers...)))
	}
	return append([]string{Pick(g, "HNSW", "FLAT"), strconv.Itoa(len(attributes))}, attributes...)
}

// vectorBytes returns a vector of little-endian 32-bit floats.
func (g *Generator) vectorBytes(dimensions int) string {
	var vector []byte
	for range dimensions {
		x := float64(g.Rand.IntN(5) - 2)
		if g.chance(4) {
			x = Pick(g, math.NaN(), math.Inf(1), math.MaxFloat32, math.SmallestNonzeroFloat32)
		}
		vector = binary.LittleEndian.AppendUint32(vector, math.Float32bits(float32(x)))
	}
	return string(vector)
}

// json returns a JSON value that is nested at most depth levels deep. Objects contain the indexed fields.
func (g *Generator) json(depth int) string {
	var parts []string
	switch kind := g.Rand.IntN(8); {
	case kind < 2 && depth > 0:
		for range g.Rand.IntN(4) {
			parts = append(parts, fmt.Sprintf("%q:%s", Pick(g, FieldNames...), g.json(depth-1)))
		}
		return "{" + strings.Join(parts, ",") + "}"
	case kind < 4 && depth > 0:
		for range g.Rand.IntN(4) {
			parts = append(parts, g.json(depth-1))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case kind < 5:
		return "[1,2]"
	}
	return Pick(g, "null", "true", "0", "1", "-2.5", "1e308", "9223372036854775807", `"fox"`, `"1,2"`, `""`, `"\u0000"`)
}

// oddString returns an edge-case string.
func (g *Generator) oddString() string {
	short := Pick(g, "", " ", "\x00", "\xff", "\xc3", "\xed\xa0\x80", "\r\n", `"`, `\`, "*", "{", "(", "%s")
	return strings.Repeat(short, g.repetitions(1, 1, 1, 300, 70_000))
}

// repetitions picks how often a text is repeated.
func (g *Generator) repetitions(choices ...int) int {
	n := Pick(g, choices...)
	if g.forReplay {
		return min(n, 300)
	}
	return n
}

var number = regexp.MustCompile(`[0-9]+`)

// mutateText changes a valid argument slightly, so that the result still passes the initial validation.
func (g *Generator) mutateText(text string) string {
	from := g.Rand.IntN(len(text) + 1)
	to := min(len(text), from+1+g.Rand.IntN(6))
	switch g.Rand.IntN(4) {
	case 0:
		return text[:from] + Pick(g, "\xe9", "\x00", `\`, "\u00e9") + text[from:]
	case 1:
		return text[:from] + strings.Repeat(text[from:to], g.repetitions(2, 20, 10_000)) + text[to:]
	case 2:
		return number.ReplaceAllString(text, Pick(g, extremeNumbers...))
	}
	return text[:from] + text[to:]
}
