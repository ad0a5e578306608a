package sentinel

import (
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/base/words"
	"vermilion/internal/config"
)

// load creates a Sentinel from the content of a configuration file.
func load(t *testing.T, text string) *Sentinel {
	t.Helper()
	var lines []config.Directive
	for i, line := range strings.Split(text, "\n") {
		if words, ok := words.Strings(line); ok && len(words) != 0 {
			lines = append(lines, config.Directive{Words: words, Line: i + 1, Text: line})
		}
	}
	s := New(env{}, rand.New(rand.NewPCG(1, 1)), beginning)
	if err := s.Load(lines); err != nil {
		t.Fatal(err)
	}
	return s
}

// stateLines are written by Sentinels, not by people.
var stateLines = []string{"current-epoch", "myid", "config-epoch", "leader-epoch", "known-replica", "known-slave", "known-sentinel"}

// The sample sentinel.conf has every directive, and all of them load.
func TestSampleFile(t *testing.T) {
	text, err := os.ReadFile("../../../sentinel.conf")
	if err != nil {
		t.Fatal(err)
	}
	all := strings.ReplaceAll(string(text), "\n#sentinel ", "\nsentinel ")
	load(t, all)
	for _, d := range directives {
		if !slices.Contains(stateLines, d.name) && !strings.Contains(all, "\nsentinel "+d.name+" ") {
			t.Errorf("sentinel.conf does not explain %s", d.name)
		}
	}
}

// Rewriting and loading the file is a round trip, including words that need quotes.
func TestFileRoundTrip(t *testing.T) {
	const text = `# A remark.
sentinel current-epoch 7
sentinel myid 0123456789012345678901234567890123456789
sentinel auth-pass m "a b\"c"
sentinel monitor m 10.0.0.1 6379 2
sentinel known-slave m 10.0.0.2 6379
sentinel known-sentinel m 10.0.0.3 26379 1111111111111111111111111111111111111111
sentinel config-epoch m 9
sentinel rename-command m CONFIG "my config"
`
	s := load(t, text)
	if m := s.masters[0]; m.password.Value != `a b"c` || s.epoch != 9 || m.command("config") != "my config" || len(m.replicas) != 1 || len(m.sentinels) != 1 {
		t.Errorf("read as %+v", m)
	}
	once := config.RewriteText(text, s.Rewrite)
	again := config.RewriteText(once, load(t, once).Rewrite)
	if strings.TrimSpace(once) != strings.TrimSpace(again) {
		t.Errorf("written as\n%s\nand then as\n%s", once, again)
	}
	if !strings.HasPrefix(once, "# A remark.\nsentinel current-epoch 9\nsentinel myid 0123456789012345678901234567890123456789\nsentinel auth-pass m \"a b\\\"c\"\n") || strings.Contains(once, "known-slave") {
		t.Errorf("written as\n%s", once)
	}
}

// Valkey's name of a setting works in the file and in SENTINEL SET, and its line does not outlive a change.
func TestValkeyKeyword(t *testing.T) {
	const text = "sentinel monitor m 10.0.0.1 6379 2\nsentinel primary-reboot-down-after-period m 7\n"
	m := newWorld(t, 1, 1, 1).machines[1]
	m.file = "sentinel myid " + m.s.ID + "\n" + text
	m.watch()
	if got := m.s.masters[0].rebootDownAfter; got != 7 {
		t.Errorf("the file sets the period to %d", got)
	}
	if reply := m.ask("SENTINEL SET m primary-reboot-down-after-period 0"); reply != "+OK" {
		t.Fatal(reply)
	}
	if got := load(t, config.RewriteText(text, m.s.Rewrite)).masters[0].rebootDownAfter; got != 0 {
		t.Errorf("after a restart, the period is %d", got)
	}
}
