package acl

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
)

// exampleRules matches the name, if there is one, and the rules of a user or a role in a command, a configuration file,
// the chart's values or the console's form.
var exampleRules = regexp.MustCompile(
	`(?im)(?:(?:\bset|^[# ]*|\x60)(?:user|role) (\S+) |permissions: "|const example = ')([^\x60"\n]*)`)

// serviceUsers are the examples for the project's own programs, which name the administrative commands that they need.
var serviceUsers = []string{"backup", "migrate", "replica", "sentinel"}

// FT._LIST is in @admin but not in @dangerous, and @write and @connection have commands of @admin too. Neither
// category has the commands that change functions, scripts and dictionaries.
func TestExampleUsersCannotAdminister(t *testing.T) {
	root := os.DirFS("../..")
	found := 0
	for _, file := range exampleFiles(t, root) {
		text, err := fs.ReadFile(root, file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range exampleRules.FindAllStringSubmatch(strings.ReplaceAll(string(text), "\\\n", ""), -1) {
			isService := slices.Contains(serviceUsers, match[1]) && !strings.Contains(match[2], "+@")
			if isService || !strings.Contains(match[2], "+") {
				continue
			}
			found++
			if allowed := allowedCommands(match[2], affectsOthers); allowed != nil {
				t.Errorf("%s: %q allows %v", file, match[0], allowed)
			}
		}
	}
	if found < 15 {
		t.Errorf("found only %d examples", found)
	}
}

// Redis's documentation recommends this rule for applications, so operators use it whatever our examples say.
func TestUsualRuleCannotAdminister(t *testing.T) {
	if allowed := allowedCommands("+@all -@dangerous", isAdmin); !slices.Equal(allowed, []string{"FT._LIST"}) {
		t.Errorf("it allows %v, want only FT._LIST, which changes nothing", allowed)
	}
}

// exampleFiles returns the files from which an operator may copy rules.
func exampleFiles(t *testing.T, root fs.FS) []string {
	files := []string{
		"README.md", "SECURITY.md", "redis.conf", "sentinel.conf", "dist/helm/vermilion/values.yaml",
		"internal/tools/console/page/views/users/editor.js",
	}
	err := fs.WalkDir(root, "docs", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" {
			files = append(files, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func isAdmin(row *cmdtable.Row) bool { return row.Cats&cmdtable.CatAdmin != 0 }

// affectsOthers reports whether a command can change what users share, whatever the key patterns of its caller. The
// commands for indexes cannot, because they require access to the indexed keys.
func affectsOthers(row *cmdtable.Row) bool {
	isForIndex := row.Cats&cmdtable.CatSearch != 0 && !strings.HasPrefix(row.Name, "ft.dict")
	writesWithoutKeys := row.Flags&cmdtable.Write != 0 && len(row.Keys) == 0
	return isAdmin(row) || (writesWithoutKeys && !isForIndex) ||
		slices.Contains([]string{"function|kill", "script|debug", "script|flush", "script|kill"}, row.FullName())
}

// allowedCommands returns the commands of a kind that some rules allow.
func allowedCommands(rules string, isOfKind func(*cmdtable.Row) bool) (names []string) {
	users := NewUsers(cmdtable.ServerTable(), true)
	for word := range strings.FieldsSeq("off " + rules) {
		_ = users.Set("example", []string{strings.Trim(word, "'();")}) // placeholders and prose are no rules
	}
	for row := range rows(cmdtable.ServerTable()) {
		if isOfKind(row) && users.Get("example").selectors[0].commands.has(row.ID) {
			names = append(names, row.FullName())
		}
	}
	return names
}
