package main

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

func TestChangedTests(t *testing.T) {
	oracletest.Program(t, "git")
	const before = `
const limit = 1
type box struct{}
func (box) size() int { return limit }
func TestEdited(t *testing.T) { t.Log(1) }
func TestUsesHelper(t *testing.T) { t.Log(box{}.size()) }
func TestReformatted(t *testing.T) { t.Log(3) }
func TestDeleted(t *testing.T) {}`
	const test = "func TestA(t *testing.T) {}\n"
	enterModule(t, map[string]string{
		"a/a_test.go": before, "moved/a_test.go": test, "main/a_test.go": test, "gone/a_test.go": test,
	})
	for _, line := range []string{"init", "add .", "-c user.name=a -c user.email=a@example.com commit -m first"} {
		if _, err := git(strings.Fields(line)...); err != nil {
			t.Fatal(err)
		}
	}
	after := strings.NewReplacer(
		"limit = 1", "limit = 2", "t.Log(1)", "t.Log(2)", "{ t.Log(3) }", "{\n// a comment\nt.Log(3)\n}",
		"func TestDeleted(t *testing.T) {}", "",
	).Replace(before)
	const header = "package a; import \"testing\"\n"
	writeFile(t, "a/a_test.go", header+after)
	writeFile(t, "new folder/a_test.go", header+test)
	writeFile(t, "moved/b_test.go", header+test)
	writeFile(t, "main/main_test.go", header+"func TestMain(m *testing.M) {}; func Example() {}")
	os.Remove("moved/a_test.go")
	os.RemoveAll("gone")

	got, err := changedTests("HEAD")
	want := map[string][]string{
		"a": {"TestEdited", "TestUsesHelper"}, "new folder": {"TestA"}, "main": {"Example", "TestA"},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if _, err := changedTests("mian"); err == nil || !strings.Contains(err.Error(), "mian") {
		t.Errorf("an unknown revision gives %v", err)
	}
}

func TestRepeatingFindsARareFailure(t *testing.T) {
	enterModule(t, map[string]string{"a/a_test.go": `var runs int
		func TestRare(t *testing.T) { if runs++; runs == 3 { t.Error("the third run") } }
		func TestOther(t *testing.T) { t.Error("not selected") }`})
	r := testRun{packages: packageSet{"a"}, onlyIn: map[string]string{"a": exactly([]string{"TestRare"})}, count: 3}
	output, _ := runAndReport(t, phase{name: "a", run: r.run})
	wantOutput(t, output, "the third run", "\n2 passed, 1 failed", "go test -count=3 -run '^TestRare$' ./a\n")
}
