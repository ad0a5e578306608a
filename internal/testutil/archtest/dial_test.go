package archtest

import (
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var dialName = regexp.MustCompile(`^(net|tls)\.Dial`)

// TestOneDialer checks that all outgoing connections of the server go through listen.Ports.Dial, which applies the
// configuration to them.
func TestOneDialer(t *testing.T) {
	var dialing []string
	for name, f := range readSource(t).files {
		if !strings.HasPrefix(name, "internal/server/") || slices.Contains(forTests, path.Dir(name)) {
			continue
		}
		for n := range ast.Preorder(f) {
			if sel, ok := n.(*ast.SelectorExpr); ok && dialName.MatchString(types.ExprString(sel)) {
				dialing = append(dialing, path.Dir(name))
			}
		}
	}
	if got := slices.Compact(dialing); !slices.Equal(got, []string{"internal/server/listen"}) {
		t.Errorf("these packages dial: %q; want only listen", got)
	}
}
