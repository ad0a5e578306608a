package archtest

import (
	"go/ast"
	"go/types"
	"path"
	"slices"
	"strings"
	"testing"
)

// TestOnlyServerExposesEngine checks that no subsystem embeds the engine or keeps it in an exported field. Either would
// let the subsystem's users reach all of the engine through it, and hide what they depend on.
func TestOnlyServerExposesEngine(t *testing.T) {
	s := readSource(t)
	serverExposes := false
	for name, f := range s.files {
		for _, field := range exposedEngines(f) {
			if path.Dir(name) == "internal/server" {
				serverExposes = true
			} else {
				t.Errorf("%s: keep the engine in an unexported, named field", s.set.Position(field.Pos()))
			}
		}
	}
	if !serverExposes {
		t.Error("the test no longer finds the engine in server.Server")
	}
}

// exposedEngines returns the struct fields of a file that hold the engine and are embedded or exported.
func exposedEngines(f *ast.File) (fields []*ast.Field) {
	for n := range ast.Preorder(f) {
		s, ok := n.(*ast.StructType)
		if !ok {
			continue
		}
		for _, field := range s.Fields.List {
			isEngine := strings.TrimPrefix(types.ExprString(field.Type), "*") == "engine.Engine"
			if isEngine && (field.Names == nil || slices.ContainsFunc(field.Names, (*ast.Ident).IsExported)) {
				fields = append(fields, field)
			}
		}
	}
	return fields
}
