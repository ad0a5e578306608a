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

// systemCall matches the names that bypass fsys.FS, Config.Dir or Engine.Process.Exit.
var systemCall = regexp.MustCompile(`^(fsys\.OS|filepath\.(Abs|EvalSymlinks|Glob|Walk.*)|(os|syscall|unix)\.(` +
	`Open.*|Create.*|ReadFile|WriteFile|ReadDir|DirFS|CopyFS|Stat|Statfs|Lstat|SameFile|Rename|Remove.*|Mkdir.*|` +
	`Link|Symlink|Readlink|Chmod|Chown|Lchown|Chtimes|Truncate|Flock|Chdir|Getwd|TempDir|Exit))$`)

// TestServerLeavesProcessAlone checks that the server reaches its files only through fsys.FS, and exits only through
// Engine.Process.Exit. Several servers can then run in one process, each on its own simulated disk.
func TestServerLeavesProcessAlone(t *testing.T) {
	folders := []string{"internal/server/", "internal/persist/", "internal/config/", "internal/observe/audit/"}
	unused := map[string]bool{ // the exceptions
		"internal/config fsys.OS":                true, // the defaults of Host
		"internal/config os.Chdir":               true,
		"internal/config syscall.Getwd":          true,
		"internal/server/engine os.Exit":         true, // the default of Process.Exit
		"internal/server/engine os.Remove":       true, // the PID file
		"internal/server/listen os.Chown":        true, // the Unix socket
		"internal/server/sentinelserver os.Stat": true, // a script
	}
	for name, f := range readSource(t).files {
		dir := path.Dir(name)
		contains := func(folder string) bool { return strings.HasPrefix(name, folder) }
		isExempt := dir == "internal/server/daemon" || slices.Contains(forTests, dir)
		if isExempt || !slices.ContainsFunc(folders, contains) {
			continue
		}
		for n := range ast.Preorder(f) {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok || !systemCall.MatchString(types.ExprString(sel)) {
				continue
			}
			use := dir + " " + types.ExprString(sel)
			if !unused[use] { // each exception covers one use
				t.Errorf("%s uses %s; go through fsys.FS or Process.Exit", name, types.ExprString(sel))
			}
			delete(unused, use)
		}
	}
	for use := range unused {
		t.Errorf("the exception %q is no longer needed", use)
	}
}

var fileTime = regexp.MustCompile(`(\.ModTime|(FS|fs|files)\.Times)$`)

// TestOnlyDatadirReadsFileTimes keeps the question of whose file this is in one place.
func TestOnlyDatadirReadsFileTimes(t *testing.T) {
	var readers []string
	for name, f := range readSource(t).files {
		if !strings.HasPrefix(name, "internal/server/") && !strings.HasPrefix(name, "internal/persist/") {
			continue
		}
		for n := range ast.Preorder(f) {
			if sel, ok := n.(*ast.SelectorExpr); ok && fileTime.MatchString(types.ExprString(sel)) {
				readers = append(readers, path.Dir(name))
			}
		}
	}
	slices.Sort(readers)
	if got := slices.Compact(readers); !slices.Equal(got, []string{"internal/persist/datadir"}) {
		t.Errorf("these packages read the times of files: %q; want only datadir", got)
	}
}
