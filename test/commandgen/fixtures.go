package commandgen

import "strings"

// preludeInterval is the number of commands after which the prelude is repeated, because commands delete the prelude's
// data.
const preludeInterval = 200

const indexes = `
admin direct FT.CREATE i0 PREFIX 1 k: SCHEMA t TEXT SORTABLE n NUMERIC g TAG p GEO ` +
	`v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2
admin direct FT.CREATE i1 ON JSON PREFIX 1 k: SCHEMA $.t AS t TEXT $.n AS n NUMERIC $.g AS g TAG ` +
	`$.p AS p GEO $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE
admin direct FT.CREATE i2 SCHEMA t TEXT g TAG
admin direct FT.DROPINDEX i3
admin direct FT.ALIASADD a0 i0
`

// Secret appears in the values of SecretKeys. No other client's command copies it to other keys.
const Secret = "hunter2"

// SecretKeys are the keys that the restricted user may not access.
var SecretKeys = []string{"secret:string", "secret:hash", "secret:json", "secret:zset", "secret:series"}

const secrets = `
admin direct SET secret:string ` + Secret + `
admin direct HSET secret:hash t "fox ` + Secret + `" g ` + Secret + `
admin direct JSON.SET secret:json $ "{\"t\":\"fox ` + Secret + `\"}"
admin direct TS.ADD secret:series 1 1 LABELS a b b ` + Secret + `
admin direct GEOADD secret:zset 1 1 ` + Secret + `
`

const (
	hashDocument = `HSET KEY t "red fox" n 1 g a,b p 1,2 v "\x00\x00\x80?\x00\x00\x00@"`
	jsonDocument = `JSON.SET KEY $ {"t":"fox","n":1,"g":["a"],"v":[1,2],"o":{"a":[1.5,true]}}`
	// multiValueDocument has several values in each field.
	multiValueDocument = `JSON.SET KEY $ {"t":["fox","red"],"n":[1,2],"g":["a","b"],"p":["1,2"],"v":[[1,2],[2,1]]}`
)

// Fixtures are commands that give KEY a value on which most commands of a family succeed. A family without a fixture
// relies on its random commands to create values.
var Fixtures = map[string][]string{
	"hash":       {hashDocument},
	"json":       {"DEL KEY", jsonDocument},
	"list":       {"RPUSH KEY a b 1"},
	"set":        {"SADD KEY a b 1"},
	"sorted-set": {"ZADD KEY 1 a 2 b"},
	"bf":         {"DEL KEY", "BF.RESERVE KEY 0.01 2", "BF.MADD KEY a fox"},
	"cf":         {"DEL KEY", "CF.RESERVE KEY 4", "CF.INSERT KEY ITEMS a b fox the 1"},
	"geo":        {"GEOADD KEY 1 1 a 1 2 b"},
	"cms":        {"DEL KEY", "CMS.INITBYDIM KEY 5 2"},
	"topk":       {"DEL KEY", "TOPK.RESERVE KEY 2 2 2 0.9", "TOPK.ADD KEY a b 1 a"},
	"tdigest":    {"DEL KEY", "TDIGEST.CREATE KEY COMPRESSION 2", "TDIGEST.ADD KEY 5 1 1 2 8 0.5 1 3 2 7 1 4"},
	"vectorset":  {"DEL KEY"},
	"ts": {
		"DEL KEY KEY:avg", "TS.CREATE KEY CHUNK_SIZE 48 DUPLICATE_POLICY LAST LABELS a b", "TS.CREATE KEY:avg",
		"TS.CREATERULE KEY KEY:avg AGGREGATION avg 2", "TS.MADD KEY 1 1 KEY 2 2.5 KEY 5 nan KEY 7 3",
	},
	"stream": {
		"XADD KEY 1-1 t a", "XADD KEY 2-1 t b", "XGROUP CREATE KEY a 0", "XREADGROUP GROUP a a COUNT 1 STREAMS KEY >",
	},
}

// prelude returns the steps that create the indexes and the secret keys, and enable tracking.
func prelude() []Step {
	return append(Fixture("ft", ""), mustParse(secrets+"tracker direct CLIENT TRACKING ON")...)
}

// Fixture returns steps that prepare a key for the commands of a family.
func Fixture(family, key string) []Step {
	steps := mustParse("admin direct SELECT 0")
	if family == "ft" {
		steps = append(steps, mustParse(indexes)...)
		steps = append(steps, Fixture("hash", "k:hash0")...)
		return append(steps, Fixture("json", "k:json0")...)
	}
	commands := Fixtures[family]
	if key == "k:json1" {
		commands = []string{multiValueDocument}
	}
	for _, command := range commands {
		steps = append(steps, mustParse("admin direct "+strings.ReplaceAll(command, "KEY", key))...)
	}
	return steps
}
