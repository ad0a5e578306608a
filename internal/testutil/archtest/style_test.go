package archtest

import (
	_ "embed"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

//go:embed retired.txt
var retiredText string

// retiredTerms returns the terms of one kind in retired.txt, each with its replacement.
func retiredTerms(t *testing.T, kind string) map[string]string {
	t.Helper()
	terms := map[string]string{}
	for line := range strings.Lines(retiredText) {
		rule, ok := strings.CutPrefix(strings.TrimSpace(line), kind+": ")
		if ok {
			term, replacement, _ := strings.Cut(rule, " -> ")
			terms[term] = replacement
		}
	}
	if len(terms) == 0 {
		t.Fatalf("retired.txt has no term of the kind %q", kind)
	}
	return terms
}

// wordPattern matches one word of a camel-case identifier or a file name.
var wordPattern = regexp.MustCompile(`[A-Z]+[a-z]*|[a-z]+`)

// declaredNames returns the identifiers that a node declares. It ignores short variable declarations.
func declaredNames(n ast.Node) []*ast.Ident {
	switch n := n.(type) {
	case *ast.FuncDecl:
		return []*ast.Ident{n.Name}
	case *ast.TypeSpec:
		return []*ast.Ident{n.Name}
	case *ast.ValueSpec:
		return n.Names
	case *ast.Field:
		return n.Names
	}
	return nil
}

func TestNamesUseStandardTerms(t *testing.T) {
	retired := retiredTerms(t, "name")
	check := func(position any, name string) {
		for _, word := range wordPattern.FindAllString(name, -1) {
			if replacement, ok := retired[strings.ToLower(word)]; ok {
				t.Errorf("%s: %s contains the retired word %q; use: %s", position, name, word, replacement)
			}
		}
	}
	s := readSource(t)
	for name, f := range s.allFiles() {
		check(name, name)
		ast.Inspect(f, func(n ast.Node) bool {
			for _, id := range declaredNames(n) {
				check(s.set.Position(id.Pos()), id.Name)
			}
			return true
		})
	}
}

// TestOnlyClustersHaveShards keeps the word out of the packages that store one server's data in lock stripes.
func TestOnlyClustersHaveShards(t *testing.T) {
	storesData := regexp.MustCompile(`^internal/(keyspace|persist|storage|types)/`)
	s := readSource(t)
	for name, f := range s.allFiles() {
		if !storesData.MatchString(name) {
			continue
		}
		for n := range ast.Preorder(f) {
			if id, ok := n.(*ast.Ident); ok && strings.Contains(strings.ToLower(id.Name), "shard") {
				t.Errorf("%s: %s: only a cluster has shards; use: stripe", s.set.Position(id.Pos()), id.Name)
			}
		}
	}
}

// nonWord matches the characters between words.
var nonWord = regexp.MustCompile(`\W+`)

func TestProseUsesStandardTerms(t *testing.T) {
	retired := retiredTerms(t, "text")
	check := func(position any, text string) {
		words := " " + nonWord.ReplaceAllString(strings.ToLower(text), " ") + " "
		for phrase, replacement := range retired {
			if strings.Contains(words, " "+phrase+" ") {
				t.Errorf("%s: the phrase %q is retired; use: %s", position, phrase, replacement)
			}
		}
	}
	s := readSource(t)
	for _, f := range s.allFiles() {
		for _, comment := range f.Comments {
			check(s.set.Position(comment.Pos()), comment.Text())
		}
	}
	for name, text := range s.documents {
		check(name, text)
	}
}

func TestPackagesHaveComments(t *testing.T) {
	documented := map[string]bool{}
	for name, f := range readSource(t).files {
		folder := path.Dir(name)
		documented[folder] = documented[folder] || f.Doc != nil
	}
	for folder, ok := range documented {
		if !ok {
			t.Errorf("%s has no package comment", folder)
		}
	}
}

// hasSideEffect reports whether the init statement of an if does more than declare variables or assign to err or ok.
func hasSideEffect(init ast.Stmt) bool {
	switch s := init.(type) {
	case nil:
		return false
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE && !slices.ContainsFunc(s.Lhs, isStatusVariable)
	}
	return true
}

// isStatusVariable reports whether e is a variable or field that holds an error or an ok flag.
func isStatusVariable(e ast.Expr) bool {
	if field, ok := e.(*ast.SelectorExpr); ok {
		e = field.Sel
	}
	id, ok := e.(*ast.Ident)
	return ok && (id.Name == "ok" || strings.Contains(strings.ToLower(id.Name), "err"))
}

func TestIfHeadersHaveNoSideEffects(t *testing.T) {
	s := readSource(t)
	for _, f := range s.allFiles() {
		ast.Inspect(f, func(n ast.Node) bool {
			if stmt, ok := n.(*ast.IfStmt); ok && hasSideEffect(stmt.Init) {
				t.Errorf("%s: move the statement in this if header to a line of its own", s.set.Position(n.Pos()))
			}
			return true
		})
	}
}

func TestHasSideEffect(t *testing.T) {
	for header, want := range map[string]bool{
		"": false, "x := f();": false, "err = f();": false, "v, s.ok = f();": false,
		"x = f();": true, "x++;": true, "f();": true, "x += 2;": true,
	} {
		e, err := parser.ParseExpr("func() { if " + header + " x {} }")
		if err != nil {
			t.Fatal(err)
		}
		stmt := e.(*ast.FuncLit).Body.List[0].(*ast.IfStmt)
		if got := hasSideEffect(stmt.Init); got != want {
			t.Errorf("hasSideEffect(%q) = %v, want %v", header, got, want)
		}
	}
}

// declaresIterator reports whether a loop declares a variable in its header and calls that variable's Next method in
// its condition.
func declaresIterator(loop *ast.ForStmt) (found bool) {
	init, ok := loop.Init.(*ast.AssignStmt)
	if !ok || init.Tok != token.DEFINE || loop.Cond == nil {
		return false
	}
	ast.Inspect(loop.Cond, func(n ast.Node) bool {
		if method, ok := n.(*ast.SelectorExpr); ok && method.Sel.Name == "Next" {
			isReceiver := func(e ast.Expr) bool { return types.ExprString(e) == types.ExprString(method.X) }
			found = found || slices.ContainsFunc(init.Lhs, isReceiver)
		}
		return !found
	})
	return found
}

// TestIteratorsAreDeclaredBeforeLoops bans `for it := x.Members(); it.Next(); {`. Each iteration of such a loop has its
// own variable, so the compiler copies the iterator, which can have hundreds of bytes, for every element. If the
// iterator escapes, each copy is also a heap allocation.
func TestIteratorsAreDeclaredBeforeLoops(t *testing.T) {
	s := readSource(t)
	for _, f := range s.files {
		ast.Inspect(f, func(n ast.Node) bool {
			if loop, ok := n.(*ast.ForStmt); ok && declaresIterator(loop) {
				t.Errorf("%s: declare the iterator before the loop, or it is copied for each element",
					s.set.Position(n.Pos()))
			}
			return true
		})
	}
}

func TestDeclaresIterator(t *testing.T) {
	for header, want := range map[string]bool{
		"it := f(); it.Next();": true, "n, it := 0, f(); n < 9 && it.Next(a); n++": true,
		"it.Next()": false, "n := 0; it.Next(); n++": false, "it = f(); it.Next();": false, "it := f(); ;": false,
	} {
		e, err := parser.ParseExpr("func() { for " + header + " {} }")
		if err != nil {
			t.Fatal(err)
		}
		if got := declaresIterator(e.(*ast.FuncLit).Body.List[0].(*ast.ForStmt)); got != want {
			t.Errorf("declaresIterator(%q) = %v, want %v", header, got, want)
		}
	}
}

// maxExportedFields limits the structs that every subsystem uses. State that only one subsystem needs belongs in that
// subsystem. Lower a limit when a field goes away; do not raise it.
var maxExportedFields = map[string]int{
	"internal/server/engine.Engine":  22,
	"internal/server/engine.Session": 17,
}

func TestExportedFieldsAreLimited(t *testing.T) {
	counts := map[string]int{}
	for name, f := range readSource(t).files {
		ast.Inspect(f, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok {
				counts[path.Dir(name)+"."+spec.Name.Name] = countExportedFields(spec.Type)
			}
			return true
		})
	}
	for name, limit := range maxExportedFields {
		if counts[name] != limit {
			t.Errorf("%s exports %d fields; its limit is %d", name, counts[name], limit)
		}
	}
}

