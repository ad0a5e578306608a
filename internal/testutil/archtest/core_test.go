package archtest

import (
	"go/ast"
	"path"
	"regexp"
	"testing"
)

var (
	typeImport = regexp.MustCompile(`/internal/(types/|storage/labelindex)`)
	typeName   = regexp.MustCompile(`(?i)series|label`)
)

// TestCoreIsGeneric checks that the keyspace and the engine import no package of a single data type, and do not name
// time series. What a type needs from them belongs in object.Type or in a flag of the command table.
func TestCoreIsGeneric(t *testing.T) {
	s := readSource(t)
	for name, f := range s.files {
		if folder := path.Dir(name); folder != "internal/keyspace" && folder != "internal/server/engine" {
			continue
		}
		for _, spec := range f.Imports {
			if typeImport.MatchString(spec.Path.Value) {
				t.Errorf("%s imports %s, which belongs to one data type", name, spec.Path.Value)
			}
		}
		for n := range ast.Preorder(f) {
			if id, ok := n.(*ast.Ident); ok && typeName.MatchString(id.Name) {
				t.Errorf("%s: %s belongs to time series", s.set.Position(id.Pos()), id.Name)
			}
		}
	}
}
