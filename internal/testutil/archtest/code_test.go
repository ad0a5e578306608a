package archtest

import (
	"bufio"
	_ "embed"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

const (
	maxColumns  = 120 // of a line, a tab being four
	maxFunction = 80  // lines
)

//go:embed exceptions.txt
var exceptionsText string

// source is the code of the project without its tests.
type source struct {
	set   *token.FileSet
	files map[string]*ast.File // by path from the root of the project
	wide  map[string]int       // lines that are too wide, by folder
}

func readSource(t *testing.T) source {
	t.Helper()
	s := source{token.NewFileSet(), map[string]*ast.File{}, map[string]int{}}
	root := filepath.Join("..", "..", "..")
	err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		name, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		name = filepath.ToSlash(name)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if strings.HasPrefix(string(text), "// Code generated ") {
			return nil // the rules apply to handwritten code only
		}
		for lines := bufio.NewScanner(strings.NewReader(string(text))); lines.Scan(); {
			line := lines.Text()
			if utf8.RuneCountInString(line)+3*strings.Count(line, "\t") > maxColumns {
				s.wide[filepath.ToSlash(filepath.Dir(name))]++
			}
		}
		s.files[name], err = parser.ParseFile(s.set, name, text, parser.SkipObjectResolution)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// longFunctions are the functions of more than maxFunction lines, with their lengths.
func (s *source) longFunctions() map[string]int {
	long := map[string]int{}
	for name, f := range s.files {
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok {
				if n := s.set.Position(fn.End()).Line - s.set.Position(fn.Pos()).Line + 1; n > maxFunction {
					long[filepath.ToSlash(filepath.Dir(name))+" "+fn.Name.Name] = n
				}
			}
		}
	}
	return long
}

// forTests are the packages that only tests import.
var forTests = []string{
	"internal/testutil/campaign", "internal/testutil/certtest", "internal/testutil/faulty", "internal/testutil/oracletest",
	"internal/testutil/sim", "internal/server/servertest",
}

// deadExports are the exported functions and methods below internal whose names no other package mentions. Names are
// compared, not what they stand for, so some may be missed. Packages that only tests use are left out.
func (s *source) deadExports() map[string]int {
	mentioned := map[string]map[string]bool{} // name: folders in which it stands behind a dot
	for name, f := range s.files {
		folder := filepath.ToSlash(filepath.Dir(name))
		ast.Inspect(f, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok {
				if mentioned[sel.Sel.Name] == nil {
					mentioned[sel.Sel.Name] = map[string]bool{}
				}
				mentioned[sel.Sel.Name][folder] = true
			}
			return true
		})
	}
	dead := map[string]int{}
	for name, f := range s.files {
		folder := filepath.ToSlash(filepath.Dir(name))
		if !strings.HasPrefix(folder, "internal/") || slices.Contains(forTests, folder) {
			continue
		}
		for _, id := range exportedNames(f) {
			used := maps.Clone(mentioned[id])
			delete(used, folder)
			if len(used) == 0 {
				dead[folder+" "+id] = 1
			}
		}
	}
	return dead
}

// exportedNames returns the exported functions and methods of a file. Types and constants may be exported for
// documentation.
func exportedNames(f *ast.File) (names []string) {
	for _, d := range f.Decls {
		if fn, ok := d.(*ast.FuncDecl); ok && fn.Name.IsExported() && (fn.Recv == nil || !implements(fn)) {
			names = append(names, fn.Name.Name)
		}
	}
	return names
}

// implements says that a method is there for an interface, as its documentation tells, or for package errors.
func implements(fn *ast.FuncDecl) bool {
	return fn.Name.Name == "Unwrap" || fn.Doc != nil && strings.Contains(fn.Doc.Text(), " implements ")
}

// TestExceptionsBecomeFewer compares what the code has of each kind of exception with exceptions.txt. What is new has
// to be mended; what is no exception any more has to go from the list.
func TestExceptionsBecomeFewer(t *testing.T) {
	s := readSource(t)
	found := map[string]map[string]int{"wide": s.wide, "long": s.longFunctions(), "dead": s.deadExports()}
	listed := map[string]map[string]int{"wide": {}, "long": {}, "dead": {}}
	for i, line := range strings.Split(exceptionsText, "\n") {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		last := len(words) - 1
		n, err := strconv.Atoi(words[last])
		if err != nil || listed[words[0]] == nil {
			t.Fatalf("exceptions.txt:%d: cannot be understood: %s", i+1, line)
		}
		listed[words[0]][strings.Join(words[1:last], " ")] = n
	}
	for _, kind := range []string{"wide", "long", "dead"} {
		for _, what := range slices.Sorted(maps.Keys(found[kind])) {
			if n := found[kind][what]; n > listed[kind][what] {
				t.Errorf("%s: %s", fmt.Sprint(kind, " ", what, " ", n), complaints[kind])
			}
		}
		for _, what := range slices.Sorted(maps.Keys(listed[kind])) {
			if n := found[kind][what]; n < listed[kind][what] {
				t.Errorf("%s %s: it is %d now: write that into exceptions.txt, or take the line out", kind, what, n)
			}
		}
	}
}

var complaints = map[string]string{
	"wide": fmt.Sprintf("more lines than exceptions.txt allows have over %d columns", maxColumns),
	"long": fmt.Sprintf("a function fits on a screen: %d lines at most", maxFunction),
	"dead": "no other package needs this name: it should not be exported, or go",
}