// countExportedFields returns the number of exported fields of a struct type. An embedded field counts as one.
func countExportedFields(typ ast.Expr) int {
	s, ok := typ.(*ast.StructType)
	if !ok {
		return 0
	}
	n := 0
	for _, field := range s.Fields.List {
		if field.Names == nil {
			n++
		}
		for _, id := range field.Names {
			if id.IsExported() {
				n++
			}
		}
	}
	return n
}

func TestAndInsideOrHasParentheses(t *testing.T) {
	s := readSource(t)
	isOperation := func(n ast.Node, op token.Token) bool {
		b, ok := n.(*ast.BinaryExpr)
		return ok && b.Op == op
	}
	for _, f := range s.allFiles() {
		for n := range ast.Preorder(f) {
			if !isOperation(n, token.LOR) {
				continue
			}
			if or := n.(*ast.BinaryExpr); isOperation(or.X, token.LAND) || isOperation(or.Y, token.LAND) {
				t.Errorf("%s: put && inside || in parentheses", s.set.Position(or.OpPos))
			}
		}
	}
}

// assignsTooMuch reports whether a statement assigns three or more expressions, unless it is a rotation: one in which
// an expression reads what is assigned before it, so that separate statements would need a temporary variable.
func assignsTooMuch(s *ast.AssignStmt) bool {
	if len(s.Rhs) < 3 {
		return false
	}
	assigned := map[string]bool{}
	for i, value := range s.Rhs {
		for n := range ast.Preorder(value) {
			if e, ok := n.(ast.Expr); ok && assigned[types.ExprString(e)] {
				return false
			}
		}
		assigned[types.ExprString(s.Lhs[i])] = true
	}
	return true
}

func TestAssignmentsAreShort(t *testing.T) {
	s := readSource(t)
	for _, f := range s.files {
		for n := range ast.Preorder(f) {
			if stmt, ok := n.(*ast.AssignStmt); ok && assignsTooMuch(stmt) {
				t.Errorf("%s: split this assignment of %d values", s.set.Position(n.Pos()), len(stmt.Rhs))
			}
		}
	}
}

func TestAssignsTooMuch(t *testing.T) {
	for statement, want := range map[string]bool{
		"a, b = 1, 2": false, "a, b, c := f()": false, "a, b, c = b, c, a": false, "p.a, b, c = b, c, p.a+1": false,
		"a, b, c := 1, 2, 3": true, "a, b, c = a+1, b+1, c+1": true, "a, b, c = b, c, d": true,
	} {
		e, err := parser.ParseExpr("func() { " + statement + " }")
		if err != nil {
			t.Fatal(err)
		}
		if got := assignsTooMuch(e.(*ast.FuncLit).Body.List[0].(*ast.AssignStmt)); got != want {
			t.Errorf("assignsTooMuch(%q) = %v, want %v", statement, got, want)
		}
	}
}
