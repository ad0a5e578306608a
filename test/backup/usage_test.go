package backup

import (
	"os/exec"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// The programs that share package cmdline refuse these command lines before they connect.
func TestSharedUsageErrors(t *testing.T) {
	t.Parallel()
	const unused = "TLS options apply to no address"
	for line, want := range map[string]string{
		"backup run --insecure redis://:SECRET@:1 bad://":           unused,
		"migrate --insecure :1 :2":                                  unused,
		"migrate --source-insecure :1 rediss://:2":                  unused,
		"migrate --insecure --source-insecure rediss://:1 :2":       unused,
		"console --listen bad --insecure :1":                        unused,
		"migrate --cacert missing sentinel://:SECRET@:1/m :2":       "CA",
		"console --listen bad --cacert missing sentinel://host:1/m": "CA",
		"backup run -password=SECRET":                               "two dashes",
		"backup run -pSECRET":                                       "two dashes",
		"backup run ---password=SECRET":                             "bad flag syntax",
		"backup completion nope":                                    "unknown command",
		"migrate completion nope":                                   "unknown command",
		"pod expand one":                                            "needs",
		"pod shrink":                                                "needs",
		"pod apply":                                                 "needs",
		"pod sentinel --ready bad":                                  "needs",
		"pod empty one":                                             "no operands",
	} {
		args := strings.Fields(line)
		cmd := exec.Command(oracle.Tool(t, "redis-"+args[0]), args[1:]...)
		cmd.Dir = t.TempDir()
		out, err := cmd.CombinedOutput()
		text := string(out)
		if cmd.ProcessState.ExitCode() != 2 || !strings.Contains(text, want) || strings.Contains(text, "SECRET") {
			t.Errorf("%s: got %v and %.200q, want status 2 and %q", line, err, text, want)
		}
	}
}
