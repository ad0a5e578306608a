package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// changedTests returns, by package, the tests of the working tree that are new or changed since a revision. A test has
// changed if its code has, or that of a declaration that it uses, directly or not, in the test files of its package.
func changedTests(revision string) (map[string][]string, error) {
	const testFiles = "*_test.go"
	edited, err := gitFiles("diff", "-z", "--name-only", "--no-renames", "--end-of-options", revision, "--", testFiles)
	if err != nil {
		return nil, err
	}
	added, err := gitFiles("ls-files", "-z", "--others", "--exclude-standard", "--", testFiles)
	if err != nil {
		return nil, err
	}
	var dirs []string
	for _, file := range slices.Concat(edited, added) {
		dirs = append(dirs, path.Dir(file))
	}
	slices.Sort(dirs)
	changed := map[string][]string{}
	for _, dir := range slices.Compact(dirs) {
		tests, err := changedTestsIn(dir, revision)
		if err != nil {
			return nil, err
		}
		if len(tests) > 0 {
			changed[dir] = tests
		}
	}
	return changed, nil
}

func changedTestsIn(dir, revision string) ([]string, error) {
	oldFiles, err := gitFiles("ls-tree", "-z", "--name-only", revision, "--", dir+"/")
	if err != nil {
		return nil, err
	}
	readOld := func(file string) ([]byte, error) { return git("show", revision+":"+file) }
	before, err := readDeclarations(oldFiles, readOld)
	if err != nil {
		return nil, err
	}
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	now, err := readDeclarations(files, os.ReadFile)
	if err != nil {
		return nil, err
	}
	var pending []string
	users := map[string][]string{}
	for name, d := range now {
		if d.code != before[name].code {
			pending = append(pending, name)
		}
		for _, used := range d.uses {
			users[used] = append(users[used], name)
		}
	}
	affected := map[string]bool{}
	for ; len(pending) > 0; pending = pending[1:] {
		if name := pending[0]; !affected[name] {
			affected[name] = true
			pending = append(pending, users[name]...)
		}
	}
	affectsAll := affected["TestMain"] || affected["init"]
	return slices.DeleteFunc(slices.Sorted(maps.Keys(now)), func(name string) bool {
		return !testName.MatchString(name) || name == "TestMain" || !(affectsAll || affected[name])
	}), nil
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// A declaration stands for all top-level declarations of one name. Without type checking, the methods of different
// types cannot be told apart, so a change of one counts for all.
type declaration struct {
	code string   // without comments
	uses []string // the identifiers in it
}

// readDeclarations returns the declarations in those of the files that are Go tests, by name.
func readDeclarations(files []string, read func(string) ([]byte, error)) (map[string]declaration, error) {
	declarations := map[string]declaration{}
	add := func(name *ast.Ident, node ast.Node) error {
		var code strings.Builder
		d := declarations[name.Name]
		for n := range ast.Preorder(node) {
			if used, ok := n.(*ast.Ident); ok {
				d.uses = append(d.uses, used.Name)
			}
		}
		err := format.Node(&code, token.NewFileSet(), node) // without positions, so that the layout does not count
		d.code += code.String()
		declarations[name.Name] = d
		return err
	}
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := read(file)
		if err != nil {
			return nil, err
		}
		tree, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		ast.Inspect(tree, func(node ast.Node) (descend bool) {
			switch node := node.(type) {
			case *ast.FuncDecl:
				err = errors.Join(err, add(node.Name, node))
			case *ast.TypeSpec:
				err = errors.Join(err, add(node.Name, node))
			case *ast.ValueSpec:
				for _, name := range node.Names {
					err = errors.Join(err, add(name, node))
				}
			default:
				return true
			}
			return false
		})
		if err != nil {
			return nil, err
		}
	}
	return declarations, nil
}

// gitFiles runs a git command that prints file names, each followed by a NUL byte.
func gitFiles(args ...string) ([]string, error) {
	out, err := git(args...)
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 }), err
}

func git(args ...string) ([]byte, error) {
	var problems strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w: %s", args[0], err, strings.TrimSpace(problems.String()))
	}
	return out, nil
}
