package install

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"vermilion/test/oracle"
)

func TestEveryProgramHasHelpAndVersion(t *testing.T) {
	programs, err := os.ReadDir("../../../cmd")
	if err != nil {
		t.Fatal(err)
	}
	for _, program := range programs {
		name := program.Name()
		for option, want := range map[string]string{
			"--help":    `(?m)^Usage: \S*` + name + ` `,
			"--version": `^.*\d+\.\d+\.\d+.*\n$`,
		} {
			out, err := exec.Command(oracle.Tool(t, name), option).Output()
			if err != nil || !regexp.MustCompile(want).Match(out) {
				t.Errorf("%s %s: %v, with the output:\n%s", name, option, err, out)
			}
		}
	}
}
