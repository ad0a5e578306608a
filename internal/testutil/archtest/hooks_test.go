package archtest

import (
	"go/ast"
	"go/types"
	"regexp"
	"strings"
	"testing"
)

// hookField matches the engine's hooks, and the hooks of subsystems that decide when a write counts as safe.
var hookField = regexp.MustCompile(
	`\.(Hooks\.\w+|CommitWaiter|ReplicaPosition|TakeOver|CountFollowers|CountReachable)$`)

// TestHooksAreAssignedOnce checks that no subsystem overwrites the hook of another, which would make the server's
// behavior depend on the order in which they are created.
func TestHooksAreAssignedOnce(t *testing.T) {
	assignedIn := map[string]string{}
	for name, f := range readSource(t).files {
		if !strings.HasPrefix(name, "internal/server/") {
			continue
		}
		for _, hook := range assignedHooks(f) {
			if other, ok := assignedIn[hook]; ok && other != name {
				t.Errorf("%s is assigned in both %s and %s", hook, other, name)
			}
			assignedIn[hook] = name
		}
	}
	if assignedIn["Hooks.DurableLog"] == "" {
		t.Error("the test no longer finds the hooks")
	}
}

// assignedHooks returns the hooks that a file assigns, other than by appending to a list. It leaves out the hooks of
// the keyspace, which are switched on and off while the server runs.
func assignedHooks(f *ast.File) (hooks []string) {
	for n := range ast.Preorder(f) {
		assignment, ok := n.(*ast.AssignStmt)
		if !ok || strings.HasPrefix(types.ExprString(assignment.Rhs[0]), "append(") {
			continue
		}
		for _, left := range assignment.Lhs {
			text := types.ExprString(left)
			if match := hookField.FindStringSubmatch(text); match != nil && !strings.Contains(text, "pace.Hooks.") {
				hooks = append(hooks, match[1])
			}
		}
	}
	return hooks
}
