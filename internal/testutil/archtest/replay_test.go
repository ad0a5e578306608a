package archtest

import (
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"testing"
)

// localState matches the expressions with which a handler could see the clock, random numbers or the configuration.
var localState = regexp.MustCompile(`(^|\.)(W\.(Now|NowMicros|Rng)|Space\(\)\.Now|Cfg\.\w+)$|^time\.(Now|Since)$|^rand\.`)

// harmlessState lists the local state that handlers may use, with patterns for the file and for the expression.
var harmlessState = []struct{ file, expression string }{
	{`replay`, `.`}, // its functions hide the state from replayed commands
	// Random numbers, in reads and in SPOP, which is propagated as SREM:
	{`key_random|set_random|hash_scan|zset_random|vectorset|ctx`, `W\.Rng`},
	// Encodings, which no propagated command can observe:
	{`.*`, `Cfg\.(\w+Max(Listpack|Intset)\w+|StreamNodeMax\w+|Array\w+|Rdbcompression|ListCompressDepth)`},
	// Settings that do not affect the data:
	{`.*`, `Cfg\.(Lazy\w+|NotifyKeyspaceEvents|EvictionPolicy|SanitizeDumpPayload|ClusterCompatibility\w+)`},
	{`sort_order`, `Cfg\.Collation`}, // not used with STORE
	// The mode of the server:
	{`.*`, `Cfg\.(Sharded|Failover|ClusterDatabases|RaftGroup)`},
	// Limits, from which replayed commands are exempt:
	{`string|dump|lcs|filter|budget|timeseries_range`, `Cfg\.(ProtoMaxBulkLen|MemoryLimit|NewBudget)`},
	// Defaults, which the handlers add to the commands that they propagate:
	{`bloom|cuckoo|timeseries\w*`, `Cfg\.(Bf|Cf|Ts)\w+`},
}

// A handler that uses the state of its server may have another effect when its command is replayed; see
// command/replay.go.
func TestHandlersUseNoLocalState(t *testing.T) {
	s := readSource(t)
	for name, f := range s.files {
		if path.Dir(name) != "internal/command" {
			continue
		}
		ast.Inspect(f, func(n ast.Node) bool {
			selector, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			text := types.ExprString(selector)
			if localState.MatchString(text) && !isHarmless(path.Base(name), text) {
				t.Errorf("%s: %s differs between servers; see replay.go", s.set.Position(n.Pos()), text)
			}
			return true
		})
	}
}

func isHarmless(file, expression string) bool {
	for _, h := range harmlessState {
		inFile := regexp.MustCompile(`^(` + h.file + `)\.go$`).MatchString(file)
		if inFile && regexp.MustCompile(`(`+h.expression+`)$`).MatchString(expression) {
			return true
		}
	}
	return false
}
