package config

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"math"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"vermilion/internal/base/words"
)

// page is the documentation of the parameters.
const page = "../../docs/reference/configuration.md"

// pageRow is a row of the page's tables.
type pageRow struct{ names, values, initial, runtime, meaning string }

var pageLine = regexp.MustCompile("(?m)^\\| (`[a-z0-9_-]+`[^|]*) \\| ([^|]+) \\| ([^|]+) \\| ([^|]+) \\| ([^|]+) \\|$")

// uncomparedVersion matches the releases after Redis 8.8 and Valkey 9.1.
var uncomparedVersion = regexp.MustCompile(`Redis (8\.1\d|9)|Valkey (9\.[2-9]|1\d)`)

// readPage returns the rows by the name of the parameter.
func readPage(t *testing.T) map[string]pageRow {
	t.Helper()
	rows := map[string]pageRow{}
	for _, m := range pageLine.FindAllStringSubmatch(readDoc(t, page), -1) {
		name := strings.Split(m[1], "`")[1]
		if _, twice := rows[name]; twice {
			t.Errorf("%s has two rows", name)
		}
		rows[name] = pageRow{m[1], m[2], m[3], m[4], m[5]}
	}
	return rows
}

// TestPage compares the page with the declarations.
func TestPage(t *testing.T) {
	rows := readPage(t)
	for _, p := range Params() {
		row, ok := rows[p.Name]
		if !ok {
			t.Errorf("%s has no row", p.Name)
			continue
		}
		delete(rows, p.Name)
		compare := func(what, want, got string) {
			if want != got {
				t.Errorf("%s: %s is %q in the page, want %q", p.Name, what, got, want)
			}
		}
		compare("name", namesText(p), row.names)
		compare("run time", runtimeText(p), row.runtime)
		marked := strings.HasPrefix(row.meaning, "**Provisional:** ")
		compare("provisional", fmt.Sprint(p.Flags.Has(Provisional)), fmt.Sprint(marked))
		if uncomparedVersion.MatchString(row.meaning) && !strings.Contains(lower(row.meaning), "provisional") {
			t.Errorf("%s follows a version that no test runs, but is not provisional", p.Name)
		}
		if p.Flags.Has(Group) && p.Flags&(Immutable|Protected|DenyLoading) != 0 {
			t.Errorf("%s belongs to the group, so a follower must be able to set it at any time", p.Name)
		}
		if p.Kind != Compound {
			compare("values", valuesText(p), row.values)
		}
		switch p.Name {
		case "dir", "io-threads": // their defaults are determined at startup
		default:
			if got, err := asShown(p.Name, strings.Trim(row.initial, "`")); err != nil || got != p.Default {
				t.Errorf("%s: default is %s in the page, which is %q (%v), want %q", p.Name, row.initial, got, err, p.Default)
			}
		}
	}
	for name := range rows {
		t.Errorf("%s has a row but is not a parameter", name)
	}
}

// asShown converts a value from file syntax to the form that CONFIG GET shows.
func asShown(name, value string) (string, error) {
	c := Defaults()
	args, ok := words.Strings(value)
	if !ok {
		return "", fmt.Errorf("unbalanced quotes")
	}
	if err := newLoader(c).applyParam(c.lookup(name).Param, args); err != nil {
		return "", err
	}
	return getMap(c, name)[name], nil
}

func namesText(p *Param) string {
	names := p.names()
	if len(names) == 1 {
		return "`" + p.Name + "`"
	}
	return "`" + p.Name + "` (`" + strings.Join(names[1:], "`, `") + "`)"
}

func runtimeText(p *Param) string {
	switch {
	case p.Flags.Has(Immutable):
		return "no"
	case p.Flags.Has(Protected):
		return "protected"
	case p.Flags.Has(Group):
		return "yes, group"
	}
	return "yes"
}

// valuesText describes the valid values of a parameter that is not Compound.
func valuesText(p *Param) string {
	switch p.Kind {
	case Bool:
		return "yes, no"
	case Text:
		return "text"
	case Enum, BitEnum:
		_, err := p.val.set([]string{"no such word"})
		_, words, _ := strings.Cut(err.Error(), ": ")
		if p.Kind == BitEnum {
			return "one or more of " + words
		}
		return words
	}
	v, ok := p.val.(*numberValue)
	if !ok {
		v = p.val.(ioThreads).numberValue
	}
	switch p.Kind {
	case Octal:
		return fmt.Sprintf("octal, %o to %o", v.lo, v.hi)
	case Memory:
		size := func(n int64) string {
			if !v.unsigned && n < 0 {
				return fmt.Sprint(n)
			}
			return formatSize(uint64(n))
		}
		hi := boundText(v.hi, size)
		if v.unsigned && v.hi == -1 {
			hi = "2^64-1"
		}
		return "size, " + size(v.lo) + " to " + hi
	case Percent:
		return fmt.Sprintf("size, or 0%% to %d%%", -v.lo)
	}
	decimal := func(n int64) string { return fmt.Sprint(n) }
	return boundText(v.lo, decimal) + " to " + boundText(v.hi, decimal)
}

