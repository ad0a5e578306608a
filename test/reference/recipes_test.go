package reference

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

// codeBlock returns the first code block in a language after a heading of a page.
func codeBlock(t *testing.T, page, heading, language string) string {
	t.Helper()
	pattern := "(?s)\n## " + regexp.QuoteMeta(heading) + "\n.*?```" + language + "\n(.*?)```"
	match := regexp.MustCompile(pattern).FindStringSubmatch(readFile(t, docsDir+"/"+page))
	if match == nil {
		t.Fatalf("%s has no %s block under %q", page, language, heading)
	}
	return match[1]
}

// runRecipe runs a shell script in dir, with URL set to this repository. Modules come only from the module cache.
func runRecipe(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	oracletest.Program(t, "git")
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, ".git")); err != nil {
		t.Skip("the recipes clone the repository, and this is not a git checkout")
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = dir
	cmd.Env = append(append(cmd.Environ(), "URL=file://"+root, "GOPROXY=off", "GOSUMDB=off"), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return string(out)
}

// Go would compile the whole server again for a clone, so it only plans the build here.
func TestInstallFromGitURL(t *testing.T) {
	dir := t.TempDir()
	recipe := codeBlock(t, "getting-started/install.md", "Install from a git URL", "sh")
	plan := runRecipe(t, dir, recipe, "GOFLAGS="+os.Getenv("GOFLAGS")+" -n", "GOBIN="+dir)
	for _, program := range []string{"redis-server", "redis-cli"} {
		if !strings.Contains(plan, filepath.Join(dir, program)+"\n") {
			t.Errorf("the recipe does not install %s", program)
		}
	}
}

// The example runs in this module, for which the server is already compiled. In a new module, the recipe must resolve
// all of its imports.
func TestRedistestGuide(t *testing.T) {
	const page = "guides/redistest.md"
	app := filepath.Join(t.TempDir(), "app")
	if err := os.Mkdir(app, 0o700); err != nil {
		t.Fatal(err)
	}
	example := filepath.Join(app, "session_test.go")
	if err := os.WriteFile(example, []byte(codeBlock(t, page, "Write a test", "go")), 0o600); err != nil {
		t.Fatal(err)
	}
	runRecipe(t, ".", `go test -vet=off "$EXAMPLE"`, "EXAMPLE="+example)

	recipe := codeBlock(t, page, "Add the dependency", "sh")
	if !strings.Contains(recipe, "$URL") {
		return // dist/setmodule has replaced the recipe with a download of the published module
	}
	client := runRecipe(t, ".", "go list -m -f '{{.Path}}@{{.Version}}' github.com/redis/go-redis/v9")
	runRecipe(t, app, "go mod init example.com/app\n"+recipe+"go get "+client)
	runRecipe(t, app, "go list -deps -test .")
}