func boundText(n int64, format func(int64) string) string {
	switch n {
	case math.MaxInt32:
		return "2^31-1"
	case math.MinInt32:
		return "-2^31"
	case math.MaxUint32:
		return "2^32-1"
	case math.MaxInt64:
		return "2^63-1"
	}
	return format(n)
}

// effectHere lists the parameters that take effect within this package, so no other package reads their fields.
var effectHere = []string{
	"compatibility", "extended-redis-compatibility", // used by Identity
	"cluster-enabled",                 // used by Failover
	"cluster-preferred-endpoint-type", // used by PreferredEndpoint
	"debug-context",                   // DebugInfo shows it
	"dir",                             // is the working directory
	"locale-collate",                  // used by LoadCollation
	"enable-protected-configs",        // used by Set
	"proc-title-template",             // Title expands it
	"raft-port",                       // used by RaftBusPort
	// read by Load
	"requirepass-file", "masterauth-file", "raft-join-token-file",
	"tls-key-file-pass-file", "tls-alt-key-file-pass-file", "tls-client-key-file-pass-file",
}

// readWithoutEffect lists the parameters that other packages read only to report them.
var readWithoutEffect = []string{
	"hz",                    // shown by INFO
	"sanitize-dump-payload", // affects only a counter in INFO
}

// TestEffects compares what the page, the default file and the code say about which parameters have an effect.
func TestEffects(t *testing.T) {
	rows, read := readPage(t), fieldsRead(t)
	hasNoEffect := func(name string) bool { return strings.Contains(rows[name].meaning, noEffect) }
	exempt := func(list []string, name string) bool {
		for _, n := range list {
			if n == name {
				return true
			}
		}
		return false
	}
	for _, p := range Params() {
		where := read[fieldName(p.Name)]
		switch {
		case hasNoEffect(p.Name) && exempt(effectHere, p.Name):
			t.Errorf("%s has an effect within package config, but the page says that it has none", p.Name)
		case hasNoEffect(p.Name) && where != "" && !exempt(readWithoutEffect, p.Name):
			t.Errorf("%s is read at %s. If that has an effect, say in %s and %s what it does; if not, name it in readWithoutEffect",
				p.Name, where, page, defaultFile)
		case !hasNoEffect(p.Name) && where == "" && !exempt(effectHere, p.Name):
			t.Errorf("%s is never read, but the page does not say %q", p.Name, noEffect)
		case exempt(readWithoutEffect, p.Name) && (!hasNoEffect(p.Name) || where == ""):
			t.Errorf("%s: its entry in readWithoutEffect is out of date", p.Name)
		}
	}
	for _, s := range readSettings(t) {
		if Lookup(s.name) != nil && s.noEffect != hasNoEffect(s.name) {
			t.Errorf("%s has no effect: %v in %s, %v in %s", s.name, s.noEffect, defaultFile, hasNoEffect(s.name), page)
		}
	}
}

// fieldsRead returns, for each Config field that another package reads through a name ending in "cfg", the position of
// one such read.
func fieldsRead(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, root := range []string{"../../internal", "../../cmd"} {
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && filepath.Base(path) == "config":
				return fs.SkipDir
			case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
				return nil
			}
			files := token.NewFileSet()
			file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			for _, sel := range configReads(file) {
				found[sel.Sel.Name] = files.Position(sel.Pos()).String()
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return found
}

// configReads returns the selector expressions in a file that read a Config field. Assignments do not count.
func configReads(file *ast.File) (reads []*ast.SelectorExpr) {
	written := map[ast.Expr]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, e := range n.Lhs {
				written[e] = true
			}
		case *ast.SelectorExpr:
			base := ""
			switch x := n.X.(type) {
			case *ast.Ident:
				base = x.Name
			case *ast.SelectorExpr:
				base = x.Sel.Name
			}
			if strings.HasSuffix(strings.ToLower(base), "cfg") && !written[n] {
				reads = append(reads, n)
			}
		}
		return true
	})
	return reads
}
